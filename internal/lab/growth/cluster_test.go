package growth

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// cluster has two nodes that do the work, and a third that may fail. The second has a disk and the watchers.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	network *mem.Network
	timing  hearsay.Timing
	starts  int
	silent  atomic.Value // the address of a host without power

	nodes    [3]*hearsay.Node
	services [2]*discover.Services
	dir      string
	work     atomic.Int64 // how many changes, events and instances the watchers have got
}

// faults are what may happen to the third node before the work begins.
var faults = []struct {
	name    string
	inflict func(*cluster)
}{
	{"alive", func(*cluster) {}},
	{"dead", func(c *cluster) {
		c.silent.Store(c.nodes[2].Self().Addr)
		c.check(c.nodes[2].Close())
		time.Sleep(10 * time.Minute) // until then it may be behind a short partition
	}},
	{"replaced", func(c *cluster) {
		c.silent.Store(c.nodes[2].Self().Addr)
		c.check(c.nodes[2].Close())
		time.Sleep(30 * time.Second)
		c.nodes[2] = c.start("n2", "")
	}},
}

func newCluster(t *testing.T, timing hearsay.Timing) *cluster {
	c := &cluster{t: t, ctx: t.Context(), timing: timing, dir: t.TempDir()}
	isSilent := func(a, b netip.AddrPort) bool { return c.silent.Load() == a || c.silent.Load() == b }
	c.network = mem.NewNetwork(mem.Options{
		Ignore: isSilent,
		Lose:   func(from, to netip.AddrPort, _ []byte) bool { return isSilent(from, to) },
	})
	c.nodes = [3]*hearsay.Node{c.start("n0", ""), c.start("n1", c.dir), c.start("n2", "")}
	for i := range c.services {
		var err error
		c.services[i], err = discover.New(c.nodes[i])
		c.check(err)
	}
	c.watch(c.nodes[1])
	synctest.Sleep(10 * time.Second)
	return c
}

func (c *cluster) close() {
	for _, s := range c.services {
		s.Close()
	}
	for _, n := range c.nodes {
		c.check(n.Close())
	}
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// start starts a node at a new address, and waits until it is ready.
func (c *cluster) start(name, dir string) *hearsay.Node {
	c.starts++
	addr := netip.AddrFrom4([4]byte{10, 0, byte(c.starts >> 8), byte(c.starts)})
	transport, err := c.network.Listen(netip.AddrPortFrom(addr, hearsay.DefaultPort))
	c.check(err)
	n, err := hearsay.Start(c.ctx, hearsay.Config{
		Name: name, DataDir: dir, Timing: c.timing, Seeds: []string{fmt.Sprint("10.0.0.1:", hearsay.DefaultPort)},
		Ring: seal.DevRing("growth"), Logger: slog.New(slog.DiscardHandler), Transport: transport,
	})
	c.check(err)
	c.check(n.WaitReady(c.ctx))
	return n
}

// watch follows all that the workloads change, and a prefix that they leave alone.
func (c *cluster) watch(n *hearsay.Node) {
	for _, namespace := range []string{"app", "unused"} {
		n.Facts(namespace).Handle(c.ctx, "", func(context.Context, hearsay.Change) { c.work.Add(1) })
	}
	n.HandleEvents(c.ctx, func(context.Context, hearsay.Event) { c.work.Add(1) })
	go func() {
		for instances := range c.services[1].Watch(c.ctx, "web") {
			c.work.Add(int64(len(instances)))
		}
	}()
}

// disk returns the size of the data directory.
func (c *cluster) disk() (size int64) {
	c.check(filepath.WalkDir(c.dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	}))
	return size
}

// export returns the size of the KV store as it is saved.
func (c *cluster) export() (size int64) {
	for record := range c.nodes[1].ExportFacts() {
		size += int64(len(record))
	}
	return size
}
