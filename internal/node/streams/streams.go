// Package streams carries frames between a node and its peers, over connections on which both sides
// have proven their identity.
package streams

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
	"github.com/hearsay-gossip/hearsay/internal/node/connections"
	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/internal/transport/mss"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

// Limits of a pool.
const (
	// InboundMax is how many streams of other nodes are served at once. If more nodes
	// join, the others wait in the backlog of the system.
	InboundMax = 1024
	// dialledMax is how many streams this node opens to others, including those that are being
	// opened. It talks to a few random members a second, and keeps each stream for idleDialled.
	dialledMax = 128
	// peerMax is how many streams there may be with one peer: one in each direction, and as many
	// from before its restart.
	peerMax = 4
	// controlQueueMax bounds the bytes of control frames that wait for one peer. It is enough for
	// 16,384 members with 3.5 KiB of metadata each, all of which a joining node needs.
	controlQueueMax = 64 << 20
	// allQueuesMax bounds the bytes that wait for all peers together.
	allQueuesMax = 256 << 20

	// dialTimeout bounds dial and handshake.
	dialTimeout = seal.HandshakeTimeout
	// idleDialled is the idle timeout of a stream that this node has dialled. An exchange takes
	// only a few round trips. With a longer timeout, a node of a large cluster would keep a stream
	// open to every member.
	idleDialled = 3 * time.Second
	// idleAccepted is the same for the side that has accepted. It is longer, so that this side
	// does not close a stream which the other is about to use.
	idleAccepted = 2 * idleDialled
	// idleJoin is how long a contact may take to answer a join. The core gives up after the same
	// time.
	idleJoin = 10 * time.Second
	// chunkSize is how many bytes are read or written at once.
	chunkSize = 12 << 10
	// evictIdle is how long a stream must have been idle before it may be closed to make room
	// for another.
	evictIdle = 250 * time.Millisecond
	// admitRetry is how often a pool with too many streams looks for room.
	admitRetry = 20 * time.Millisecond
)

// Frame is one payload that a peer has sent.
type Frame struct {
	Peer    member.NodeID
	Addr    netip.AddrPort // of the other end; a temporary port if the peer has dialled
	Payload []byte
}

// frameBuffer holds any payload that nodes usually send. Buffers are used again, since the payloads of a
// join would otherwise be most of its garbage.
type frameBuffer [2 * wire.FrameTarget]byte

var frameBuffers = sync.Pool{New: func() any { return new(frameBuffer) }}

// Release says that nothing reads the payload any more.
func (f *Frame) Release() {
	clear(f.Payload) // a reader that has kept a part then fails every test, and not only after large frames
	if cap(f.Payload) == len(frameBuffer{}) {
		frameBuffers.Put((*frameBuffer)(f.Payload[:cap(f.Payload)]))
	}
	f.Payload = nil
}

// Config connects a pool to its node.
type Config struct {
	ID        member.NodeID
	Transport transport.Transport
	Proof     *seal.Streams
	Drops     *drops.Counter
	Log       *slog.Logger

	Frames chan<- Frame // takes what peers send
	// Unreachable is called for each stream that could not be opened, and for each that ended
	// before a contact of unknown ID had answered.
	Unreachable func(netip.AddrPort, error)
	// Progress is called about once a second while a frame to or from a peer advances slowly.
	Progress func(member.NodeID, netip.AddrPort)
	// Refuse is that of Proof; see [Pool.CloseRefused]. It may be nil.
	Refuse func(member.NodeID, seal.KeyID) bool
	// Connection takes over an accepted stream that is for the program. It must not wait.
	Connection func(*seal.Conn, *connections.Socket)

	Context context.Context // ends when the node stops
	Running *sync.WaitGroup // of the goroutines of the node
}

// Stats holds the counters of a pool.
type Stats struct {
	FramesSent, FramesReceived uint64
	BytesSent, BytesReceived   uint64
	Opened                     uint64
	Open                       uint64 // gauge
}

// Errors of streams to an address.
var (
	// ErrSelf: the address is that of this node.
	ErrSelf = errors.New("address of this very node")
	// ErrNoAnswer: the other end accepted a stream and ended it without an answer.
	ErrNoAnswer = errors.New("no answer in time")
)

// Pool holds the streams to all peers. A stream is opened when there is something to send, is
// used in both directions, and is closed when idle, unless it is kept; see keep.go. The methods of a pool are safe for
// concurrent use.
type Pool struct {
	cfg Config

	framesSent, framesReceived atomic.Uint64
	bytesSent, bytesReceived   atomic.Uint64

	stopBy atomic.Pointer[time.Time] // see StopBy

	mu        sync.Mutex // never held while waiting for anything
	closed    bool
	links     []*link
	dialled   map[destination]*link
	peers     map[member.NodeID][]*link // open ones, the oldest first
	queued    int                       // bytes in all queues
	inbound   int                       // accepted streams, including those still in the handshake
	opened    uint64
	open      uint64 // links whose handshake is done
	lingering int    // closed links whose socket is still open; see linger.go

	began    time.Time // the zero of the times in history
	history  reuse.History
	reserved int // links whose keepFor is set

	keys    []seal.KeyID // of the ring, the primary one first; nil until the ring changes
	addrOf  func(member.NodeID) (netip.AddrPort, bool)
	proving map[member.NodeID]bool // peers to which a link is being opened, for the proof of a key
}

// destination is the node and the address for which a link was dialled. A zero ID stands for
// whichever node answers at the address.
type destination struct {
	to    member.NodeID
	addr  netip.AddrPort
	fresh bool // see Options
	small bool
	aside *link // makes it unique once another link has taken its place; see setAside
}

// Options say which stream a frame needs.
type Options struct {
	Fresh bool // none that was opened without this option, or by the peer
	Small bool // if one has to be opened, it has small TCP segments
}

// New returns a pool without streams.
func New(cfg Config) *Pool {
	s := &Pool{cfg: cfg, began: time.Now(), proving: make(map[member.NodeID]bool)}
	s.clear()
	return s
}

// clear gives a pool without links empty maps. Most nodes need no stream for hours, and maps never
// become smaller.
func (s *Pool) clear() {
	s.links, s.dialled, s.peers = nil, make(map[destination]*link), make(map[member.NodeID][]*link)
}

// Send queues a payload for a peer as one frame. The payload is copied; the tail, which continues
// it and may be nil, is not and must never change. The zero ID stands for any node that answers at
// the address. A payload that cannot be sent is counted as dropped.
func (s *Pool) Send(peer member.NodeID, addr netip.AddrPort, payload, tail []byte) {
	s.SendWith(peer, addr, payload, tail, Options{})
}

// SendWith is Send with options.
func (s *Pool) SendWith(peer member.NodeID, addr netip.AddrPort, payload, tail []byte, options Options) {
	to := destination{to: peer, addr: addr, fresh: options.Fresh, small: options.Small}
	f := newFrame(payload, tail)
	c := classOf(payload)
	if len(tail) > 0 {
		c = bulk
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.slowLink(to, payload)
	if l == nil {
		l = s.linkTo(to)
	}
	switch {
	case l == nil:
		s.cfg.Drops.Add(drops.StreamLimit)
	case !l.queue.room(c, f.size()) || s.queued+f.size() > allQueuesMax:
		s.cfg.Drops.Add(drops.StreamQueue)
	default:
		if reuse.IsData(payload) {
			l.noteData(to.to)
		}
		l.enqueue(c, f)
	}
}

// linkTo returns the link to a destination, and begins to dial if there is none. It returns nil
// if there are too many links.
func (s *Pool) linkTo(to destination) *link {
	for _, l := range slices.Backward(s.peers[to.to]) {
		if to.fresh || l.awaitsClose() {
			continue
		}
		if l.state == resting {
			l.becomeWaking(to)
		}
		return l
	}
	small := to
	small.small = true // it passes wherever full segments do
	for _, key := range []destination{to, small} {
		switch l := s.dialled[key]; {
		case l == nil:
		case l.awaitsClose():
			l.setAside()
		default:
			return l
		}
	}
	if s.closed || len(s.dialled) >= dialledMax && !s.evict(true) {
		return nil
	}
	l := &link{pool: s, to: to, dialled: true, addr: to.addr, idleAfter: idleDialled}
	if to.to.IsZero() {
		l.idleAfter = idleJoin
	}
	s.dialled[to] = l
	s.links = append(s.links, l)
	s.cfg.Running.Go(func() { s.dial(l) })
	return l
}

// dial opens a link and reads from it until it ends.
func (s *Pool) dial(l *link) {
	if err := s.connect(l); err != nil {
		s.cfg.Drops.Refused(l.addr, err)
		if errno.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
			s.cfg.Drops.Add(drops.Files)
		}
		s.logFailure(l.addr, err)
		lost := l.close()
		s.cfg.Drops.AddSome(drops.StreamDial, lost)
		s.cfg.Unreachable(l.addr, err)
		return
	}
	defer l.linger()
	err := l.read()
	s.cfg.Drops.AddSome(drops.StreamLost, l.close())
	if l.to.to.IsZero() && l.to.aside == nil {
		s.cfg.Unreachable(l.addr, fmt.Errorf("%w: %w", ErrNoAnswer, err))
	}
}

func (s *Pool) logFailure(addr netip.AddrPort, err error) {
	s.cfg.Log.Debug("stream failed", "addr", addr, "err", err)
}

func (s *Pool) connect(l *link) error {
	ctx, cancel := context.WithTimeout(s.cfg.Context, dialTimeout)
	defer cancel()
	if l.to.small {
		ctx = mss.WithSmall(ctx)
	}
	began := time.Now()
	raw, err := s.cfg.Transport.Dial(ctx, l.addr)
	if err != nil {
		if broken := (*net.OpError)(nil); errors.As(err, &broken) && broken.Err != nil {
			err = broken.Err // the rest only repeats the address
		}
		return fmt.Errorf("dial %s: %w", l.addr, err)
	}
	conn, err := s.cfg.Proof.Client(ctx, &watchedConn{Conn: raw, link: l}, l.to.to)
	if err != nil {
		return fmt.Errorf("%s: %w", l.addr, err)
	}
	if conn.Peer() == s.cfg.ID {
		_ = raw.Close() // this node has dialled itself
		return fmt.Errorf("%s: %w", l.addr, ErrSelf)
	}
	if !l.open(conn, raw, began) {
		_ = raw.Close() // the pool is closing
		return net.ErrClosed
	}
	return nil
}

// Accept serves the streams that peers open, until the transport is closed or the node stops.
func (s *Pool) Accept() error {
	for {
		raw, err := s.cfg.Transport.Accept()
		if err != nil {
			return fmt.Errorf("accept streams: %w", err)
		}
		if !s.admit() {
			_ = raw.Close() // the node is stopping
			return nil
		}
		s.cfg.Running.Go(func() { s.serve(raw) })
	}
}

// admit waits until one more accepted stream may be served. It returns false if the node is
// stopping.
func (s *Pool) admit() bool {
	for {
		s.mu.Lock()
		room := s.inbound < InboundMax || s.evict(false)
		if room {
			s.inbound++
		}
		s.mu.Unlock()
		if room {
			return true
		}
		if !sleep.For(s.cfg.Context, admitRetry) {
			return false
		}
	}
}

// serve authenticates the peer of an accepted stream, and reads from the stream until it ends.
func (s *Pool) serve(raw net.Conn) {
	defer func() {
		s.mu.Lock()
		s.inbound--
		s.mu.Unlock()
	}()
	from := addrPort(raw.RemoteAddr())
	l := &link{pool: s, addr: from, idleAfter: idleAccepted}
	socket := connections.NewSocket(raw)
	watched, began := &watchedConn{Conn: socket, link: l}, time.Now()
	conn, err := s.cfg.Proof.Server(s.cfg.Context, watched)
	if errors.Is(err, seal.StreamClosed) && !watched.any {
		return // a member has knocked, or a load balancer has checked the port
	}
	if errors.Is(err, seal.ErrDelivery) {
		return // the stream only delivered a ring key, which was passed to the key handler
	}
	if err != nil {
		s.cfg.Drops.Refused(from, err)
		s.logFailure(from, err)
		return
	}
	if conn.ForProgram() {
		s.cfg.Connection(conn, socket)
		return
	}
	if conn.Peer() == s.cfg.ID || !l.open(conn, raw, began) {
		_ = raw.Close() // this node has dialled itself, or the pool is closing
		return
	}
	defer l.linger()
	_ = l.read() // it does not matter why an accepted stream ends
	s.cfg.Drops.AddSome(drops.StreamLost, l.close())
}

func addrPort(addr net.Addr) netip.AddrPort {
	if tcp, ok := addr.(*net.TCPAddr); ok {
		return transport.Unmap(tcp.AddrPort())
	}
	return netip.AddrPort{}
}

// evict closes the link that has been idle longest, among those that were dialled or those that
// were accepted. It returns false if none can be closed. The caller holds mu.
func (s *Pool) evict(dialled bool) bool {
	var oldest *link
	now := time.Now()
	for _, l := range s.links {
		if l.dialled == dialled && l.canClose(now) && (oldest == nil || l.used.Before(oldest.used)) {
			oldest = l
		}
	}
	if oldest == nil {
		return false
	}
	s.remove(oldest)
	return true
}

// remove closes a link and removes it from the pool. Its reader ends then. The caller holds mu.
func (s *Pool) remove(l *link) {
	if l.closed {
		return
	}
	if l.keepFor > 0 {
		s.reserved--
	}
	l.closed, l.revoked = true, l.revoked || l.held != nil
	l.release()
	if l.timer != nil {
		l.timer.Stop()
	}
	if l.raw != nil {
		s.open--
		l.hangUp()
	}
	if i := slices.Index(s.links, l); i >= 0 {
		s.links = slices.Delete(s.links, i, i+1)
	}
	if l.dialled && s.dialled[l.to] == l {
		delete(s.dialled, l.to)
	}
	rest := slices.DeleteFunc(s.peers[l.peer], func(other *link) bool { return other == l })
	if len(rest) == 0 {
		delete(s.peers, l.peer)
	} else {
		s.peers[l.peer] = rest
	}
	if len(s.links) == 0 {
		s.clear()
	}
	if l.state == waking && !s.closed {
		l.redial(l.keepFor)
	}
}

// Close closes all links. No more can be opened.
func (s *Pool) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for len(s.links) > 0 {
		s.remove(s.links[0])
	}
}

// CancelJoins gives up the streams that are being dialled for a join, so that their frames are never sent. If such
// a stream is open already, it changes nothing and returns false.
func (s *Pool) CancelJoins() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	joins := slices.DeleteFunc(slices.Clone(s.links), func(l *link) bool { return !l.dialled || !l.to.to.IsZero() })
	if slices.ContainsFunc(joins, func(l *link) bool { return l.conn != nil }) {
		return false
	}
	for _, l := range joins {
		s.remove(l)
	}
	return true
}

// Abandon closes the streams from an address that this host no longer has. The system would need
// minutes to notice.
func (s *Pool) Abandon(ip netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range slices.Clone(s.links) {
		if l.raw != nil && addrPort(l.raw.LocalAddr()).Addr() == ip {
			s.remove(l)
		}
	}
}

// Stats returns the present numbers.
func (s *Pool) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{
		FramesSent: s.framesSent.Load(), FramesReceived: s.framesReceived.Load(),
		BytesSent: s.bytesSent.Load(), BytesReceived: s.bytesReceived.Load(), Opened: s.opened, Open: s.open,
	}
}
