package play

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/netpath"
	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

const (
	headerBytes  = 66   // of Ethernet, IP and TCP; also charged for datagrams
	segmentBytes = 1448 // the payload of a full TCP segment
	socketQueue  = 1024 // datagrams that may wait for the CPU
	// headroom is how much wider a link or a quota is before the network changes.
	headroom = 10
)

// network decides when packets arrive, and counts them. Package mem carries them.
type network struct {
	cell  cell.Cell
	seed  uint64
	began time.Time
	mem   *mem.Network

	mu       sync.Mutex
	random   *rand.Rand
	changed  bool
	split    bool // between the lower and the upper half of the hosts
	hosts    []host
	linkFree time.Time // when the shared link will have sent its queue
	traffic  traffic
}

type host struct {
	silent  bool
	cpuFree time.Time       // when it will have handled its packets
	arrives []time.Duration // by receiver: when its latest packet arrives, since network.began
}

type traffic struct{ datagrams, bytes, farBytes, handshakes int }

func newNetwork(c cell.Cell, seed uint64) *network {
	n := &network{cell: c, seed: seed, began: time.Now(), random: rand.New(rand.NewPCG(seed, 0)), hosts: make([]host, c.Nodes)}
	for i := range n.hosts {
		n.hosts[i].arrives = make([]time.Duration, c.Nodes)
	}
	n.mem = mem.NewNetwork(mem.Options{Latency: n.latency, Lose: n.lose, Ignore: n.cut})
	return n
}

// address returns a loopback address, because new nodes with other seeds wait 15 s for a running cluster. That fixed wait
// would hide what a start costs.
func address(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, byte(i >> 8), byte(i), 2}), 7946)
}

func index(addr netip.AddrPort) int {
	ip := addr.Addr().As4()
	return int(ip[1])<<8 | int(ip[2])
}

// path returns the present path between two hosts, with the mean of its jitter and its share of random loss.
func (n *network) path(from, to int) (p netpath.Path, jitter time.Duration, loss float64) {
	const ms = time.Millisecond
	switch kind, d := n.cell.Network, n.cell.Delay; {
	case kind == "regions" && from%3 != to%3:
		return netpath.Path{Delay: [...]time.Duration{1: d / 10, 2: d * 4 / 15, 3: d / 2}[from%3+to%3]}, ms, 0.0005
	case kind == "reroute" && n.changed:
		return netpath.Path{Delay: d / 2}, 8 * ms, 0.01
	case kind == "reroute":
		return netpath.Path{Delay: 15 * ms}, ms, 0
	case kind == "queue" && n.changed:
		return netpath.Path{Queue: d / 2}, 2 * ms, 0.01
	case kind == "spikes":
		return netpath.Path{Delay: 35 * ms, Spike: d}, 15 * ms, 0.005
	case kind == "bursts":
		return netpath.Path{Delay: 10 * ms, Burst: d}, ms, 0
	}
	return netpath.Path{Delay: ms / 5}, ms / 4, 0
}

// travel sends a packet, and returns how long it takes. Packets between two hosts keep their order.
func (n *network) travel(from, to, size int) (delay time.Duration, lost bool) {
	if from%3 != to%3 {
		n.traffic.farBytes += size + headerBytes
	}
	now := time.Since(n.began)
	path, jitter, loss := n.path(from, to)
	delay, lost = path.At(n.seed, from, now)
	delay += time.Duration(n.random.ExpFloat64() * float64(jitter))
	if n.cell.Network == "link" {
		// The link has room for the probes, and for 70 % of the payloads of a busy cluster.
		bandwidth := 1000*float64(n.cell.Nodes) + 0.7*busyDeliveries(n.cell)*float64(n.cell.Payload)
		delay += n.occupy(&n.linkFree, float64(size+headerBytes)/bandwidth)
	}
	arrives := &n.hosts[from].arrives[to]
	*arrives = max(*arrives, now+delay)
	return *arrives - now, lost || n.random.Float64() < loss
}

// occupy queues work for a link or a CPU, and returns how long it takes until that is done.
func (n *network) occupy(free *time.Time, seconds float64) time.Duration {
	if !n.changed {
		seconds /= headroom
	}
	wait := max(time.Until(*free), 0) + time.Duration(seconds*float64(time.Second))
	*free = time.Now().Add(wait)
	return wait
}

// compute charges the CPU of a host for packets, and returns how long it is busy.
func (n *network) compute(addr netip.AddrPort, packets float64) time.Duration {
	if n.cell.Network != "cpu" {
		return 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	// A delivery and its ack are both sent and received. The quota has room for the probes, and for three of these four.
	quota := 30 + 3*busyDeliveries(n.cell)/float64(n.cell.Nodes)
	return n.occupy(&n.hosts[index(addr)].cpuFree, packets/quota)
}

func (n *network) linkFull() bool { return time.Until(n.linkFree) > n.cell.Delay }

// lose sends a datagram. Package mem then asks latency when it arrives.
func (n *network) lose(from, to netip.AddrPort, packet []byte) bool {
	if n.cut(from, to) {
		return true
	}
	n.compute(from, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traffic.datagrams++
	n.traffic.bytes += len(packet) + headerBytes
	if n.cell.Network == "noudp" || n.linkFull() {
		return true
	}
	_, lost := n.travel(index(from), index(to), len(packet))
	return lost
}

// latency returns how long the latest packet between two hosts is still under way.
func (n *network) latency(from, to netip.AddrPort) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[index(from)].arrives[index(to)] - time.Since(n.began)
}

// segment sends a segment of a stream, and returns how long it takes. It waits while the link is full. A lost
// segment is sent again after Linux's shortest timeout.
func (n *network) segment(from, to netip.AddrPort, size int) time.Duration {
	const timeout = 200 * time.Millisecond
	n.compute(from, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.linkFull() {
		n.mu.Unlock()
		time.Sleep(timeout)
		n.mu.Lock()
	}
	n.traffic.bytes += size + headerBytes
	delay, lost := n.travel(index(from), index(to), size)
	if lost {
		return 3*delay + timeout
	}
	return delay
}

// dial sends the two packets that open a connection.
func (n *network) dial(from, to netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traffic.handshakes++
	n.traffic.bytes += 2 * headerBytes
	n.travel(index(from), index(to), 0)
	n.travel(index(to), index(from), 0)
}

func (n *network) cut(from, to netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[index(from)].silent || n.hosts[index(to)].silent || n.across(from, to)
}

func (n *network) across(from, to netip.AddrPort) bool {
	half := len(n.hosts) / 2
	return n.split && (index(from) < half) != (index(to) < half)
}

// partitioned reports whether two hosts are cut off from each other for a time.
func (n *network) partitioned(from, to netip.AddrPort) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.across(from, to)
}

func (n *network) partition(split bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.split = split
}

// change begins the longer route, the foreign traffic, or the limit of the link or the CPU.
func (n *network) change() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed = true
}

func (n *network) silence(i int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[i].silent = true
}

// takeTraffic returns what was sent since the last call.
func (n *network) takeTraffic() traffic {
	n.mu.Lock()
	defer n.mu.Unlock()
	t := n.traffic
	n.traffic = traffic{}
	return t
}
