package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A program stops whenever it receives a loss report, and is started again. A signal ends its first run, which causes the first
// report. Each of the next five runs receives a report (m), or does not (-). See the comment of Node.Handle.
func TestAStopCanCauseTheNextLossReport(t *testing.T) {
	testsize.Medium(t)
	const (
		interval = 10 * time.Millisecond  // between broadcasts
		cleanup  = 205 * time.Millisecond // before Shutdown; the odd 5 ms keep a broadcast from racing with the stop
		downtime = 5 * time.Second
	)
	for _, c := range []struct {
		name     string
		outlasts bool          // the handler's context outlasts Shutdown
		work     time.Duration // for each message
		want     string
	}{
		{"canceled context", false, 0, "mmmmm"},
		{"lasting context", true, 0, "m----"},
		// The messages from the downtime arrive together with the report. Those that are still queued at Shutdown count as lost.
		{"lasting context and a backlog", true, time.Millisecond, "mmmmm"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, dir := newVirtual(t), t.TempDir()
				go broadcastEvery(t.Context(), v.start(1), interval)
				run := func(outlasts bool) (reported bool) {
					stopping, stop := context.WithCancel(t.Context())
					ctx := stopping
					if outlasts {
						ctx = t.Context()
					}
					n := v.start(2, onDisk(dir), func(cfg *Config) {
						cfg.Subscribe = func(n *Node) {
							n.Handle(ctx, "t", func(_ context.Context, m Message) {
								if m.Missed > 0 {
									t.Logf("missed %d", m.Missed)
									stop()
								}
								time.Sleep(c.work)
							})
						}
					})
					select {
					case <-stopping.Done():
						reported = true
					case <-time.After(2 * time.Second):
					}
					stop()
					time.Sleep(cleanup)
					mustSucceed(t, n.Shutdown(t.Context()))
					time.Sleep(downtime + interval - time.Duration(time.Now().UnixNano())%interval) // start in step with the sender
					return reported
				}
				if run(false) {
					t.Fatal("the first run has received a report")
				}
				got := ""
				for range c.want {
					got += markOf(run(c.outlasts))
				}
				if got != c.want {
					t.Errorf("got %s, want %s", got, c.want)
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
			_, _ = n.Broadcast(ctx, Message{Topic: "t"}) // a failure shows as an absent report
		case <-ctx.Done():
			return
		}
	}
}
