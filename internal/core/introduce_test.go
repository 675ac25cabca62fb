package core

import (
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/metasync"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// announces reports whether some packet to a member holds the record of a newcomer and,
// behind it, an announcement of its metadata.
func announces(t *testing.T, out *Output, to, newcomer member.NodeID) bool {
	t.Helper()
	return slices.ContainsFunc(out.Packets, func(p Packet) bool {
		told := false
		for rest := p.Payload; p.To == to && len(rest) > 0; {
			typ, body, after, err := wire.Next(rest)
			if err != nil {
				t.Fatal(err)
			}
			rest = after
			switch {
			case typ == wire.TypeRecord && member.NodeID(body[:member.NodeIDSize]) == newcomer:
				told = true
			case typ == wire.TypeAdvert && member.NodeID(body[:member.NodeIDSize]) == newcomer && told:
				return true
			}
		}
		return false
	})
}

// A node that knows a newcomer and still waits for its metadata must not introduce it as a
// member that has none: in a rumor, or to a member that joins.
func TestMetadataIsAnnouncedByANodeThatWaitsForIt(t *testing.T) {
	m := newMachine(t, 0)
	reader, newcomer := newPerson(1), newPerson(2)
	m.Step(1, &Receive{From: reader.peer(Stream), Payload: payload(reader.record(alive))})

	advert := &wire.Advert{Owner: newcomer.id, Generation: metadata.FirstGeneration(alive.Epoch), Version: 2}
	now := Time(1).Add(LAN().GossipInterval)
	out := m.Step(now, &Receive{From: newcomer.peer(Stream), Payload: payload(newcomer.record(alive), advert)})
	if !m.MetaPending(newcomer.id) {
		t.Fatal("announced metadata is not awaited")
	}
	if !announces(t, out, reader.id, newcomer.id) {
		t.Error("the rumor of the newcomer does not announce its metadata")
	}

	// One of two writes is here: the other is still announced.
	first := newcomer.entry(advert.Generation, 1, "zone", "a")
	m.Step(now, &Receive{From: newcomer.peer(Stream), Payload: payload(&wire.MetaWrite{Owner: newcomer.id, Generation: advert.Generation, Entry: first})})
	out = m.Step(now, &Receive{From: reader.peer(Stream), Payload: payload(&wire.Join{Seq: 5})})
	if !announces(t, out, reader.id, newcomer.id) {
		t.Error("the answer to a join does not announce the newcomer's metadata")
	}

	// The newcomer dies before any node has the rest.
	m.Step(now.Add(metasync.AnnouncementMax), Tick{})
	if m.MetaPending(newcomer.id) {
		t.Errorf("metadata is still awaited after %v", metasync.AnnouncementMax)
	}
}

func TestMetadataInSeveralFramesIsAwaitedWhole(t *testing.T) {
	sender, receiver := newMachine(t, 0), newMachine(t, 1)
	for _, key := range []string{"a", "b", "c"} {
		put := Put{Key: key, Value: []byte(strings.Repeat("x", 50_000))}
		if sender.Step(1, &put); put.Err != nil {
			t.Fatal(put.Err)
		}
	}
	join := payload(newPerson(1).record(alive), &wire.Join{Seq: 5})
	out := sender.Step(1, &Receive{From: newPerson(1).peer(Stream), Payload: join})
	var pending []bool
	for _, p := range out.Packets {
		if p.Lane == Stream && wire.Type(p.Payload[0]) != wire.TypeFlow {
			receiver.Step(1, &Receive{From: newPerson(0).peer(Stream), Payload: p.Payload})
			pending = append(pending, receiver.MetaPending(newPerson(0).id))
		}
	}
	if last := len(pending) - 1; last < 1 || slices.Index(pending, false) != last {
		t.Errorf("metadata pending after each frame: %v, want true until the last", pending)
	}
	if n := receiver.MetaCount(newPerson(0).id); n != 3 {
		t.Errorf("%d keys have come, want 3", n)
	}
}
