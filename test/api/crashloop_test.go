package api

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// crashLoops say how the runs after a crash end, and which of them receive the marker. A run crashes 14 s (q) or 16 s (l) after
// it could read the marker, or it crashes (u) or is closed (c) before that. It receives the marker (m), or does not (-).
var crashLoops = map[string]string{
	"qqqqqq": "mm-mm-",
	"lllq":   "mmmm",
	"qlqqq":  "mmmm-",
	"quqqq":  "m-mm-",
	"uuuq":   "---m",
	"ccq":    "--m",
}

func lifeOf(end rune) time.Duration {
	if end == 'l' {
		return 16 * time.Second
	}
	return 14 * time.Second
}

func markOf(received bool) string {
	if received {
		return "m"
	}
	return "-"
}

func TestAMarkerDoesNotRenewItself(t *testing.T) {
	testsize.Medium(t)
	for ends, want := range crashLoops {
		synctest.Test(t, func(t *testing.T) {
			v, dir, got := newVirtual(t), t.TempDir(), ""
			v.start(1)
			var log strings.Builder
			for _, end := range "q" + ends {
				received := false
				var read func()
				n := v.start(2, func(c *Config) {
					c.DataDir, c.Epoch, c.Logger = dir, 0, slog.New(slog.NewTextHandler(&log, nil))
					c.Subscribe = func(n *Node) {
						messages := n.Messages(t.Context())
						read = func() {
							for m := range messages {
								received = m.Missed == 1
							}
						}
					}
				})
				time.Sleep(20 * time.Second) // the time counts from the receipt, and not from the start
				if end == 'q' || end == 'l' {
					go read()
					time.Sleep(lifeOf(end))
				}
				if end != 'c' {
					dir = crashImage(t, dir)
				}
				closeNode(t, n)
				synctest.Wait()
				got += markOf(received)
			}
			if got[1:] != want {
				t.Errorf("%s: got %s, want %s", ends, got[1:], want)
			}
			omitted := strings.Count(want, "-") - strings.Count(ends, "u") - strings.Count(ends, "c")
			if logged := strings.Count(log.String(), "omitting the loss marker"); logged != omitted {
				t.Errorf("%s: %d omissions were logged, want %d", ends, logged, omitted)
			}
		})
	}
}

func TestTheReceiptOfAMarkerIsRecordedBeforeTheProgramCanExit(t *testing.T) {
	for name, subscribe := range map[string]func(ctx context.Context, n *Node, exit func()){
		"a handler": func(ctx context.Context, n *Node, exit func()) {
			n.Handle(ctx, "", func(ctx context.Context, _ Message) { exit(); <-ctx.Done() })
		},
		"a channel that is read late": func(ctx context.Context, n *Node, exit func()) {
			messages := n.MessageChannel(ctx)
			time.AfterFunc(20*time.Second, func() {
				if _, open := <-messages; open {
					exit()
				}
			})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, dir, got := newVirtual(t), t.TempDir(), ""
			for range 4 {
				exited, exit := context.WithCancel(t.Context())
				n := v.start(1, func(c *Config) {
					c.DataDir, c.Epoch = dir, 0
					c.Subscribe = func(n *Node) { subscribe(t.Context(), n, exit) }
				})
				select {
				case <-exited.Done():
				case <-time.After(time.Minute):
				}
				got += markOf(exited.Err() != nil)
				dir = crashImage(t, dir)
				closeNode(t, n)
				exit()
			}
			if got != "-mm-" {
				t.Errorf("%s: got %s", name, got)
			}
		})
	}
}

func TestAMarkerThatStaysInAChannelIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		for run := range 4 {
			var messages <-chan Message
			n := v.start(1, func(c *Config) {
				c.DataDir, c.Epoch = dir, 0
				c.Subscribe = func(n *Node) { messages = n.MessageChannel(t.Context()) }
			})
			time.Sleep(time.Minute)
			dir = crashImage(t, dir)
			if run == 3 {
				select {
				case <-messages:
				default:
					t.Error("no run has read the marker, and the last run has none")
				}
			}
			closeNode(t, n)
		}
	})
}

func TestASimulatedMarkerDoesNotRenewItself(t *testing.T) {
	for ends, want := range crashLoops {
		lab, got, received := sim.New(t, sim.Options{Nodes: 2, Seed: 1, KeepDisk: true}), "", false
		lab.OnStart(func(n *sim.Node) { n.OnMessage(func(m Message) { received = m.Missed == 1 }) })
		for _, end := range ends {
			received = false
			switch n := lab.Restart(1); end {
			case 'c':
				_ = n.Close()
			case 'q', 'l':
				lab.Advance(lifeOf(end))
			}
			got += markOf(received)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", ends, got, want)
		}
	}
}

func TestOnlyASimulatedStartAfterACrashHasAMarker(t *testing.T) {
	lab, got := sim.New(t, sim.Options{Nodes: 2, Seed: 1, KeepDisk: true}), ""
	lab.OnStart(func(n *sim.Node) { n.OnMessage(func(Message) { got += "first " }) })
	lab.Restart(1).OnMessage(func(Message) { got += "late " })
	lab.Advance(time.Minute)
	_ = lab.Node(1).Close()
	lab.Start(1)
	lab.Advance(time.Minute)
	if got != "first " {
		t.Errorf("the handlers that got a marker are %q, want only the first after the crash", got)
	}
}
