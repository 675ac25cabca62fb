// Package member starts one of the members that hold the map of the workload shards.
package member

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/bench/node"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
)

// Start starts one of count nodes, and opens the map when all have joined. The map is in memory if dataDir is empty.
// The seeds are loopback addresses, so a new cluster does not wait for members that may hold older data.
func Start(ctx context.Context, index, count int, dataDir string) (*hearsay.Node, *shard.Map[string], error) {
	ring, err := seal.NewRing(rand.NewChaCha8([32]byte{})) // the same in all processes
	if err != nil {
		return nil, nil, err
	}
	cfg := hearsay.LAN()
	cfg.Name, cfg.Bind, cfg.Seeds = "n"+strconv.Itoa(index), node.Addr(index).String(), node.Addrs(count)
	cfg.Ring, cfg.Logger = ring, slog.New(slog.DiscardHandler)
	cfg.DataDir = dataDir
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	m, err := open(ctx, n, count)
	if err != nil {
		return nil, nil, errors.Join(err, n.Close())
	}
	return n, m, nil
}

func open(ctx context.Context, n *hearsay.Node, count int) (*shard.Map[string], error) {
	if err := harness.Until(ctx, 10*time.Millisecond, "all have joined", func() bool { return len(n.LiveMembers()) == count }); err != nil {
		return nil, err
	}
	if err := n.WaitReady(ctx); err != nil {
		return nil, err
	}
	m, err := shard.Open(ctx, n, "bench", shard.Options[string]{Merge: func(_, later string) string { return later }})
	if err != nil {
		return nil, err
	}
	return m, m.WaitSettled(ctx)
}
