package system

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// joinRetry is how long a node waits after a join that failed. Anything shorter adds to the load
// that made it fail.
const joinRetry = time.Second

// discard takes what the peers log.
var discard = log.New(io.Discard, "", 0)

// lists is what clusters of memberlist and of Serf have in common: all of [benchcluster.Cluster].
type lists struct {
	setup Setup
	// create starts a node that has not joined yet. It sets list, join, publish and shutdown.
	create func(ctx context.Context, n *listNode, cfg *memberlist.Config) error
	key    []byte // empty: plaintext
	meter  benchcluster.Meter
	nodes  []*listNode // the seeds come first
	joins  sync.WaitGroup
	stop   context.CancelFunc // nil before Start
	copies atomic.Uint64
	deaths atomic.Uint64
}

// listNode is one node of [lists].
type listNode struct {
	index    int
	live     atomic.Int64 // members that have joined less those that are gone, the node included
	list     *memberlist.Memberlist
	join     func(seeds []string) (int, error)
	publish  func(payload []byte) error
	shutdown func() error // may be called twice
}

// Start implements [benchcluster.Cluster]. The seeds come first, since their addresses are not known
// earlier; all others start and join at once, unless they are staggered.
func (c *lists) Start(ctx context.Context, nodes int) error {
	ctx, c.stop = context.WithCancel(ctx)
	if c.setup.Sealed {
		c.key = make([]byte, 32) // AES-256, as in hearsay
		rand.Read(c.key)         // never fails
	}
	for i := range nodes {
		c.nodes = append(c.nodes, &listNode{index: i, shutdown: func() error { return nil }})
	}
	var seeds []string
	for _, n := range c.nodes[:c.setup.SeedsAmong(nodes)] {
		if err := c.open(ctx, n); err != nil {
			return err
		}
		c.join(ctx, n, seeds)
		seeds = append(seeds, n.list.LocalNode().Address())
	}
	return benchcluster.Together(nodes-len(seeds), func(i int) error {
		n := c.nodes[len(seeds)+i]
		time.Sleep(time.Duration(i+1) * c.setup.Stagger)
		if err := c.open(ctx, n); err != nil {
			return err
		}
		c.join(ctx, n, seeds)
		return nil
	})
}

// join tries the seeds in the background, if there are any. Full tells whether the node has joined.
func (c *lists) join(ctx context.Context, n *listNode, seeds []string) {
	if len(seeds) == 0 {
		return
	}
	c.joins.Go(func() {
		_ = harness.Until(ctx, joinRetry, "joined", func() bool { _, err := n.join(seeds); return err == nil }) // it fails only at the end
	})
}

func (c *lists) open(ctx context.Context, n *listNode) error {
	transport, err := listen(&c.meter)
	if err != nil {
		return fmt.Errorf("open transport of node %d: %w", n.index, err)
	}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.Transport, cfg.Logger, cfg.SecretKey = benchcluster.NodeName(n.index), loopback, transport, discard, c.key
	if err := c.create(ctx, n, cfg); err != nil {
		return errors.Join(fmt.Errorf("create node %d: %w", n.index, err), transport.Shutdown())
	}
	return nil
}

// gone counts members that a node has reported as gone.
func (c *lists) gone(n *listNode, count int) {
	n.live.Add(-int64(count))
	c.deaths.Add(uint64(count))
}

// allList reports whether the first count nodes each list as many.
func (c *lists) allList(count int) bool {
	return !slices.ContainsFunc(c.nodes[:count], func(n *listNode) bool { return n.live.Load() != int64(count) })
}

// Full implements [benchcluster.Cluster]. It reads what the events have counted, and takes no lock.
func (c *lists) Full() bool { return c.allList(len(c.nodes)) }

// Noticed implements [benchcluster.Cluster]. A view that was not full before does not count.
func (c *lists) Noticed() bool { return c.allList(len(c.nodes) - 1) }

// FalseDeaths implements [benchcluster.Cluster].
func (c *lists) FalseDeaths() uint64 { return c.deaths.Load() }

// Kill implements [benchcluster.Cluster].
func (c *lists) Kill() error { return c.nodes[len(c.nodes)-1].shutdown() }

// Traffic implements [benchcluster.Cluster].
func (c *lists) Traffic() benchcluster.Traffic { return c.meter.Read() }

// Publish implements [Broadcaster].
func (c *lists) Publish(_ context.Context, node int, payload []byte) error {
	return c.nodes[node].publish(payload)
}

// Copies implements [Broadcaster].
func (c *lists) Copies() uint64 { return c.copies.Load() }

// Close implements [benchcluster.Cluster]. Nodes stop without a graceful leave.
func (c *lists) Close() error {
	if c.stop != nil {
		c.stop()
	}
	c.joins.Wait() // a join ends within memberlist's TCP timeout of 10 s
	return benchcluster.Together(len(c.nodes), func(i int) error { return c.nodes[i].shutdown() })
}
