package fleet

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/seal"
)

// network is the two sockets of all stand-ins. They listen at every address of the loopback device.
type network struct {
	port    uint16
	udp     *ipv4.PacketConn
	tcp     net.Listener
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	sent    traffic // guarded by the lock of the fleet
}

// traffic counts the bytes of encrypted datagrams and of frames, as the agent's metrics do, by the kind of message.
type traffic map[string]int

// add counts a payload that takes size bytes with its encryption or header.
func (t traffic) add(payload []byte, size int) {
	t["envelope"] += size - len(payload)
	for len(payload) > 0 {
		kind, _, rest, err := wire.Next(payload)
		check(err)
		t[kind.String()] += len(payload) - len(rest)
		payload = rest
	}
}

// streams is the stream between a host and the agent.
type streams struct {
	proof  *seal.Streams // made when it is first needed
	frames chan []byte   // to be written; nil without a stream
}

// queuedMax is how many frames may wait for the agent. Flow control keeps them far below it.
const queuedMax = 4096

func listen() *network {
	loopback := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { check(syscall.BindToDevice(int(fd), "lo")) })
	}}
	n := &network{sent: make(traffic)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	for {
		n.tcp = must(loopback.Listen(n.ctx, "tcp4", ":0"))
		n.port = addrOf(n.tcp.Addr()).Port()
		udp, err := loopback.ListenPacket(n.ctx, "udp4", ":"+strconv.Itoa(int(n.port)))
		if errors.Is(err, syscall.EADDRINUSE) {
			check(n.tcp.Close())
			continue
		}
		n.udp = ipv4.NewPacketConn(must(udp, err))
		check(n.udp.SetControlMessage(ipv4.FlagDst, true))
		return n
	}
}

func addrOf(a net.Addr) netip.AddrPort { return netip.MustParseAddrPort(a.String()) }

func (n *network) close() {
	n.cancel()
	check(errors.Join(n.udp.Close(), n.tcp.Close()))
	n.running.Wait()
}

func (f *fleet) serve() {
	f.running.Go(f.readDatagrams)
	f.running.Go(f.accept)
	f.running.Go(func() {
		for second := time.Tick(time.Second); ; {
			select {
			case <-second:
				f.locked(f.refute)
				f.locked(f.probe)
			case <-f.ctx.Done():
				return
			}
		}
	})
}

func (f *fleet) readDatagrams() {
	buf := make([]byte, 2*wire.DatagramMax)
	for {
		size, to, from, err := f.udp.ReadFrom(buf)
		if err != nil {
			return // closed
		}
		addr, _ := netip.AddrFromSlice(to.Dst.To4())
		f.locked(func() { f.open(f.byAddr[addr], addrOf(from), buf[:size]) })
	}
}

// open takes a datagram for a host, which is nil if it is dead.
func (f *fleet) open(h *host, from netip.AddrPort, sealed []byte) {
	if h == nil {
		return
	}
	f.meet(h)
	payload, peer, err := h.box.Open(nil, f.now(), from, sealed)
	if err == nil && !peer.ID.IsZero() {
		f.receive(h, core.Peer{ID: peer.ID, Addr: from, Lane: core.Datagram}, payload)
	}
}

// send sends a payload from a host to the agent. It may be lost.
func (f *fleet) send(h *host, lane core.Lane, payload []byte) {
	if lane == core.Datagram {
		sealed := must(h.box.Seal(nil, f.now(), f.agent.ID, payload))
		f.sent.add(payload, len(sealed))
		_, _ = f.udp.WriteTo(sealed, &ipv4.ControlMessage{Src: h.Addr.Addr().AsSlice()}, net.UDPAddrFromAddrPort(f.agent.Addr))
		return
	}
	if h.frames == nil {
		agent := f.agent
		f.connect(h, func(proof *seal.Streams) (*seal.Conn, error) {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: h.Addr.Addr().AsSlice()}}
			raw, err := dialer.DialContext(f.ctx, "tcp4", agent.Addr.String())
			if err != nil {
				return nil, err
			}
			return proof.Client(f.ctx, raw, agent.ID)
		})
	}
	f.sent.add(payload, wire.FrameHeaderSize+len(payload))
	select {
	case h.frames <- append(wire.AppendFrameHeader(nil, len(payload)), payload...):
	default:
	}
}

func (f *fleet) accept() {
	for {
		raw, err := f.tcp.Accept()
		if err != nil {
			return // closed
		}
		h := f.byAddr[addrOf(raw.LocalAddr()).Addr()]
		if h == nil {
			_ = raw.Close() // the host is dead
			continue
		}
		f.locked(func() {
			f.connect(h, func(proof *seal.Streams) (*seal.Conn, error) { return proof.Server(f.ctx, raw) })
		})
	}
}

// connect gives a host a new stream, in the place of one that it has.
func (f *fleet) connect(h *host, open func(*seal.Streams) (*seal.Conn, error)) {
	if h.proof == nil {
		h.proof = must(seal.NewStreams(seal.StreamConfig{Identity: h.identity, Ring: f.ring}))
	}
	h.hangUp()
	frames := make(chan []byte, queuedMax)
	h.frames = frames
	f.running.Go(func() {
		defer f.locked(func() {
			if h.frames == frames {
				h.hangUp()
			}
		})
		conn, err := open(h.proof)
		if err != nil {
			return // the agent has knocked, or is gone
		}
		f.running.Go(func() {
			defer conn.Close()
			for frame := range frames {
				_, _ = conn.Write(frame) // the reader notices a broken stream
			}
		})
		f.readFrames(h, conn)
	})
}

func (s *streams) hangUp() {
	if s.frames != nil {
		close(s.frames)
		s.frames = nil
	}
}

func (f *fleet) readFrames(h *host, conn *seal.Conn) {
	var header [wire.FrameHeaderSize]byte
	for {
		if _, err := io.ReadFull(conn, header[:]); err != nil {
			return
		}
		payload := make([]byte, must(wire.FrameLength(header[:])))
		if _, err := io.ReadFull(conn, payload); err != nil {
			return
		}
		f.locked(func() { f.receive(h, core.Peer{ID: conn.Peer(), Addr: f.agent.Addr, Lane: core.Stream}, payload) })
	}
}
