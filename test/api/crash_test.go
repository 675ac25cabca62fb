package api

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// withSubscriber returns a cluster with disks, in which only the last node subscribes.
func withSubscriber(t *testing.T, nodes int, subscribe func(*Node)) *hearsaytest.Cluster {
	return hearsaytest.New(t, hearsaytest.Options{Nodes: nodes, Disks: true, Config: func(i int, cfg *Config) {
		if i == nodes-1 {
			cfg.Subscribe = subscribe
		}
	}})
}

func TestOnlyTheRunAfterACrashBeginsWithAMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var missed [3]int // by two subscriptions from Config.Subscribe, and a later one
		subscribe := func(n *Node, i int, topic string) {
			n.Handle(t.Context(), topic, func(_ context.Context, m Message) { missed[i] += m.Missed })
		}
		c := withSubscriber(t, 1, func(n *Node) {
			subscribe(n, 0, "")
			subscribe(n, 1, "blocks")
		})
		for run, crash := range []bool{false, true, false} {
			if crash {
				c.Crash(0)
			}
			mustSucceed(t, c.Restart(0))
			subscribe(c.Node(0), 2, "blocks")
			synctest.Sleep(time.Minute)
			if want := map[bool][3]int{true: {1, 1, 0}}[crash]; missed != want {
				t.Errorf("in run %d, the subscriptions have missed %v, want %v", run, missed, want)
			}
			clear(missed[:])
		}
	})
}

// crashSeries say how long each run after a crash lasts before it crashes too: 14 s (q) or 16 s (l). A broadcast is sent
// between the runs. Each run receives the marker (m) or that broadcast (b).
var crashSeries = map[string]string{
	"qqqqq": "mbmbm",
	"lllq":  "mmmm",
	"qlqll": "mbmbm",
}

func lifeOf(end rune) time.Duration {
	if end == 'l' {
		return 16 * time.Second
	}
	return 14 * time.Second
}

func markOf(m Message) string {
	if m.Missed > 0 {
		return "m"
	}
	return "b"
}

func TestEachRunAfterACrashGetsAMarkerOrItsMessages(t *testing.T) {
	testsize.Medium(t)
	for ends, want := range crashSeries {
		synctest.Test(t, func(t *testing.T) {
			got := ""
			c := withSubscriber(t, 2, func(n *Node) {
				n.Handle(t.Context(), "", func(_ context.Context, m Message) { got += markOf(m) })
			})
			for _, end := range ends {
				c.Crash(1)
				_, err := c.Node(0).Broadcast(t.Context(), Message{Topic: "t"})
				mustSucceed(t, err)
				time.Sleep(10 * time.Second)
				c.Start(1)
				time.Sleep(lifeOf(end))
			}
			synctest.Wait()
			if got != want {
				t.Errorf("%s: got %s, want %s", ends, got, want)
			}
		})
	}
}

func TestEachSimulatedRunAfterACrashGetsAMarkerOrItsMessages(t *testing.T) {
	for ends, want := range crashSeries {
		lab, got := sim.New(t, sim.Options{Nodes: 2, Seed: 1, KeepDisk: true}), ""
		lab.OnStart(func(n *sim.Node) {
			if n.ID() != lab.Node(0).ID() {
				n.OnMessage(func(m Message) { got += markOf(m) })
			}
		})
		for _, end := range ends {
			lab.Kill(1)
			_, err := lab.Node(0).Broadcast(t.Context(), Message{Topic: "t"})
			mustSucceed(t, err)
			lab.Advance(10 * time.Second)
			lab.Start(1)
			lab.Advance(lifeOf(end))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", ends, got, want)
		}
	}
}

func TestOnlyASimulatedStartAfterACrashHasAMarker(t *testing.T) {
	lab, got := sim.New(t, sim.Options{Nodes: 2, Seed: 1, KeepDisk: true}), ""
	lab.OnStart(func(n *sim.Node) { n.OnMessage(func(Message) { got += "first " }) })
	_ = lab.Restart(1).Close() // before it has read the marker
	lab.Start(1).OnMessage(func(Message) { got += "late " })
	lab.Advance(time.Minute)
	_ = lab.Node(1).Close()
	lab.Start(1)
	lab.Advance(time.Minute)
	if got != "first " {
		t.Errorf("the handlers that got a marker are %q, want only the first after the crash", got)
	}
}

// A program that reloads its data while it is cut off can still miss what is sent until it joins.
func TestAMarkerFromBeforeTheJoinIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var markers atomic.Int64
		c := withSubscriber(t, 2, func(n *Node) {
			n.Handle(t.Context(), "", func(_ context.Context, m Message) { markers.Add(int64(m.Missed)) })
		})
		c.Crash(1)
		c.Partition([]int{1})
		c.Start(1)
		c.Await("the first marker", func() bool { return markers.Load() == 1 })
		c.Heal()
		c.Await("the second marker", func() bool { return markers.Load() == 2 })
	})
}

func TestAMarkerThatStaysInAChannelIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var messages <-chan Message
		c := withSubscriber(t, 1, func(n *Node) {
			messages = n.MessageChannel(t.Context())
			n.Handle(t.Context(), "", func(context.Context, Message) {}) // its receipt does not count for the channel
		})
		for _, crash := range []bool{true, true, false, true} {
			if crash {
				c.Crash(0)
			}
			mustSucceed(t, c.Restart(0))
			time.Sleep(2 * time.Second)
		}
		select {
		case <-messages:
		default:
			t.Error("no run has read the marker, and the last run has none")
		}
	})
}

// A program ends whenever it receives a loss report, and is started again. Under steady traffic, the loss of one
// outage must cause one report, and each broadcast from after that report must arrive.
func TestAReportDoesNotCauseTheNext(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct {
		name     string
		crash    bool          // the program exits, and does not shut down
		channel  bool          // it has no handler
		work     time.Duration // for each message
		outage   time.Duration // before the first restart
		reported string        // for each run, whether it has received a report
	}{
		{name: "a stop", outage: time.Second, reported: "---"},
		{name: "a stop with a backlog", work: 40 * time.Millisecond, outage: 20 * time.Second, reported: "---"},
		{name: "a stop after a long outage", outage: 90 * time.Second, reported: "m--"},
		{name: "an exit", crash: true, outage: time.Second, reported: "m-m-"},
		{name: "an exit from a select", crash: true, channel: true, outage: time.Second, reported: "m-m-"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var (
					mu      sync.Mutex
					seqs    []uint64 // since the last report
					running context.Context
					stop    context.CancelFunc
				)
				cluster := withSubscriber(t, 2, func(n *Node) {
					ctx, cancel := context.WithCancel(t.Context())
					running, stop = ctx, cancel
					handle := func(_ context.Context, m Message) {
						mu.Lock()
						if m.Missed > 0 {
							seqs = nil
							cancel()
						} else {
							seqs = append(seqs, m.Seq)
						}
						mu.Unlock()
						time.Sleep(c.work)
					}
					if !c.channel {
						n.Handle(ctx, "t", handle)
						return
					}
					messages := n.MessageChannel(ctx, "t")
					go func() {
						for m := range messages {
							handle(ctx, m)
						}
					}()
				})
				sending, stopSending := context.WithCancel(t.Context())
				go broadcastEvery(sending, cluster.Node(0), 50*time.Millisecond)
				time.Sleep(time.Second)
				var got strings.Builder
				for run := range c.reported {
					stop()
					time.Sleep(200 * time.Millisecond)
					if c.crash {
						cluster.Crash(1)
					}
					mustSucceed(t, cluster.Stop(1))
					time.Sleep(map[bool]time.Duration{true: c.outage, false: time.Second}[run == 0])
					cluster.Start(1)
					select {
					case <-running.Done():
						got.WriteByte('m')
					case <-time.After(10 * time.Second):
						got.WriteByte('-')
					}
				}
				if got.String() != c.reported {
					t.Errorf("got %s, want %s", got.String(), c.reported)
				}
				stopSending()
				time.Sleep(time.Minute)
				mu.Lock()
				defer mu.Unlock()
				slices.Sort(seqs)
				if len(seqs) < 100 || seqs[len(seqs)-1]-seqs[0] != uint64(len(seqs)-1) || len(slices.Compact(slices.Clone(seqs))) < len(seqs) {
					t.Errorf("the broadcasts since the last report have gaps or duplicates: %v", seqs)
				}
			})
		})
	}
}

// broadcastEvery broadcasts on the topic "t" until ctx ends.
func broadcastEvery(ctx context.Context, n *Node, interval time.Duration) {
	for tick := time.Tick(interval); ; {
		select {
		case <-tick:
			_, _ = n.Broadcast(ctx, Message{Topic: "t"}) // a failure shows as too few messages
		case <-ctx.Done():
			return
		}
	}
}
