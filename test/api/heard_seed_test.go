package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// A seed that restarts joins nobody: the others come to it. It still learns what it has missed.
func TestASeedThatRestartsLearnsWhatItMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		if _, err := nodes[0].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		closeNode(t, nodes[0])
		heard := nodes[0].ExportHeard()
		if _, err := nodes[1].Broadcast(t.Context(), Message{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Minute)
		missed := 0
		seed := v.start(1, func(cfg *Config) {
			cfg.Heard, cfg.Seeds = heard, nil
			cfg.Subscribe = func(n *Node) {
				n.Handle(t.Context(), "", func(_ context.Context, m Message) { missed += m.Missed })
			}
		})
		if _, err := nodes[2].Join(t.Context(), addrOf(1).String()); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(30 * time.Second)
		if alive := seed.Stats().Alive; missed != 1 || alive != 3 {
			t.Errorf("it has missed %d messages and lists %d live members, want 1 and 3", missed, alive)
		}
	})
}
