package benchcluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

const (
	// Library is the name of our own library in results.
	Library = "hearsay"

	// anyPort is where every node listens: loopback, a port of the system's
	// choice.
	anyPort = "127.0.0.1:0"

	factsPrefix = "bench"
	factSize    = 100 // bytes of a value
)

// NodeName returns the name of the node with the given index. It is the same in all
// libraries, so that names cost all of them the same bytes.
func NodeName(index int) string { return fmt.Sprintf("node-%04d", index) }

// Nodes is a [Cluster] of hearsay nodes with LAN defaults. Only names, addresses, the
// log (discarded) and the [Setup] are set, and a meter counts what leaves.
type Nodes struct {
	setup   Setup
	sent    Meter
	nodes   []*hearsay.Node // the seeds come first; fixed once Start returns
	behind  int             // index of the node that the method all asks first
	dir     string          // has the data directories; empty if there are none
	unready atomic.Int64    // calls of WaitReady that have not succeeded

	indexed sync.Once // each node has built its index by ID
}

// NewNodes returns a cluster not yet started.
func NewNodes(s Setup) *Nodes { return &Nodes{setup: s} }

// Start implements [Cluster]. The seeds are started first because their addresses are
// not known earlier; all others start and join at once, unless they are staggered.
func (c *Nodes) Start(ctx context.Context, nodes int) error {
	if c.setup.ShareSignatures {
		sigcache.Share()
	} else {
		sigcache.Separate()
	}
	base := hearsay.LAN()
	base.Logger = slog.New(slog.DiscardHandler)
	if base.Insecure = !c.setup.Sealed; c.setup.Sealed {
		ring, err := seal.NewRing(rand.Reader)
		if err != nil {
			return fmt.Errorf("make ring: %w", err)
		}
		base.Ring = ring
	}
	if c.setup.Metadata > 0 {
		base.Meta = map[string][]byte{"metadata": make([]byte, c.setup.Metadata)}
	}
	c.nodes = make([]*hearsay.Node, nodes)
	if err := c.makeDir(); err != nil {
		return err
	}
	seeds, err := c.startSeeds(ctx, base)
	if err != nil {
		return err
	}
	if err := c.writeFacts(ctx); err != nil {
		return err
	}
	base.Seeds = seeds
	return Together(nodes-len(seeds), func(i int) error {
		time.Sleep(time.Duration(i+1) * c.setup.Stagger)
		index := len(seeds) + i
		sockets, err := udp.Listen(ctx, anyPort)
		if err != nil {
			return fmt.Errorf("open transport of node %d: %w", index, err)
		}
		return c.create(ctx, base, index, sockets)
	})
}

// makeDir prepares for the data directories, if the nodes have them.
func (c *Nodes) makeDir() (err error) {
	if !c.setup.Disk {
		return nil
	}
	if err := raiseFiles(len(c.nodes), filesBase+(filesPerNode+filesPerDisk)*len(c.nodes)); err != nil {
		return err
	}
	c.dir, err = os.MkdirTemp("", "hearsay-bench-")
	return err
}

// startSeeds returns the addresses of the seeds. If there are several, each has the same list as all other nodes.
func (c *Nodes) startSeeds(ctx context.Context, cfg hearsay.Config) (addrs []string, err error) {
	var opened []*udp.Transport
	for index := range c.setup.SeedsAmong(len(c.nodes)) {
		sockets, err := udp.Listen(ctx, anyPort)
		if err != nil {
			closed := Together(len(opened), func(i int) error { return opened[i].Close() })
			return nil, errors.Join(fmt.Errorf("open transport of node %d: %w", index, err), closed)
		}
		opened = append(opened, sockets)
		addrs = append(addrs, sockets.Addr().String())
	}
	if len(addrs) > 1 {
		cfg.Seeds = addrs
	}
	return addrs, Together(len(opened), func(i int) error { return c.create(ctx, cfg, i, opened[i]) })
}

// writeFacts writes the facts at the first seed, as fast as that takes them.
func (c *Nodes) writeFacts(ctx context.Context) (err error) {
	value := strings.Repeat("x", factSize)
	for i := 0; i < c.setup.Facts && err == nil; i++ {
		await(ctx, func() bool {
			_, err = c.nodes[0].Facts(factsPrefix).On(hearsay.Terms{NoSync: true}).Put(ctx, strconv.Itoa(i), value)
			return !errors.Is(err, hearsay.ErrFactsBusy)
		}, time.Millisecond)
	}
	return err
}

// create starts the node with the given index.
func (c *Nodes) create(ctx context.Context, cfg hearsay.Config, index int, sockets *udp.Transport) error {
	cfg.Name = NodeName(index)
	if c.setup.Disk {
		cfg.DataDir = filepath.Join(c.dir, cfg.Name)
	}
	cfg.Transport = &metered{Transport: sockets, sent: &c.sent} // the node closes it
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("create node %d: %w", index, err)
	}
	c.nodes[index] = node
	if c.setup.WaitReady {
		c.unready.Add(1)
		go func() { // it ends at the latest when the node is closed
			if node.WaitReady(ctx) == nil {
				c.unready.Add(-1)
			}
		}()
	}
	if c.setup.Metadata > 0 {
		// NB: not the context of Start; the subscription ends when the node is closed.
		node.HandleEvents(context.Background(), func(context.Context, hearsay.Event) {})
	}
	return nil
}

// All returns the nodes, after Start.
func (c *Nodes) All() []*hearsay.Node { return c.nodes }

// all reports whether something holds for the first count nodes. It begins with the node that
// it did not hold for the last time, so that it costs little until it holds for nearly all.
func (c *Nodes) all(count int, holds func(*hearsay.Node) bool) bool {
	for range count {
		if c.behind %= count; !holds(c.nodes[c.behind]) {
			return false
		}
		c.behind++
	}
	return true
}

// Full implements [Cluster]. It also requires the facts and the readiness that the [Setup] asks for.
func (c *Nodes) Full() bool {
	hasAll := func(n *hearsay.Node) bool { return full(n.Members(), len(c.nodes)) && c.hasFacts(n) }
	return c.unready.Load() == 0 && c.all(len(c.nodes), hasAll)
}

func (c *Nodes) hasFacts(n *hearsay.Node) bool {
	for i := c.setup.Facts - 1; i >= 0; i-- { // the last one is missing for longest
		if _, found := n.Facts(factsPrefix).Get(strconv.Itoa(i)); !found {
			return false
		}
	}
	return true
}

func full(view []hearsay.Member, nodes int) bool {
	live := 0
	for i := range view {
		if view[i].Live() {
			live++
		}
	}
	return live == nodes
}

// FalseDeaths implements [Cluster].
func (c *Nodes) FalseDeaths() uint64 {
	var deaths uint64
	for _, n := range c.nodes {
		deaths += n.Stats().Deaths
	}
	return deaths
}

// Kill implements [Cluster].
func (c *Nodes) Kill() error { return c.nodes[len(c.nodes)-1].Close() }

// Noticed implements [Cluster].
func (c *Nodes) Noticed() bool {
	others := len(c.nodes) - 1
	id := c.nodes[others].Self().ID
	c.indexed.Do(func() {
		for _, n := range c.nodes {
			n.LookupID(id)
		}
	})
	return c.all(others, func(n *hearsay.Node) bool {
		m, known := n.LookupID(id)
		return !known || !m.Live()
	})
}

// Traffic implements [Cluster].
func (c *Nodes) Traffic() Traffic { return c.sent.Read() }

// Close implements [Cluster]. Nodes stop without a goodbye, which takes time
// and is not what is measured.
func (c *Nodes) Close() error {
	err := Together(len(c.nodes), func(i int) error {
		if c.nodes[i] == nil {
			return nil
		}
		return c.nodes[i].Close()
	})
	return errors.Join(err, os.RemoveAll(c.dir))
}

// metered is the node's usual transport with a meter on what leaves it. It adds
// no goroutine and no allocation to a packet.
type metered struct {
	*udp.Transport
	sent *Meter
}

// Send implements [transport.Transport]. A packet that the kernel refuses is
// not counted.
func (t *metered) Send(to netip.AddrPort, packet []byte) error {
	err := t.Transport.Send(to, packet)
	if err == nil {
		t.sent.Packet(len(packet))
	}
	return err
}

// Dial implements [transport.Transport].
func (t *metered) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := t.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return t.sent.Conn(conn), nil
}
