package core

import (
	"bytes"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/parts/writes"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Release 0.7 sends this query before an import, and would take an empty answer to mean that it has all writes.
func TestANodeNamesItsLatestWritesWhenAsked(t *testing.T) {
	p := newPair(t)
	asker, writer := p.machines[0], p.machines[1]
	w := &Write{Change: facts.Change{Key: "k", Value: "v"}}
	p.step(1, w)
	for p.now < Time(5*time.Second) {
		p.tick()
	}
	query := broadcast.Query{Topic: writes.Topic, Payload: payload(&wire.Vector{Want: true}), Timeout: time.Second}
	if _, _, err := asker.writes.Broadcasts().Ask(p.now, query); err != nil {
		t.Fatal(err)
	}
	var sent []byte
	stepWriter := func(in Input) {
		for _, packet := range writer.Step(p.now, in).Packets {
			sent = append(sent, packet.Payload...)
		}
	}
	for range 10 {
		p.now = p.now.Add(10 * time.Millisecond)
		for _, packet := range asker.Step(p.now, Tick{}).Packets {
			stepWriter(&Receive{From: newPerson(0).peer(packet.Lane), Payload: packet.Payload})
		}
		stepWriter(Tick{})
	}
	if !bytes.Contains(sent, writer.facts.AppendOwn(nil, w.Dot.Seq)) {
		t.Error("no answer names the write")
	}
}
