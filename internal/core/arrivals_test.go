package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// withMembers returns a machine that has known the persons from 1 to count for a while, and the time.
func withMembers(t *testing.T, count int) (*Machine, Time) {
	t.Helper()
	m := newMachine(t, 0)
	for i := 1; i <= count; i++ {
		m.Step(1, &Receive{From: newPerson(i).peer(Stream), Payload: payload(newPerson(i).record(alive))})
	}
	return m, Time(1).Add(600 * time.Millisecond)
}

// datagramsWith counts the datagrams that have a message of some type.
func datagramsWith(out *Output, want wire.Type) (count int) {
	for _, p := range out.Packets {
		if _, found := find(p.Payload, want); found && p.Lane == Datagram {
			count++
		}
	}
	return count
}

func TestOnlyTheFirstMemberThatJoinsANewNodeAnnouncesIt(t *testing.T) {
	const members = 20
	for _, isFirst := range []bool{true, false} {
		m, now := withMembers(t, members)
		contact := newPerson(members + 1)
		m.Step(now, &Join{Addrs: []netip.AddrPort{contact.addr}})
		view := payload(contact.record(alive), newPerson(0).record(alive))
		if !isFirst {
			view = wire.Append(view, newPerson(1).record(alive))
		}
		view = wire.Append(view, &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})
		told := datagramsWith(m.Step(now, &Receive{From: contact.peer(Stream), Payload: view}), wire.TypeRecord)
		told += datagramsWith(m.Step(now, Tick{}), wire.TypeRecord)
		if (told >= members) != isFirst {
			t.Errorf("first: %v; it tells %d of %d members", isFirst, told, members)
		}
	}
}

// Each member that gets an advert asks its sender for the metadata.
func TestANewNodeIsAnnouncedInDatagramsOnlyWithAllItsMetadata(t *testing.T) {
	const members = 20
	for size := 100; size < 5000; size += 100 {
		m, now := withMembers(t, members)
		joiner := newMachine(t, members+1)
		joiner.Step(1, &Put{Key: "k", Value: make([]byte, size)})
		join := joiner.Step(1, &Join{Addrs: []netip.AddrPort{newPerson(0).addr}}).Packets[0].Payload
		out := m.Step(now, &Receive{From: newPerson(members + 1).peer(Stream), Payload: join})
		if asking := datagramsWith(out, wire.TypeAdvert); asking > members/2 {
			t.Errorf("%d bytes: %d members will ask for them", size, asking)
		}
		if told := datagramsWith(out, wire.TypeDelta); size <= 500 && told < members {
			t.Errorf("%d bytes: only %d members get them", size, told)
		}
	}
}

func TestANewNodeIsNotAnnouncedWhileItsMetadataIsMissing(t *testing.T) {
	m, first, second := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Receive{From: first.peer(Stream), Payload: payload(first.record(alive), &wire.Join{Seq: 5})})
	advert := &wire.Advert{Owner: second.id, Generation: metadata.FirstGeneration(alive.Epoch), Version: 2}
	out := m.Step(2, &Receive{From: second.peer(Stream), Payload: payload(second.record(alive), advert, &wire.Join{Seq: 5})})
	if announces(t, out, first.id, second.id) {
		t.Error("a member is made to ask for metadata that the contact lacks")
	}
}

func TestADetourNeitherProvesNorDisprovesThatUDPWorks(t *testing.T) {
	for _, hadDatagram := range []bool{true, false} {
		m, now := withMembers(t, 2)
		m.Step(now, &Seeds{Addrs: []netip.AddrPort{newPerson(1).addr}})
		m.Step(now, &CatchUp{})
		notice := &wire.SyncState{Kind: wire.SyncNotice, Epoch: alive.Epoch}
		if hadDatagram {
			m.Step(now, &Receive{From: newPerson(1).peer(Datagram), Payload: payload(notice)})
		}
		m.Step(now, &Receive{From: newPerson(1).peer(Stream), Payload: payload(&wire.Detour{}, notice)})
		question := &wire.SyncState{Kind: wire.SyncQuestion, Epoch: alive.Epoch}
		m.Step(now, &Receive{From: newPerson(2).peer(Datagram), Payload: payload(question)})
		out := m.Step(now, &Bootstrap{}) // which it tells the member that has asked
		if got := datagramsWith(out, wire.TypeSyncState); (got > 0) != hadDatagram {
			t.Errorf("a datagram had come: %v; it sends its state in %d", hadDatagram, got)
		}
	}
}

func TestANodeDoesNotKnockAtAContactThatItHasJustJoined(t *testing.T) {
	m, contact := newMachine(t, 0), newPerson(1)
	m.Step(1, &Receive{From: contact.peer(Datagram), Payload: payload(&wire.Ping{})})
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	view := payload(contact.record(alive), &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})
	m.Step(1, &Receive{From: contact.peer(Stream), Payload: view})
	knocks := func(after time.Duration) bool {
		m.routes.Knock(Time(1).Add(after), contact.id, false)
		return slices.ContainsFunc(m.out.Sends, func(s effect.Send) bool { return s.Use == effect.Knock })
	}
	if soon, later := knocks(time.Second), knocks(time.Minute); soon || !later {
		t.Errorf("it knocks after a second: %v; after a minute: %v", soon, later)
	}
}

func TestANodeAdvertisesItselfToAClusterThatItJoinsAfterItsFirstSync(t *testing.T) {
	m, now := withMembers(t, 1)
	m.Step(now, &Put{Key: "k", Value: make([]byte, 2000)})
	m.contact.MustAdvertise()
	for _, tt := range []struct {
		members int
		want    bool
	}{{2, false}, {10, true}, {11, false}, {100, false}} {
		m.Step(now, &Join{Addrs: []netip.AddrPort{newPerson(2).addr}})
		var view []byte
		for i := 2; i <= tt.members; i++ {
			view = wire.Append(view, newPerson(i).record(alive))
		}
		view = wire.Append(view, &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})
		m.Step(now, &Receive{From: newPerson(2).peer(Stream), Payload: view})
		if got := m.contact.MustAdvertise(); got != tt.want {
			t.Errorf("with %d members: %v", tt.members, got)
		}
	}
}

func TestAnUnconfirmedGoodbyeTakesAStreamOnce(t *testing.T) {
	m, now := withMembers(t, 1)
	m.Step(now, &Leave{})
	frames := 0
	for range 50 {
		now = now.Add(100 * time.Millisecond)
		for _, p := range m.Step(now, Tick{}).Packets {
			if _, found := find(p.Payload, wire.TypeLeave); found && p.Lane == Stream {
				frames++
			}
		}
	}
	if frames != 1 {
		t.Errorf("it takes %d streams", frames)
	}
}
