package api

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core"
	corefacts "github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/seal"
)

// backlogMax is how many events a node keeps for a subscriber.
const backlogMax = 1024

// driverOf returns what is inside a node, so that a test can stall it or look at its queues.
func driverOf(n *Node) *driver.Driver { return door.Inside.Driver(n).(*driver.Driver) }

// The queue of a sequence is freed when the program stops using the sequence, even if its context
// has not ended.
func TestADroppedSequenceIsGivenUp(t *testing.T) {
	n := loopback(t, 0)
	kept := n.Messages(t.Context())
	for range 10 {
		dropped := n.Messages(t.Context())
		tell(t, n, 1)
		some(dropped, 1, func(m Message) string { return m.Topic })
	}
	for try := 0; driverOf(n).Messages.Len() > 1; try++ {
		if try == 1000 {
			t.Fatalf("%d sequences are kept, want 1", driverOf(n).Messages.Len())
		}
		runtime.GC()
	}
	if got := some(kept, 10, func(m Message) string { return m.Topic }); len(got) != 10 {
		t.Errorf("the sequence that is still in use has %d of 10 messages", len(got))
	}
}

func TestAPausedNodeAccusesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		seen := watch(t, nodes[0])
		const pause = 3 * time.Second
		if err := driverOf(nodes[0]).Do(t.Context(), func(*driver.Loop) { time.Sleep(pause) }); err != nil {
			t.Fatal(err)
		}
		time.Sleep(patience)
		events := seen()
		i := slices.IndexFunc(events, func(e Event) bool { return e.Kind == Paused })
		if i < 0 || events[i].Elapsed < pause-time.Second || events[i].Elapsed > pause || !events[i].Member.Self {
			t.Errorf("no pause among %+v", events)
		}
		if s := nodes[0].Stats(); s.Pauses != 1 || s.Suspicions != 0 || s.Alive != 3 {
			t.Errorf("%d pauses, %d suspicions, %d alive", s.Pauses, s.Suspicions, s.Alive)
		}
	})
}

func TestSelectedEventsOutlastABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		events := n.SelectedEvents(t.Context(), func(e *Event) bool { return e.Key == "n" })
		const writes = backlogMax + 500
		for i := range writes {
			if err := n.Meta().Set(t.Context(), "n", fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		for e := range events {
			if e.Kind == Resync {
				t.Fatalf("%d events are lost", e.Count)
			}
			if string(e.Value) == fmt.Sprint(writes-1) {
				return
			}
		}
	})
}

func TestASlowSubscriberGetsAResyncForWhatItLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx := t.Context()
		events := n.Events(ctx)
		const writes = backlogMax + 500
		for i := range writes {
			if err := n.Meta().Set(ctx, "n", fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // a command returns before its event is handed out
		seen := 0
		for e := range events {
			switch {
			case seen < backlogMax:
				if e.Kind != MetaSet || string(e.Value) != fmt.Sprint(seen) {
					t.Fatalf("event %d is %s %q", seen, e.Kind, e.Value)
				}
			case seen == backlogMax:
				if want := writes - backlogMax; e.Kind != Resync || e.Count != want {
					t.Fatalf("event %d is %s of %d, want resync of %d", seen, e.Kind, e.Count, want)
				}
				// From here on the reader keeps up.
				if err := n.Meta().Set(ctx, "n", []byte("after")); err != nil {
					t.Fatal(err)
				}
			default:
				if e.Kind != MetaSet || string(e.Value) != "after" {
					t.Fatalf("after the resync came %s %q", e.Kind, e.Value)
				}
				return
			}
			seen++
		}
		t.Error("the sequence of events ended early")
	})
}

func TestASubscriptionEndsThoughNobodyRangesOverIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, cancel := context.WithCancel(t.Context())
		n.Events(ctx)
		cancel()
		synctest.Wait()
		if driverOf(n).Events.Len() > 0 {
			t.Error("subscriptions remain after the context ended")
		}
	})
}

// After a pause of the process, readers may run before the loop of the node does. They must not see
// what has expired meanwhile.
func TestNoReadReturnsAnExpiredValueWhileTheNodeIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config")
		brief := facts.On(Terms{TTL: time.Second})
		if _, err := facts.Put(ctx, "lasting", "1"); err != nil {
			t.Fatal(err)
		}
		if _, err := brief.Put(ctx, "brief", "2"); err != nil {
			t.Fatal(err)
		}
		resume := make(chan struct{})
		go driverOf(n).Read(func(*driver.Loop) { <-resume })
		defer close(resume)

		time.Sleep(time.Second - time.Millisecond)
		before := facts.Snapshot()
		time.Sleep(time.Millisecond)
		if _, found := before.Get("brief"); !found {
			t.Error("a snapshot from before the end of the TTL lacks the value")
		}
		if f, found := facts.Get("brief"); found {
			t.Errorf("Get returns %+v", f)
		}
		if got := show(facts); got != "lasting=1" {
			t.Errorf("All returns %q, want lasting=1", got)
		}
		watching, stop := context.WithCancel(ctx)
		defer stop()
		for c := range facts.Watch(watching, "") {
			if c.Kind == ChangeCurrent {
				break
			}
			if c.Fact.Key == "brief" {
				t.Errorf("Watch returns %+v", c)
			}
		}
	})
}

// Deletions that all members have forgotten do not stay in the memory of readers.
func TestReadersLetGoOfWhatIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(3)
		time.Sleep(5 * time.Second)
		for i := range 10 {
			if _, err := nodes[0].Facts("").Put(t.Context(), strconv.Itoa(i), "v"); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := nodes[0].Facts("").DeleteBelow(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Minute)
		for _, n := range nodes {
			if left := driverOf(n).Facts().Shared().Len(); left != 0 {
				t.Errorf("readers of %s hold %d deletions", n.Self().Name, left)
			}
		}
	})
}

// A faulty member may write any key.
func TestMalformedPartsAreNotElementsOfASet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		part := core.Write{Change: corefacts.Change{Key: "tags\x00sshort"}}
		stepped := driverOf(n).Do(t.Context(), func(l *driver.Loop) { l.Step(&part) })
		tags := n.Facts("").Set("tags")
		_, err := tags.Add(t.Context(), "blue")
		if err = errors.Join(stepped, part.Err, err); err != nil {
			t.Fatal(err)
		}
		if got := slices.Collect(tags.All()); !slices.Equal(got, []string{"blue"}) {
			t.Errorf("the set has %q", got)
		}
	})
}

func TestADatagramUnderAnotherKeyIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		a, b := v.start(1), v.start(2, func(c *Config) { c.Seeds, c.Ring = nil, seal.DevRing("another") })
		sealed, err := driverOf(b).Box.Seal(nil, driverOf(b).Now(), a.Self().ID, []byte("hello"))
		if err != nil {
			t.Fatal(err)
		}
		if err := driverOf(b).Transport.Send(addrOf(1), sealed); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		if got := dropped(t, a, "unknown_key"); got != 1 {
			t.Errorf("unknown_key = %d, want 1", got)
		}
	})
}

func TestAFaultStopsTheNodeAndNotItsHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		tr, err := v.network.Listen(addrOf(1))
		if err != nil {
			t.Fatal(err)
		}
		cfg := v.config(1)
		cfg.Transport = tr
		n, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := driverOf(n).Do(t.Context(), func(*driver.Loop) { panic("invariant") }); !errors.Is(err, ErrClosed) {
			t.Errorf("the command that panicked = %v, want ErrClosed", err)
		}
		<-n.Done()
		if err := n.Err(); err == nil || !strings.Contains(err.Error(), "invariant") {
			t.Errorf("Err = %v", err)
		}
		if got := len(n.Members()); got != 1 {
			t.Errorf("%d members after the fault", got)
		}
		if got := n.MetaOf(n.Self().ID); got != nil {
			t.Errorf("MetaOf = %v after the fault, want nil", got)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if err := tr.Send(addrOf(1), []byte("x")); err == nil {
			t.Error("the transport is still open")
		}
	})
}

func TestABroadcastIsRefusedWithItsReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1, func(c *Config) { c.MaxMessageSize = 1000 })
		send := func(ctx context.Context, topic string, size int) error {
			r, err := n.Broadcast(ctx, Message{Topic: topic, Payload: make([]byte, size)})
			if (r == nil) != (err != nil) {
				t.Errorf("receipt %v with error %v", r, err)
			}
			return err
		}
		ctx := t.Context()
		ended, cancel := context.WithCancel(ctx)
		cancel()
		check := func(what string, got, want error) {
			t.Helper()
			if !errors.Is(got, want) {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		check("good", send(ctx, "t", 1000), nil)
		check("no topic", send(ctx, "", 1), ErrTopic)
		check("long topic", send(ctx, strings.Repeat("t", 129), 1), ErrTopic)
		check("large", send(ctx, "t", 1001), ErrSize)
		go func() { _ = driverOf(n).Do(context.Background(), func(*driver.Loop) { time.Sleep(time.Minute) }) }()
		synctest.Wait()
		check("context", send(ended, "t", 1), context.Canceled)
		time.Sleep(time.Minute)
		if _, err := n.Leave(ctx); err != nil {
			t.Fatal(err)
		}
		check("left", send(ctx, "t", 1), ErrLeft)
		closeNode(t, n)
		check("closed", send(ctx, "t", 1), ErrClosed)
	})
}

// A reader of the latest messages must get them, however many were sent at once.
func TestFullQueuesOfMessagesDropOrMark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		first, recent := n.Messages(t.Context()), n.RecentMessages(t.Context())
		payload := make([]byte, DefaultMaxMessageSize)
		for range 10 {
			if _, err := n.Broadcast(t.Context(), Message{Topic: "t", Payload: payload}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		for reason, want := range map[string]uint64{"event_queue_full": 12, "question_queue_full": 0} {
			if got := dropped(t, n, reason); got != want {
				t.Errorf("%s = %d, want %d", reason, got, want)
			}
		}
		closeNode(t, n)
		text := func(messages iter.Seq[Message]) string {
			var b strings.Builder
			for m := range messages {
				fmt.Fprintf(&b, "%d-%d ", m.Seq, m.Lagged)
			}
			return b.String()
		}
		if got := text(first); got != "1-0 2-0 3-0 4-0 0-6 " {
			t.Errorf("a subscriber gets %s", got)
		}
		if got := text(recent); got != "0-6 7-0 8-0 9-0 10-0 " {
			t.Errorf("a subscriber to the latest messages and markers got %s", got)
		}
	})
}

func TestASubscriberGetsItsTopicsAndEveryMissedMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		some := n.Messages(t.Context(), "a", "c")
		all := n.Messages(t.Context())
		for _, m := range []Message{{Topic: "a"}, {Topic: "b"}, {Missed: 3}, {Topic: "c"}} {
			driverOf(n).Messages.Deliver([]Message{m})
		}
		closeNode(t, n)
		text := func(messages func(func(Message) bool)) string {
			var b strings.Builder
			for m := range messages {
				fmt.Fprintf(&b, "%s%d ", m.Topic, m.Missed)
			}
			return b.String()
		}
		if got := text(some); got != "a0 3 c0 " {
			t.Errorf("two topics: %s", got)
		}
		if got := text(all); got != "a0 b0 3 c0 " {
			t.Errorf("all topics: %s", got)
		}
	})
}

func TestAHandlerEndsWithItsContextAndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ended := make(chan error, 1)
		n.Handle(t.Context(), "a", func(ctx context.Context, _ Message) {
			<-ctx.Done() // a handler that waits for something
			ended <- ctx.Err()
		})
		if _, err := n.Broadcast(t.Context(), Message{Topic: "a"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		closeNode(t, n)
		if err := <-ended; err == nil {
			t.Error("the context of the handler has not ended")
		}
		synctest.Wait()
		if driverOf(n).Messages.Len() > 0 {
			t.Error("a subscription is left")
		}
	})
}

func TestACommandEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		go func() { _ = driverOf(n).Do(context.Background(), func(*driver.Loop) { time.Sleep(time.Minute) }) }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := n.Meta().Set(ctx, "k", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Set = %v, want DeadlineExceeded", err)
		}
		if err := n.Retire(ctx, "x"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Retire = %v, want DeadlineExceeded", err)
		}
		if _, err := n.Leave(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Leave = %v, want DeadlineExceeded", err)
		}
		if got := len(n.Members()); got != 1 {
			t.Errorf("Members returned %d members while the driver was busy, want 1", got)
		}
	})
}

func TestAStreamIsNotIdleWhileItsFrameWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		late := v.start(2, func(c *Config) { c.Seeds = nil })
		// The contact is busy for longer than the idle time of both sides.
		const busy = 8 * time.Second
		go func() { _ = driverOf(n).Do(context.Background(), func(*driver.Loop) { time.Sleep(busy) }) }()
		synctest.Wait()
		begun := time.Now()
		joined, err := late.Join(t.Context(), addrOf(1).String())
		if took := time.Since(begun); joined != 1 || err != nil || took != busy {
			t.Errorf("Join of a busy contact = %d, %v after %v, want 1 after %v", joined, err, took, busy)
		}
	})
}
