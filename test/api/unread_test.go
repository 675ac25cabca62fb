package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

func TestMessagesThatAreUnreadAtAStopComeAfterIt(t *testing.T) {
	reads := func(ctx context.Context, n *Node) { n.Handle(ctx, "t", func(context.Context, Message) {}) }
	hangs := func(ctx context.Context, n *Node) {
		n.Handle(ctx, "t", func(ctx context.Context, _ Message) { <-ctx.Done() })
	}
	drains := func(ctx context.Context, n *Node) {
		messages := n.MessageChannel(ctx, "t")
		go func() {
			for range 3 {
				<-messages
			}
		}()
	}
	for _, c := range []struct {
		name      string
		subscribe func(context.Context, *Node)
		signal    bool          // the context ends before the messages come
		runsOn    time.Duration // after them
		want      string        // the numbers of the messages of the next run, and its reports
	}{
		{"all are read", reads, false, time.Second, ""},
		{"all are read from a channel", drains, false, time.Second, ""},
		{"the handler is busy with the first", hangs, false, time.Second, "3 4 "},
		{"the rest has expired", hangs, false, 2 * time.Minute, "missed 2 "},
		{"another handler has read them", func(ctx context.Context, n *Node) { reads(ctx, n); hangs(ctx, n) }, false, time.Second, "missed 2 "},
		{"nobody reads the channel", func(ctx context.Context, n *Node) { n.MessageChannel(ctx, "t") }, false, time.Second, "1 3 4 "},
		{"after a signal", reads, true, time.Second, "1 3 4 "},
		{"unsubscribed long before", reads, true, 2 * time.Minute, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				sender := v.start(1)
				reader := v.start(2, func(cfg *Config) { cfg.Subscribe = func(n *Node) { c.subscribe(ctx, n) } })
				if c.signal {
					cancel()
				}
				time.Sleep(5 * time.Second)
				for _, topic := range []string{"t", "other", "t", "t"} {
					if _, err := sender.Broadcast(t.Context(), Message{Topic: topic}); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(c.runsOn)
				if got := heardAfterRestart(t, v, reader); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

// heardAfterRestart restarts node 2, and returns what it then receives.
func heardAfterRestart(t *testing.T, v *virtual, n *Node) (got string) {
	t.Helper()
	if err := n.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	v.start(2, func(cfg *Config) {
		cfg.Heard = n.ExportHeard()
		cfg.Subscribe = func(n *Node) {
			n.Handle(t.Context(), "", func(_ context.Context, m Message) {
				if m.Missed > 0 {
					got += fmt.Sprint("missed ", m.Missed, " ")
				} else {
					got += fmt.Sprint(m.Seq, " ")
				}
			})
		}
	})
	synctest.Sleep(time.Minute)
	return got
}

// collect makes a node count the messages that it gets.
func collect(ctx context.Context, got *int) func(*Config) {
	return func(cfg *Config) {
		cfg.Subscribe = func(n *Node) {
			n.Handle(ctx, "t", func(_ context.Context, m Message) { *got += len(m.Payload) })
		}
	}
}

func TestAFailedStartLosesNoMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		sender, n := v.start(1), v.start(2, onDisk(dir))
		mustSucceed(t, n.WaitJoined(t.Context()), n.Shutdown(t.Context()))
		_, err := sender.Broadcast(t.Context(), Message{Topic: "t", Payload: []byte{1}})
		mustSucceed(t, err)
		taken, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		mustSucceed(t, err)
		defer taken.Close()
		cfg := v.config(2)
		onDisk(dir)(&cfg)
		cfg.Bind = taken.Addr().String()
		if _, err := Start(t.Context(), cfg); !errors.As(err, new(*net.OpError)) {
			t.Fatalf("with a port that is taken: %v", err)
		}
		got := 0
		v.start(2, onDisk(dir), collect(t.Context(), &got))
		time.Sleep(10 * time.Second)
		if synctest.Wait(); got != 1 {
			t.Errorf("got %d messages", got)
		}
	})
}

func TestShutdownWaitsForBroadcastsFromBeforeTheJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, got := newVirtual(t), 0
		seed := v.start(1, collect(t.Context(), &got))
		v.start(3)
		time.Sleep(time.Minute)
		n := v.start(2, withoutSeeds)
		_, sent := n.Broadcast(t.Context(), Message{Topic: "t", Payload: []byte{1}})
		_, joined := n.Join(t.Context(), seed.Self().Addr.String())
		mustSucceed(t, sent, joined, n.Shutdown(t.Context()))
		time.Sleep(10 * time.Second)
		if synctest.Wait(); got != 1 {
			t.Errorf("got %d messages", got)
		}
	})
}
