package hearsaytest

import (
	"math/rand/v2"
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

// CutOneWay loses all that one node sends to another, until [Cluster.Heal]. Datagrams and the bytes of open connections
// still arrive in the other direction. A new connection needs both directions, so neither node can open one.
// Cuts add to each other and to a partition, and last through restarts.
func (c *Cluster) CutOneWay(from, to int) {
	c.t.Helper()
	c.check(from, to)
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.cuts[[2]netip.AddrPort{addrOf(from), addrOf(to)}] = true
}

// CutLink is [Cluster.CutOneWay] in both directions. The two nodes still reach all others, so they usually go on
// listing each other as alive.
func (c *Cluster) CutLink(a, b int) {
	c.t.Helper()
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// Heal ends the partition and all cuts.
func (c *Cluster) Heal() {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.sides = nil
	clear(c.network.cuts)
}

// SetLatency changes [Options.Latency] for some nodes, or for the whole network if none are given. Between two nodes,
// the higher of their values applies.
func (c *Cluster) SetLatency(latency time.Duration, nodes ...int) {
	c.t.Helper()
	c.check(nodes...)
	c.checkLatency(latency)
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.latency.set(latency, nodes)
}

// SetZoneLatency sets how long data takes between two zones, in each direction. A node is in the zone that
// [Options.Config] gave it at its last start. If the latency of [Cluster.SetLatency] is higher, that one applies.
func (c *Cluster) SetZoneLatency(latency time.Duration, a, b string) {
	c.t.Helper()
	c.checkLatency(latency)
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.network.zoneLatency[[2]string{a, b}] = latency
	c.network.zoneLatency[[2]string{b, a}] = latency
}

func (c *Cluster) checkLatency(latency time.Duration) {
	c.t.Helper()
	if latency < 0 {
		c.t.Fatalf("hearsaytest: latency %v is negative", latency)
	}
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

	mu          sync.Mutex
	random      *rand.Rand
	sides       map[netip.AddrPort]int     // 0 for the nodes that are in no group
	cuts        map[[2]netip.AddrPort]bool // from, to
	ports       map[netip.AddrPort]*port   // of the latest runs
	latency     setting[time.Duration]
	zoneLatency map[[2]string]time.Duration
	loss        setting[float64]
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
	const backlog = 4096 // as on Linux
	n := &network{
		random:      rand.New(rand.NewPCG(seed, 0)),
		cuts:        make(map[[2]netip.AddrPort]bool),
		ports:       make(map[netip.AddrPort]*port),
		zoneLatency: make(map[[2]string]time.Duration),
	}
	n.mem = mem.NewNetwork(mem.Options{Latency: n.delay, Lose: n.loses, Cut: n.isCut, Stall: n.isStalled, Backlog: backlog})
	return n
}

func (n *network) delay(from, to netip.AddrPort) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	latency := n.latency.between(from, to)
	if a, b := n.ports[from], n.ports[to]; a != nil && b != nil {
		latency = max(latency, n.zoneLatency[[2]string{a.zone, b.zone}])
	}
	return latency
}

func (n *network) loses(from, to netip.AddrPort, _ []byte) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.random.Float64() < n.loss.between(from, to)
}

func (n *network) isCut(from, to netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sides[from] != n.sides[to] || n.cuts[[2]netip.AddrPort{from, to}]
}

// isStalled holds up the streams of a frozen node. Its goroutines cannot be stopped, but to its peers, a write that
// is delivered after the freeze looks like one that was made then.
func (n *network) isStalled(from, to netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ports[from].isFrozen() || n.ports[to].isFrozen()
}
