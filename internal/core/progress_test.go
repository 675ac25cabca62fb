package core

import (
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/parts/join"
)

func TestAJoinWaitsWhileItsAnswerIsArriving(t *testing.T) {
	m, slow, silent, now := newMachine(t, 0), newPerson(1), newPerson(2), Time(0)
	m.Step(now, &Join{Addrs: []netip.AddrPort{slow.addr, silent.addr}})
	for range 60 {
		now = now.Add(time.Second)
		m.Step(now, &Progress{Peer: slow.id, Addr: slow.addr})
		m.Step(now, Tick{})
	}
	if !m.JoinWaitsFor(slow.addr) || m.JoinWaitsFor(silent.addr) {
		t.Fatalf("it waits for the slow contact: %t; for the silent one: %t", m.JoinWaitsFor(slow.addr), m.JoinWaitsFor(silent.addr))
	}
	for range join.Timeout / time.Second {
		now = now.Add(time.Second)
		m.Step(now, Tick{})
	}
	if m.JoinWaitsFor(slow.addr) {
		t.Error("it waits without progress")
	}
}
