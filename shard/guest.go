package shard

import (
	"context"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/host"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// guest is the [part] of a member that holds nothing.
type guest struct {
	name  string
	node  *hearsay.Node
	calls *call.Caller
	ctx   context.Context // ends when the map is closed
	stop  context.CancelFunc
}

func connect(node *hearsay.Node, cfg host.Config) (*guest, error) {
	select {
	case <-node.Done():
		return nil, ErrClosed
	default:
	}
	g := &guest{name: cfg.Name, node: node}
	g.ctx, g.stop = context.WithCancel(context.Background())
	members := roster.New(g.ctx, node, cfg.Name, cfg.Shards, cfg.Copies, nil)
	if cfg.Agent {
		members.KeepToExposed()
	}
	g.calls = call.New(g.ctx, call.Config{
		Node: node, Roster: members, Merge: cfg.Merge, Load: cfg.Load, TTL: cfg.TTL, NearTTL: cfg.NearTTL, Room: sync.OnceValue(cfg.ConnectedRoom),
	})
	context.AfterFunc(g.ctx, door.Inside.AddConnectedShard(node, g))
	members.Follow(nil, g.stop)
	return g, nil
}

func (g *guest) WaitSettled(ctx context.Context) error {
	if g.ctx.Err() != nil {
		return ErrClosed
	}
	if g.node.Ready() == nil {
		return nil
	}
	return g.node.WaitReady(ctx)
}

func (g *guest) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), host.FarewellTimeout)
	defer cancel()
	g.calls.Drain(ctx)
	g.stop()
	return nil
}

func (g *guest) Keys(func(string) bool)          {}
func (g *guest) Register(string, host.Operation) {}
func (g *guest) Explain(err error) error         { return err }

func (g *guest) Stats() hearsay.ShardStats {
	loads, bypasses := g.calls.Loads()
	return hearsay.ShardStats{Name: g.name, Calls: g.calls.Stats(), Loads: loads, Bypasses: bypasses}
}
