package drawn

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// network has one delay for each direction between two hosts. Unlike the network of package mem in
// the releases, it also delays the bytes on streams, so that a sync takes time.
type network struct {
	*mem.Network
	delays [][]time.Duration
	up     []atomic.Bool
}

func addrOf(node int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(node + 1)}), 7946)
}

func nodeAt(addr netip.AddrPort) int { return int(addr.Addr().As4()[3]) - 1 }

// newNetwork returns the network of a run. Runs differ a hundredfold in their delays, so that a read
// which merely comes at a lucky time is not right in all of them.
func newNetwork(p *program, run int) *network {
	random := rand.New(rand.NewPCG(uint64(run), 1))
	most := []time.Duration{40 * time.Millisecond, 400 * time.Microsecond, 4 * time.Millisecond}[run%3]
	n := &network{delays: make([][]time.Duration, len(p.Nodes)), up: make([]atomic.Bool, len(p.Nodes))}
	for from := range n.delays {
		for range p.Nodes {
			n.delays[from] = append(n.delays[from], most-time.Duration(random.Int64N(int64(most*9/10))))
		}
	}
	isSilent := func(_, to netip.AddrPort) bool { return p.Silent && !n.up[nodeAt(to)].Load() }
	n.Network = mem.NewNetwork(mem.Options{Latency: n.delay, Ignore: isSilent})
	return n
}

func (n *network) delay(from, to netip.AddrPort) time.Duration {
	return n.delays[nodeAt(from)][nodeAt(to)]
}

// host is the transport of a node.
type host struct {
	*mem.Transport
	network *network
}

func (h host) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	far, err := h.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	near, middle := net.Pipe()
	relay(middle, far, h.network.delay(h.Addr(), to))
	relay(far, middle, h.network.delay(to, h.Addr()))
	return relayed{near, far}, nil
}

// relayed is a pipe with the addresses of the stream to which it leads.
type relayed struct {
	net.Conn
	far net.Conn
}

func (r relayed) LocalAddr() net.Addr  { return r.far.LocalAddr() }
func (r relayed) RemoteAddr() net.Addr { return r.far.RemoteAddr() }

// relay passes on the bytes of a stream, and its end, after a delay.
func relay(from, to net.Conn, delay time.Duration) {
	type segment struct {
		bytes []byte
		due   time.Time
	}
	inFlight := make(chan segment, 64)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 4096)
		for {
			n, err := from.Read(buffer)
			inFlight <- segment{slices.Clone(buffer[:n]), time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	go func() {
		defer to.Close()
		for s := range inFlight {
			<-time.After(time.Until(s.due))
			if len(s.bytes) > 0 {
				_, _ = to.Write(s.bytes) // the other direction tells the sender of the end
			}
		}
	}()
}
