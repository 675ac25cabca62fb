package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAMessageToOneMemberComesFromItsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(5)
		inbox, other := inboxOf(t.Context(), nodes[1]), inboxOf(t.Context(), nodes[2])
		large := bytes.Repeat([]byte("0123456789abcdef"), 256<<10) // the default limit
		for _, payload := range [][]byte{[]byte("hello"), nil, large} {
			if err := nodes[0].Send(t.Context(), nodes[1].Self().ID, "greeting", payload); err != nil {
				t.Fatal(err)
			}
			m := <-inbox
			if m.Topic != "greeting" || !bytes.Equal(m.Payload, payload) || m.OriginID != nodes[0].Self().ID || m.OriginName != "node-1" ||
				!m.Direct || m.Hops != 1 || m.ID() == (MessageID{}) {
				t.Errorf("got %s with %d bytes from %s, direct %t", m.Topic, len(m.Payload), m.OriginName, m.Direct)
			}
		}
		if err := nodes[0].SendUnreliable(nodes[1].Self().ID, "tick", []byte("tock")); err != nil {
			t.Fatal(err)
		}
		if m := <-inbox; m.Topic != "tick" || !m.Direct {
			t.Errorf("got %+v", m)
		}
		if len(other) != 0 {
			t.Error("a member other than the recipient got a message")
		}
		if s := nodes[0].Stats().Messages; s.DirectSent != 4 || s.DirectFailed != 0 {
			t.Errorf("the sender counts %d, %d failed", s.DirectSent, s.DirectFailed)
		}
	})
}

func TestAMessageToOneselfArrivesWhileItsSenderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		var mu sync.Mutex
		got := make(chan Message, 1)
		n.Handle(t.Context(), "note", func(_ context.Context, m Message) {
			mu.Lock() // an application may hold this lock while it sends
			defer mu.Unlock()
			got <- m
		})
		mu.Lock()
		err := n.Send(t.Context(), n.Self().ID, "note", []byte("self"))
		mu.Unlock()
		if m := <-got; err != nil || string(m.Payload) != "self" || m.OriginName != "node-1" || !m.Direct || m.Hops != 0 {
			t.Errorf("%v, got %+v", err, m)
		}
	})
}

func TestMessagesSentInTurnArriveInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		inbox := inboxOf(t.Context(), nodes[1])
		for i := range 50 {
			payload := make([]byte, 1+i%5*40_000) // by datagram and by stream
			payload[0] = byte(i)
			if err := nodes[0].Send(t.Context(), nodes[1].Self().ID, "t", payload); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 50 {
			if m := <-inbox; m.Payload[0] != byte(i) {
				t.Fatalf("message %d came in the place of %d", m.Payload[0], i)
			}
		}
	})
}

func TestSendSaysWhyAMemberCannotBeReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		small := v.start(4, func(c *Config) { c.MaxMessageSize = 1000 })
		v.awaitState(nodes[0], small.Self().ID, member.Alive)
		check := func(what string, got, want error) {
			t.Helper()
			if !errors.Is(got, want) {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		send := func(to member.NodeID, size int) error {
			return nodes[0].Send(t.Context(), to, "t", make([]byte, size))
		}
		check("nobody", send(member.NodeID{1}, 1), ErrUnknownMember)
		check("no topic", nodes[0].Send(t.Context(), nodes[1].Self().ID, "", nil), ErrTopic)
		check("too large", send(nodes[1].Self().ID, 4<<20+1), ErrSize)
		check("too large for its receiver", send(small.Self().ID, 1<<20), ErrRefused)
		check("too large for a datagram", nodes[0].SendUnreliable(nodes[1].Self().ID, "t", make([]byte, 1400)), ErrSize)

		ended := make(chan error)
		closeNode(t, nodes[2])
		go func() { ended <- send(nodes[2].Self().ID, 1) }()
		check("dies meanwhile", <-ended, ErrGone)
		check("dead", send(nodes[2].Self().ID, 1), ErrGone)
		check("dead, unreliable", nodes[0].SendUnreliable(nodes[2].Self().ID, "t", nil), ErrGone)

		if _, err := nodes[0].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		check("has left itself", send(nodes[1].Self().ID, 1), ErrLeft)
		closeNode(t, nodes[0])
		check("closed", send(nodes[1].Self().ID, 1), ErrClosed)
	})
}

func TestACancelledSendReturnsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		closeNode(t, nodes[1])
		var wg sync.WaitGroup
		for i := range 20 { // 8 are on their way, the others wait
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i+1)*10*time.Millisecond)
				defer cancel()
				begun := time.Now()
				err := nodes[0].Send(ctx, nodes[1].Self().ID, "t", make([]byte, 1<<20))
				if took := time.Since(begun); !errors.Is(err, context.DeadlineExceeded) || took != time.Duration(i+1)*10*time.Millisecond {
					t.Errorf("send %d: %v after %v", i, err, took)
				}
			})
		}
		wg.Wait()
	})
}

func TestManySendersShareOneMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		inbox := inboxOf(t.Context(), nodes[1])
		const senders, each = 2000, 3
		var wg sync.WaitGroup
		for i := range senders {
			wg.Go(func() {
				for j := range each {
					if err := nodes[0].Send(t.Context(), nodes[1].Self().ID, "t", fmt.Appendf(nil, "%d.%d", i, j)); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		synctest.Wait()
		got := map[string]bool{}
		for range len(inbox) {
			m := <-inbox
			got[string(m.Payload)] = true
		}
		if len(got) != senders*each {
			t.Errorf("%d of %d came", len(got), senders*each)
		}
	})
}

func TestABroadcastForNamedMembersCostsOthersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(8)
		inbox := inboxOf(t.Context(), nodes[3])
		r, err := nodes[0].Broadcast(t.Context(), Message{
			Topic: "t", Payload: make([]byte, 1<<20), Filter: Filter{Names: []string{"node-4", "node-1"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if p, err := r.Wait(t.Context()); err != nil || p.Reached != 2 || p.Live != 2 {
			t.Errorf("progress %+v, %v", p, err)
		}
		if m := <-inbox; len(m.Payload) != 1<<20 || m.Direct || m.ID() != r.ID() {
			t.Errorf("got %d bytes as %s, direct %t", len(m.Payload), m.ID(), m.Direct)
		}
		for i, n := range nodes {
			if s := n.Stats().Messages; slices.Contains([]int{0, 3}, i) != (s.DirectSent+s.DirectReceived > 0) || s.Copies > 0 {
				t.Errorf("node %d got %d broadcast copies and %d direct messages", i+1, s.Copies, s.DirectReceived)
			}
		}
	})
}
