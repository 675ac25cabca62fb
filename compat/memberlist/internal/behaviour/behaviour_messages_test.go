package behaviour

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

// forwards makes a program queue each message that is new to it, as most do.
func forwards(a *app, _ *memberlist.Config) {
	var seen sync.Map
	a.onMsg = func(b []byte) {
		if _, before := seen.LoadOrStore(string(b), true); !before {
			a.say(string(b))
		}
	}
}

func TestAMessageThatProgramsForwardReachesAll(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(6, forwards, func(a *app, _ *memberlist.Config) { a.queue.RetransmitMult = 12 })
		finished := make(chan struct{})
		all[0].queue.QueueBroadcast(&note{[]byte("news"), func() { close(finished) }})
		<-finished
		w.wait(5 * time.Second)
		for _, a := range all[1:] {
			w.equal(a.name, []any{a.has("msg news"), a.queue.NumQueued()}, "[true 0]")
		}
	})
}

func TestAMessageMayHaveTheBytesOfAnEarlierOne(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Millisecond, 4 * time.Second} {
		each(t, func(w *world) {
			all := w.cluster(2)
			for i, step := range []struct {
				from int
				text string
			}{{0, "on"}, {0, "off"}, {0, "on"}, {1, "on"}, {1, "off"}, {0, "on"}} {
				to := all[1-step.from]
				to.clear()
				all[step.from].say(step.text)
				w.until(fmt.Sprint("message ", i), 10*time.Second, func() bool { return to.has("msg " + step.text) })
				w.wait(pause)
			}
		})
	}
}

// ownQueue is a delegate that does not use a TransmitLimitedQueue.
type ownQueue struct {
	*app
	next chan []byte
}

func (q ownQueue) GetBroadcasts(int, int) [][]byte {
	select {
	case b := <-q.next:
		return [][]byte{b}
	default:
		return nil
	}
}

func TestAProgramMayHaveAQueueOfItsOwn(t *testing.T) {
	each(t, func(w *world) {
		next := make(chan []byte)
		a, b := w.start("a", func(a *app, c *memberlist.Config) { c.Delegate = ownQueue{a, next} }), w.start("b")
		b.join(a)
		for range 3 {
			next <- []byte("tick")
			w.wait(time.Second)
		}
		w.equal("messages", b.with("msg"), "[msg tick msg tick msg tick]")
	})
}

func TestAMessageThatIsQueuedBeforeLeaveArrives(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2)
		all[0].say("last word")
		w.must(all[0].Leave(5 * time.Second))
		w.wait(time.Millisecond)
		w.must(all[0].Shutdown())
		w.until("the message", time.Second, func() bool { return all[1].has("msg last word") })
	})
}

func TestAMessageThatIsQueuedAgainGoesOnCirculating(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(a *app, _ *memberlist.Config) {
			a.queue.RetransmitMult, a.onMsg = 1, func(b []byte) { a.say(string(b)) }
		})
		all[0].say("for the leader")
		w.wait(10 * time.Second)
		all[2].clear()
		w.until("the message", time.Minute, func() bool { return all[2].has("msg for the leader") })
	})
}

func TestJoinDoesNotAskForBroadcasts(t *testing.T) {
	each(t, func(w *world) {
		a, b := w.start("a"), w.start("b")
		b.say("early")
		b.join(a)
		a.say("wakes")
		w.wait(time.Millisecond)
		w.equal("asked", b.has("poll"), false)
	})
}

func TestABurstOfReliableMessagesWaitsForASlowDelegate(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	each(t, func(w *world) {
		release := make(chan struct{})
		all := w.cluster(2, func(a *app, _ *memberlist.Config) { a.onMsg = func([]byte) { <-release } })
		start := time.Now()
		for i := range 3000 {
			w.must(all[0].SendReliable(all[1].LocalNode(), fmt.Append(nil, i)))
			synctest.Wait()
		}
		w.equal("time", time.Since(start), "0s")
		close(release)
		w.until("all messages", time.Minute, func() bool { return len(all[1].with("msg")) == 3000 })
	})
}

func TestALongQueueReachesADelegateThatTakesItsTime(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(a *app, _ *memberlist.Config) {
			a.queue.RetransmitMult, a.onMsg = 1, func([]byte) { <-time.After(time.Millisecond) }
		})
		for i := range 3000 {
			all[0].say(fmt.Sprint(i))
		}
		w.wait(30 * time.Second)
		// memberlist itself loses some 80 of them in one run of fifty.
		if got := len(all[1].with("msg")); got != 3000 && (ours || got < 2500) {
			w.Errorf("%d of 3000 messages", got)
		}
	})
}

func TestMessagesWaitWhileTheNodeIsAlone(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a")
		a.say("early")
		w.wait(time.Minute)
		b := w.start("b")
		b.join(a)
		w.until("the message", 5*time.Second, func() bool { return b.has("msg early") })
	})
}

func TestTheLimitOfBroadcastsFollowsFromTheBufferSize(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) {
			c.UDPBufferSize, c.Label, c.SecretKey, c.ProbeInterval = 3000, "label", key(1), time.Hour
		})
		const limit = 3000 - 2 - (2 + 5) - 29 // the compound, the label, the encryption
		all[0].say(string(bytes.Repeat([]byte{'x'}, limit-3)))
		w.until("the message", 5*time.Second, func() bool { return all[1].has("msg xxx") })
		w.equal("arguments", all[0].with("poll")[0], fmt.Sprint("poll 3 ", limit))
	})
}

func TestEachWayOfSendingGoesByTheAddress(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		a, misnamed := all[0], *all[1].LocalNode()
		misnamed.Name = "c"
		for what, send := range map[string]func([]byte) error{
			"SendToAddress":  func(b []byte) error { return a.SendToAddress(misnamed.FullAddress(), b) },
			"SendBestEffort": func(b []byte) error { return a.SendBestEffort(&misnamed, b) },
			"SendReliable":   func(b []byte) error { return a.SendReliable(&misnamed, b) },
			"SendTo":         func(b []byte) error { return a.SendTo(all[1].host.addr, b) }, //nolint:staticcheck // programs still call it
			"SendToUDP":      func(b []byte) error { return a.SendToUDP(&misnamed, b) },     //nolint:staticcheck // programs still call it
			"SendToTCP":      func(b []byte) error { return a.SendToTCP(&misnamed, b) },     //nolint:staticcheck // programs still call it
		} {
			w.must(send([]byte(what + ".")))
			w.wait(time.Second)
			w.equal(what, []any{len(all[1].with("msg " + what + ".")), all[2].has("msg")}, "[1 false]")
		}
	})
}

func TestANodeSendsToItself(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a")
		w.must(a.SendReliable(a.LocalNode(), []byte("1")))
		w.wait(time.Second)
		w.must(a.SendBestEffort(a.LocalNode(), []byte("2")))
		w.wait(time.Second)
		w.equal("messages", a.with("msg"), "[msg 1 msg 2]")
	})
}

func TestANodeSendsToOneThatIsNoMember(t *testing.T) {
	each(t, func(w *world) {
		a, b := w.start("a"), w.start("b")
		err := errors.Join(a.SendReliable(b.LocalNode(), []byte("1")), a.SendBestEffort(b.LocalNode(), []byte("2")))
		_, pingErr := a.Ping("b", b.host.addr)
		w.wait(time.Second)
		if w.off { // a documented difference
			w.equal("errors, messages", []any{err != nil, pingErr != nil, b.with("msg")}, "[true true [msg 1]]")
			return
		}
		w.equal("errors, messages", []any{err, pingErr, len(b.with("msg"))}, "[<nil> <nil> 2]")
	})
}

func TestReliableMessagesAndStatesMayBeLarge(t *testing.T) {
	for _, compress := range []bool{true, false} {
		each(t, func(w *world) {
			large := bytes.Repeat([]byte("large"), 500_000)
			arrived := make(chan bool, 1)
			a := w.start("a", func(a *app, c *memberlist.Config) {
				a.state, a.onMsg, c.EnableCompression = large, func(b []byte) { arrived <- bytes.Equal(b, large) }, compress
			})
			b := w.start("b", func(_ *app, c *memberlist.Config) { c.EnableCompression = !compress })
			b.join(a)
			w.equal("state", b.with("remote"), fmt.Sprintf("[remote %s %d true]", large[:40], len(large)))
			w.must(b.SendReliable(b.member("a"), large))
			w.equal("message is whole", <-arrived, true)
		})
	}
}

func TestAReliableMessageToACrashedMemberFails(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.TCPTimeout = time.Second })
		w.must(all[1].Shutdown())
		start := time.Now()
		if err := all[0].SendReliable(all[1].LocalNode(), []byte("x")); err == nil || time.Since(start) > time.Second {
			w.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

func TestASlowDelegateHoldsUpNoOtherReliableMessage(t *testing.T) {
	each(t, func(w *world) {
		release := make(chan struct{})
		defer close(release)
		all := w.cluster(2, func(a *app, _ *memberlist.Config) { a.onMsg = func([]byte) { <-release } })
		for i := range 20 {
			w.must(all[0].SendReliable(all[1].LocalNode(), fmt.Append(nil, i)))
		}
		w.wait(100 * time.Millisecond)
		w.equal("calls", len(all[1].with("msg")), 20)
	})
}

func TestPacketsWaitForASlowDelegateUpToTheHandoffDepth(t *testing.T) {
	each(t, func(w *world) {
		release := make(chan struct{})
		all := w.cluster(2, func(a *app, c *memberlist.Config) { c.HandoffQueueDepth, a.onMsg = 3, func([]byte) { <-release } })
		for i := range 6 {
			w.must(all[0].SendBestEffort(all[1].LocalNode(), fmt.Append(nil, i)))
			w.wait(10 * time.Millisecond)
		}
		close(release)
		w.wait(time.Second)
		w.equal("messages", all[1].with("msg"), "[msg 0 msg 3 msg 2 msg 1]")
	})
}

func TestStatesAreExchangedInEachInterval(t *testing.T) {
	for interval, want := range map[time.Duration][2]int{0: {0, 0}, 10 * time.Second: {14, 26}} {
		each(t, func(w *world) {
			all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.PushPullInterval = interval })
			w.wait(100 * time.Second)
			if n := len(all[0].with("remote of-b 4 false")); n < want[0] || n > want[1] || all[0].has("state true") {
				w.Errorf("interval %v: %d exchanges", interval, n)
			}
		})
	}
}

func TestAnEmptyStateIsNotMerged(t *testing.T) {
	each(t, func(w *world) {
		a, b := w.start("a", func(a *app, _ *memberlist.Config) { a.state = nil }), w.start("b")
		b.join(a)
		w.wait(time.Minute)
		w.equal("merged", []bool{a.has("remote"), b.has("remote")}, "[true false]")
	})
}

func TestPingsCarryThePayloadOfTheDelegate(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(a *app, c *memberlist.Config) { c.Ping = a })
		w.wait(10 * time.Second)
		pings := all[0].with("ping")
		if len(pings) < 5 || len(pings) > 11 || !slices.Equal(slices.Compact(pings), []string{"ping b ack-of-b"}) {
			w.Errorf("in ten intervals: %q", pings)
		}
	})
}

func TestPingWaitsForTheProbeTimeout(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.ProbeTimeout = 700 * time.Millisecond })
		ping := func(name string, addr net.Addr) error { _, err := all[0].Ping(name, addr); return err }
		w.must(ping("b", all[1].host.addr))
		w.equal("another name", errors.As(ping("c", all[1].host.addr), new(memberlist.NoPingResponseError)), true)
		w.isolate("b")
		start := time.Now()
		w.equal("no answer", errors.As(ping("b", all[1].host.addr), new(memberlist.NoPingResponseError)), true)
		w.equal("time", time.Since(start), 700*time.Millisecond)
	})
}
