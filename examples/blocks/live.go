package main

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// live is a peer on a real node.
type live struct {
	*Peer
	pool *Pool
	node *hearsay.Node
	name string
}

// ring holds the keys of the example; in production seal.NewRing makes them, once
// for all nodes.
var ring = seal.DevRing("blocks-example")

// catchUp is how often a node asks another for its last block, and for transactions.
const catchUp = time.Second

// start runs a node, which knows the cluster by the addresses of seeds alone. It sends at mbit Mbit/s, unless that is 0.
func start(ctx context.Context, name string, mbit int, news func(name string, b Block), seeds ...string) (*live, error) {
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Seeds, cfg.Logger = name, ring, seeds, slog.New(slog.DiscardHandler)
	if mbit > 0 {
		sockets, err := udp.Listen(ctx, cfg.Bind)
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", name, err)
		}
		cfg.Transport = &uplink{Transport: sockets, mbit: mbit}
	}
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	p := NewPeer(ctx, n, rand.IntN, func(b Block) { news(name, b) })
	pool := NewPool(ctx, n, rand.IntN)
	go func() {
		tick := time.NewTicker(catchUp)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				p.CatchUp()
				pool.CatchUp()
			case <-n.Done():
				return
			}
		}
	}()
	return &live{p, pool, n, name}, nil
}
