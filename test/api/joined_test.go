package api

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

func TestANodeHasJoinedOnceItHasAWholeView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.cluster(20)
		n := v.start(21)
		if len(n.Members()) != 1 {
			t.Errorf("the node knows %d members right after Start, want 1", len(n.Members()))
		}
		if err := n.WaitJoined(t.Context()); err != nil || len(n.LiveMembers()) != 21 {
			t.Errorf("%v; the node knows %d live members, want 21", err, len(n.LiveMembers()))
		}
	})
}

func TestANodeWithNobodyToJoinHasJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		for name, seeds := range map[string][]string{"no seeds": nil, "itself": {addrOf(1).String()}} {
			n := v.start(1, func(c *Config) { c.Seeds = seeds })
			if err := n.WaitJoined(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			closeNode(t, n)
		}
	})
}

func TestWaitJoinedSaysWhatKeepsTheNodeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(2) // no node runs at the seed address
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := n.WaitJoined(ctx)
		if !errors.Is(err, ErrAlone) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "refused") {
			t.Error(err)
		}
		closeNode(t, n)
		if err := n.WaitJoined(t.Context()); !errors.Is(err, ErrClosed) {
			t.Error(err)
		}
	})
}

func TestChannelsCarryWhatSubscriptionsDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		ctx, cancel := context.WithCancel(t.Context())
		events, messages := n.EventChannel(ctx), n.MessageChannel(t.Context(), "t")
		handled := make(chan Event, 10)
		n.HandleEvents(t.Context(), func(_ context.Context, e Event) { handled <- e })
		other := v.start(2)
		if e := <-events; e.Kind != Joined || e.Member.ID != other.Self().ID {
			t.Errorf("got %+v", e)
		}
		if e := <-handled; e.Kind != Joined {
			t.Errorf("handled %+v", e)
		}
		if err := other.WaitJoined(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := other.Send(t.Context(), n.Self().ID, "t", []byte("x")); err != nil {
			t.Fatal(err)
		}
		if m := <-messages; string(m.Payload) != "x" {
			t.Errorf("got %+v", m)
		}
		cancel()
		if _, open := <-events; open {
			t.Error("the event channel is open after its context ended")
		}
		closeNode(t, n)
		if _, open := <-messages; open {
			t.Error("the message channel is open after the node was closed")
		}
	})
}

func TestAClosedQueryEndsItsAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		answers, err := nodes[0].Query(t.Context(), Query{Topic: "t", Timeout: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		time.AfterFunc(time.Second, answers.Close)
		for range answers.All() {
			t.Error("got an answer, although no node handles the query")
		}
		if took := time.Since(begun); took != time.Second || !answers.Stats().Done {
			t.Errorf("ended after %v, %+v", took, answers.Stats())
		}
		answers.Close()
	})
}

// Leave sends no goodbye if its context has already ended. The node stays a member.
func TestLeaveWithAnEndedContextSaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(3)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if report, err := nodes[0].Leave(ctx); !errors.Is(err, context.Canceled) || report != (LeaveReport{}) {
			t.Errorf("%+v, %v", report, err)
		}
		time.Sleep(10 * time.Second)
		if m, _ := nodes[1].LookupID(nodes[0].Self().ID); !m.Live() {
			t.Errorf("the other node lists the node as %s, want it live", m.State)
		}
		if _, err := nodes[0].Leave(t.Context()); err != nil {
			t.Errorf("second Leave: %v", err)
		}
	})
}
