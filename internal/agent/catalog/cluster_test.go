package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// cluster is a set of nodes with their catalogues on an in-memory network. It runs in a
// synctest bubble.
type cluster struct {
	t       *testing.T
	network *mem.Network
	nodes   []*hearsay.Node
	*Catalog
	all []*Catalog
	// near is the number of the last node on the first side of a partition; 0: there is none.
	near    atomic.Int32
	narrow  atomic.Bool // the partition lets small datagrams pass
	streams sync.Map    // all that were dialled, as keys
}

// partition separates the first nodes from the others, and breaks all streams. 0 heals it.
func (c *cluster) partition(near int32) {
	c.near.Store(near)
	for conn := range c.streams.Range {
		conn.(net.Conn).Close()
	}
}

// watched is a transport whose streams a partition can break.
type watched struct {
	*mem.Transport
	streams *sync.Map
}

// Dial implements transport.Transport.
func (w watched) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := w.Transport.Dial(ctx, to)
	if err == nil {
		w.streams.Store(conn, nil)
	}
	return conn, err
}

// apart reports whether the partition lies between two addresses.
func (c *cluster) apart(a, b netip.AddrPort) bool {
	near := byte(c.near.Load())
	return a.Addr().As4()[3] <= near != (b.Addr().As4()[3] <= near)
}

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), hearsay.DefaultPort)
}

// inCluster runs a test with size nodes that know each other. The first one's catalogue is
// embedded.
func inCluster(t *testing.T, size int, test func(t *testing.T, c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		c.network = mem.NewNetwork(mem.Options{
			Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond },
			Lose: func(from, to netip.AddrPort, packet []byte) bool {
				passes := c.narrow.Load() && len(packet) < 700
				return c.apart(from, to) && !passes
			},
			Ignore: c.apart,
		})
		for range size {
			c.start()
		}
		c.Catalog = c.all[0]
		c.await("all nodes", func() bool {
			for _, one := range c.all {
				if nodes, _ := one.Nodes(); len(nodes) != size {
					return false
				}
			}
			return true
		})
		test(t, c)
	})
}

// start adds a node with its catalogue.
func (c *cluster) start() *Catalog {
	c.t.Helper()
	return c.startAs(fmt.Sprintf("node-%d", len(c.nodes)+1))
}

func (c *cluster) startAs(name string) *Catalog {
	c.t.Helper()
	i := len(c.nodes) + 1
	transport, err := c.network.Listen(addrOf(i))
	if err != nil {
		c.t.Fatal(err)
	}
	node, err := hearsay.Start(c.t.Context(), hearsay.Config{
		Name: name, Identity: seal.IdentityFromSeed([32]byte{byte(i), 7}), Ring: seal.DevRing("test"),
		Seeds: []string{addrOf(1).String()}, Logger: slog.New(slog.DiscardHandler), RandomSeed: uint64(i), Epoch: uint64(i),
		Transport: watched{transport, &c.streams},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	one, err := Start(Config{Node: node, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		one.Close()
		if err := node.Close(); err != nil {
			c.t.Error(err)
		}
	})
	c.nodes, c.all = append(c.nodes, node), append(c.all, one)
	return one
}

// await advances time until so returns true, for at most five minutes.
func (c *cluster) await(what string, so func() bool) time.Duration {
	c.t.Helper()
	begun := time.Now()
	for !so() {
		if time.Since(begun) > 5*time.Minute {
			c.t.Fatalf("%s: timed out after five minutes", what)
		}
		synctest.Sleep(time.Millisecond)
	}
	return time.Since(begun)
}

// pass advances time by d.
func (c *cluster) pass(d time.Duration) {
	synctest.Sleep(d)
}

// must fails the test if err is not nil.
func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// status returns the statuses of the instances of a service, by service ID.
func (c *Catalog) status(name string) map[string]Status {
	found := make(map[string]Status)
	for _, i := range c.Service(name).Instances {
		found[i.Service.ID] = i.Status
	}
	return found
}

func webService(id string) Registration {
	return Registration{Service: Service{ID: id, Name: "web", Port: 80, Tags: []string{"a"}}, Checks: []Definition{{TTL: time.Hour}}}
}
