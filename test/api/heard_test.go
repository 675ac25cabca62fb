package api

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// A node that starts again gets the messages that were sent while it was down, or learns how
// many it has missed.
func TestMessagesWaitForANodeThatRestarts(t *testing.T) {
	for _, c := range []struct {
		name string
		away time.Duration
		want []string
		lost int
	}{
		{"a moment", 2 * time.Second, []string{"b", "c"}, 0},
		{"too long", 5 * time.Minute, nil, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				nodes := v.cluster(3)
				say := func(text string) {
					r, err := nodes[0].Broadcast(t.Context(), Message{Topic: "t", Payload: []byte(text)})
					if err != nil {
						t.Fatal(err)
					}
					if _, err := r.Wait(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				say("a")
				if _, err := nodes[2].Leave(t.Context()); err != nil {
					t.Fatal(err)
				}
				closeNode(t, nodes[2])
				heard := nodes[2].ExportHeard()
				say("b")
				say("c")
				time.Sleep(c.away)
				var got []string
				missed := 0
				v.start(3, func(cfg *Config) {
					cfg.Heard = heard
					cfg.Subscribe = func(n *Node) {
						time.Sleep(10 * time.Second) // no message is delivered until Subscribe returns
						n.Handle(t.Context(), "", func(_ context.Context, m Message) {
							if m.Missed > 0 {
								missed += m.Missed
							} else {
								got = append(got, string(m.Payload))
							}
						})
					}
				})
				synctest.Sleep(time.Minute)
				if slices.Sort(got); !slices.Equal(got, c.want) || missed != c.lost {
					t.Errorf("got %q and missed %d, want %q and %d", got, missed, c.want, c.lost)
				}
			})
		})
	}
}

// A subscriber may call the node, and even close it.
func TestSubscribeMayCallTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1, func(cfg *Config) {
			cfg.Subscribe = func(n *Node) {
				if alive := n.Stats().Alive; alive != 1 {
					t.Errorf("%d members are alive", alive)
				}
				if err := n.Meta().Set(t.Context(), "k", []byte("v")); err != nil {
					t.Error(err)
				}
			}
		})
		closed := v.start(2, func(cfg *Config) {
			cfg.Subscribe = func(n *Node) {
				if err := n.Close(); err != nil {
					t.Error(err)
				}
			}
		})
		<-closed.Done()
	})
}
