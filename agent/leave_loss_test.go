package agent

import (
	"context"
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAStopFailsOnlyIfItLosesAWriteThatSomeMemberWillMiss(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct {
		hasDisk bool
		peer    member.State
		want    error
	}{
		"the peer has crashed": {false, member.Dead, hearsay.ErrUndelivered},
		"the write is on disk": {true, member.Dead, nil},
		"the peer has left":    {false, member.Left, nil},
		"the peer has it":      {false, member.Alive, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			key := secret(t)
			peer, cfg := start(t, config("peer", key)), config("a", key)
			cfg.Seeds, cfg.DataDir = []string{gossipOf(peer)}, ""
			if c.hasDisk {
				cfg.DataDir = t.TempDir()
			}
			ctx, stopping := context.WithCancel(t.Context())
			err := Run(ctx, cfg, func(a *Agent) {
				defer stopping()
				must(t, a.node.WaitReady(ctx))
				if c.peer == member.Left {
					_, err := peer.node.Leave(ctx)
					must(t, err)
				}
				if c.peer != member.Alive {
					must(t, peer.Close())
				}
				await(t, a, has("peer", c.peer.String()))
				_, err := a.node.Facts("").Put(ctx, "order", "paid")
				must(t, err)
			})
			if !errors.Is(err, c.want) {
				t.Errorf("Run = %v, want %v", err, c.want)
			}
		})
	}
}
