// Package member starts one of the members that hold the maps of the workload shards.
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

// Config describes one member.
type Config struct {
	Index, Count int
	// DataDir is empty if the maps are in memory.
	DataDir string
	// CacheBytes makes the map of values a cache with this limit, and with near reads.
	CacheBytes int64
}

// Args returns the flags that pass the configuration to the program node/shard.
func (c Config) Args() []string {
	return []string{
		"-index", strconv.Itoa(c.Index), "-count", strconv.Itoa(c.Count),
		"-data-dir", c.DataDir, "-cache-bytes", strconv.FormatInt(c.CacheBytes, 10),
	}
}

// Member is a node with its maps.
type Member struct {
	Node   *hearsay.Node
	Values *shard.Map[string]
	// Add adds to a key in a second map, whose values are integers.
	Add shard.Op[int64, int64]
}

// Start starts a node, and opens the maps when all have joined.
// The seeds are loopback addresses, so a new cluster does not wait for members that may hold older data.
func Start(ctx context.Context, c Config) (*Member, error) {
	ring, err := seal.NewRing(rand.NewChaCha8([32]byte{})) // the same in all processes
	if err != nil {
		return nil, err
	}
	cfg := hearsay.LAN()
	cfg.Name, cfg.Bind, cfg.Seeds = "n"+strconv.Itoa(c.Index), node.Addr(c.Index).String(), node.Addrs(c.Count)
	cfg.Ring, cfg.Logger = ring, slog.New(slog.DiscardHandler)
	cfg.DataDir = c.DataDir
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	m, err := open(ctx, n, c)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return m, nil
}

func open(ctx context.Context, n *hearsay.Node, c Config) (*Member, error) {
	if err := harness.Until(ctx, 10*time.Millisecond, "all have joined", func() bool { return len(n.LiveMembers()) == c.Count }); err != nil {
		return nil, err
	}
	if err := n.WaitReady(ctx); err != nil {
		return nil, err
	}
	opts := shard.Options[string]{Merge: shard.Later[string]}
	if c.CacheBytes > 0 {
		opts = shard.Options[string]{Cache: true, MaxBytes: c.CacheBytes, NearTTL: time.Minute}
	}
	values, err := shard.Open(ctx, n, "bench", opts)
	if err != nil {
		return nil, err
	}
	counters, err := shard.Open(ctx, n, "counters", shard.Options[int64]{Merge: shard.Later[int64]})
	if err != nil {
		return nil, err
	}
	add := counters.Op("add", func(e *shard.Edit[int64], amount int64) (int64, error) {
		sum := e.Value + amount
		e.Set(sum)
		return sum, nil
	})
	return &Member{n, values, add}, errors.Join(values.WaitSettled(ctx), counters.WaitSettled(ctx))
}
