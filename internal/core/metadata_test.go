package core

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestAWriteOfMetadataIsABroadcastAndNoRumor(t *testing.T) {
	m := newMachine(t, 0)
	for n := range 2 {
		p := newPerson(n + 1)
		m.Step(1, &Receive{From: p.peer(Datagram), Payload: payload(p.record(alive))})
	}
	sent := make(map[wire.Type]int)
	for _, in := range []Input{&Put{Key: "role", Value: []byte("db")}, Flush{}} {
		out := m.Step(1e9, in)
		for i := range out.Packets {
			for rest := out.Packets[i].Payload; len(rest) > 0; {
				typ, _, after, err := wire.Next(rest)
				if err != nil {
					t.Fatal(err)
				}
				sent[typ]++
				rest = after
			}
		}
	}
	if sent[wire.TypeRelay] != 2 || sent[wire.TypeMetaWrite] != 0 {
		t.Errorf("%d relays, %d rumors", sent[wire.TypeRelay], sent[wire.TypeMetaWrite])
	}
}
