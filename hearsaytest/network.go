package hearsaytest

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/bubble"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// Partition divides the network, in place of any earlier partition. Nodes reach only the nodes of their own group, and
// those that are in no group form one more. Between groups, datagrams are lost and connections hang without an error.
// A node stays in its group when it restarts.
func (c *Cluster) Partition(groups ...[]int) {
	c.t.Helper()
	sides := make(map[netip.AddrPort]int)
	for side, group := range groups {
		c.check(group...)
		for _, i := range group {
			if sides[addrOf(i)] != 0 {
				c.t.Fatalf("hearsaytest: partition: node %d is listed twice", i)
			}
			sides[addrOf(i)] = 1 + side
		}
	}
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.sides = sides
}

// Heal ends the partition.
func (c *Cluster) Heal() { c.Partition() }

// SetLatency changes [Options.Latency] for some nodes, or for the whole network if none are given. Between two nodes,
// the higher of their values applies.
func (c *Cluster) SetLatency(latency time.Duration, nodes ...int) {
	c.t.Helper()
	c.check(nodes...)
	if latency < 0 {
		c.t.Fatalf("hearsaytest: latency %v is negative", latency)
	}
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.latency.set(latency, nodes)
}

// SetLoss changes [Options.Loss] in the way of [Cluster.SetLatency].
func (c *Cluster) SetLoss(share float64, nodes ...int) {
	c.t.Helper()
	c.check(nodes...)
	if isShare := share >= 0 && share <= 1; !isShare {
		c.t.Fatalf("hearsaytest: loss %v, want 0 to 1", share)
	}
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.loss.set(share, nodes)
}

// network has the faults of a network in memory.
type network struct {
	mem *mem.Network

	mu      sync.Mutex
	random  *rand.Rand
	sides   map[netip.AddrPort]int // 0 for the nodes that are in no group
	latency setting[time.Duration]
	loss    setting[float64]
}

// setting is a value for all nodes, with exceptions.
type setting[T time.Duration | float64] struct {
	usual  T
	except map[netip.AddrPort]T
}

func (s *setting[T]) set(value T, nodes []int) {
	if len(nodes) == 0 {
		*s = setting[T]{value, make(map[netip.AddrPort]T)}
	}
	for _, i := range nodes {
		s.except[addrOf(i)] = value
	}
}

func (s *setting[T]) at(addr netip.AddrPort) T {
	if value, found := s.except[addr]; found {
		return value
	}
	return s.usual
}

func (s *setting[T]) between(a, b netip.AddrPort) T { return max(s.at(a), s.at(b)) }

func addrOf(i int) netip.AddrPort { return bubble.Addr(1 + i) }

func newNetwork(seed uint64) *network {
	n := &network{random: rand.New(rand.NewPCG(seed, 0))}
	n.mem = mem.NewNetwork(mem.Options{Latency: n.delay, Lose: n.loses, Cut: n.isCut})
	return n
}

func (n *network) delay(from, to netip.AddrPort) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.latency.between(from, to)
}

func (n *network) loses(from, to netip.AddrPort, _ []byte) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.random.Float64() < n.loss.between(from, to)
}

func (n *network) isCut(from, to netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sides[from] != n.sides[to]
}

func (n *network) listen(i int) (*port, error) {
	t, err := n.mem.Listen(addrOf(i))
	if err != nil {
		return nil, err
	}
	p := &port{Transport: t}
	p.alive, p.kill = context.WithCancel(context.Background())
	return p, nil
}

// port is the transport of one run of a node. After kill it sends nothing, although a node that closes tries to.
type port struct {
	*mem.Transport
	alive context.Context
	kill  context.CancelFunc
}

// Send sends a datagram, unless the port is dead.
func (p *port) Send(to netip.AddrPort, packet []byte) error {
	select {
	case <-p.alive.Done():
		return nil
	default:
		return p.Transport.Send(to, packet)
	}
}

// Dial opens a stream that ends with the port.
func (p *port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return p.adopt(p.Transport.Dial(ctx, to))
}

// Accept waits for a stream that ends with the port.
func (p *port) Accept() (net.Conn, error) { return p.adopt(p.Transport.Accept()) }

func (p *port) adopt(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &conn{c, p.alive, context.AfterFunc(p.alive, func() { _ = c.Close() })}, nil
}

// conn is a stream that is closed when its port is killed.
type conn struct {
	net.Conn
	alive  context.Context
	forget func() bool
}

// Write implements [net.Conn].
func (c *conn) Write(b []byte) (int, error) {
	if c.alive.Err() != nil { // it is closed a moment later
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// Close implements [net.Conn].
func (c *conn) Close() error {
	c.forget()
	return c.Conn.Close()
}
