package streams

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"time"
	"weak"

	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// link is one stream to a peer. A goroutine reads from it while it is open, and another one
// writes while frames are queued. The lock of the pool guards the fields after the first blank line,
// and changes of those before it.
type link struct {
	pool    *Pool
	dialled bool
	to      destination // of a dialled link
	addr    netip.AddrPort
	conn    *seal.Conn // nil until the handshake is done; it never changes after that
	raw     net.Conn
	peer    member.NodeID

	idleAfter  time.Duration
	timer      *time.Timer // calls expire
	used       time.Time   // when bytes were last read or written
	queue      queue
	writing    bool // a goroutine empties the queue
	delivering bool // a frame waits for the driver
	unanswered bool // a frame was received, and none was sent since
	closed     bool
	signals    signal // to be sent

	arriving   time.Time // when the incomplete frame began to arrive, or was last reported; zero between frames
	progressed time.Time // when a slow frame last advanced
	wroteLarge time.Time // when the dialler last wrote a frame that may turn out to be slow
	wroteSlow  time.Time // when this end last wrote a frame on which the peer may report
	asked      bool      // this end has asked for reports
	reports    bool      // the peer has
	lingers    bool      // see hangUp

	state     linkState
	keepFor   time.Duration // how long it may rest; 0: this end does not keep it
	carried   time.Time     // when it last carried data, or was first kept
	kept      bool          // both ends keep it
	handshake time.Duration // how long it took to open
	fallback  destination   // while it is waking

	sealed  bool          // the peer has proven a ring key; false on insecure streams
	key     seal.KeyID    // that key
	held    chan struct{} // not nil while the key is not in the ring; see ring.go
	revoked bool          // it was closed while it was held
}

// open makes a link usable after its handshake. It returns false if the link or the pool was closed
// meanwhile.
func (l *link) open(conn *seal.Conn, raw net.Conn, began time.Time) bool {
	s := l.pool
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.closed || s.closed {
		return false
	}
	if key, sealed := conn.Key(); sealed && s.refuses(conn.Peer(), key) { // since its handshake
		return false
	}
	l.conn, l.raw, l.peer, l.used = conn, raw, conn.Peer(), time.Now()
	l.handshake = l.used.Sub(began)
	l.timer = l.newTimer()
	if !l.dialled {
		s.links = append(s.links, l)
	}
	if others := s.peers[l.peer]; len(others) >= peerMax {
		s.cfg.Drops.Add(drops.StreamLimit)
		quiet := slices.IndexFunc(others, func(other *link) bool { return time.Since(other.progressed) >= stallMax })
		s.remove(others[max(quiet, 0)])
	}
	s.peers[l.peer] = append(s.peers[l.peer], l)
	l.key, l.sealed = conn.Key()
	s.proven(l)
	s.opened++
	s.open++
	l.startWriting()
	return true
}

// newTimer returns a timer that calls expire. The runtime may keep a stopped timer until it would be due, so
// it must not keep the buffers of a closed link alive.
func (l *link) newTimer() *time.Timer {
	ref := weak.Make(l)
	return time.AfterFunc(l.idleAfter, func() {
		if l := ref.Value(); l != nil {
			l.expire()
		}
	})
}

// expire closes a link whose time is over, lets it rest, or ends its test.
func (l *link) expire() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	switch left := l.patience(); {
	case l.closed:
	case l.state == active && left > 0:
		l.timer.Reset(left)
	case l.state == active && l.mayRest():
		l.becomeResting()
	case l.state == waking:
		l.endWaking()
	default:
		l.pool.remove(l)
	}
}

// end closes a broken link and removes it from the pool. Its reader then counts the lost frames.
func (l *link) end() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.pool.remove(l)
}

// deliver gives a frame to the driver. It returns false if the node is stopping. The link does
// not count as idle while it waits, however long that takes.
func (l *link) deliver(f Frame) bool {
	l.setDelivering(true)
	defer l.setDelivering(false)
	select {
	case l.pool.cfg.Frames <- f:
		return true
	case <-l.pool.cfg.Context.Done():
		return false
	}
}

func (l *link) setDelivering(delivering bool) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.delivering, l.unanswered, l.used = delivering, l.unanswered || delivering, time.Now()
}

// close closes a link, and returns how many frames are lost. Closing it again does nothing.
func (l *link) close() (lost int) {
	s := l.pool
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(l)
	lost = l.queue.len()
	s.queued -= l.queue.bytes()
	l.queue = queue{}
	return lost
}

// onData notes that messages or writes have arrived.
func (l *link) onData() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.carried = l.used
}

// moved notes that bytes were written.
func (l *link) moved() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.touch()
}

// touch begins the idle time of an active link anew. The caller holds the pool's lock.
func (l *link) touch() {
	if !l.closed && l.state == active {
		l.used = time.Now()
		l.timer.Reset(l.idleAfter)
	}
}

// canClose reports whether a link may be closed to make room for another. It may not while the peer
// waits for a reply, which can take this node a while, or while a slow frame advances.
func (l *link) canClose(now time.Time) bool {
	rest := evictIdle
	if l.unanswered || !l.arriving.IsZero() || now.Sub(l.progressed) < idleDialled {
		rest = idleDialled
	}
	return l.conn != nil && l.state != waking && l.held == nil && !l.writing && !l.delivering && now.Sub(l.used) >= rest
}

// enqueue adds a frame. The caller holds the pool's lock.
func (l *link) enqueue(c class, f outFrame) {
	if f.size() > reportedMin && !l.asked {
		l.asked = true
		l.signals |= signalReport
	}
	l.queue.push(c, f)
	l.pool.queued += f.size()
	l.startWriting()
}

// hasOutput reports whether something can be written now. The caller holds the pool's lock.
func (l *link) hasOutput() bool {
	hasFrames := l.state == active && l.queue.len() > 0
	return l.conn != nil && !l.closed && (l.signals != 0 || hasFrames)
}

// startWriting starts the writer if one is needed. The caller holds the pool's lock.
func (l *link) startWriting() {
	if !l.writing && l.hasOutput() {
		l.writing = true
		l.pool.cfg.Running.Go(l.write)
	}
}

// write sends the queued frames. If that fails, it ends the link, whose reader counts the frames
// that are left.
func (l *link) write() {
	var start []byte
	for {
		f, count := l.nextFrames()
		if f.size() == 0 {
			return
		}
		if err := l.writeFrame(f, &start); err != nil {
			l.pool.cfg.Drops.AddSome(drops.StreamLost, count)
			l.end()
			return
		}
		l.pool.framesSent.Add(uint64(count))
		l.pool.bytesSent.Add(uint64(f.size()))
	}
}

// writeFrame writes a frame. TLS makes a record of each write, so the head is sent together with
// the beginning of the tail. start is memory for that, which is used again.
func (l *link) writeFrame(f outFrame, start *[]byte) error {
	if len(f.tail) == 0 {
		return l.writeChunks(f.head)
	}
	n := min(max(chunkSize-len(f.head), 0), len(f.tail))
	*start = append(append((*start)[:0], f.head...), f.tail[:n]...)
	if err := l.writeChunks(*start); err != nil {
		return err
	}
	return l.writeChunks(f.tail[n:])
}

func (l *link) writeChunks(b []byte) error {
	for chunk := range slices.Chunk(b, chunkSize) {
		if err := l.proceed(); err != nil {
			return err
		}
		if _, err := l.conn.Write(chunk); err != nil {
			return err
		}
		l.moved()
	}
	return nil
}

// nextFrames removes the frames for one write from the queue. If there are none, the writer
// has to end. Signals go first, and are not counted as frames.
func (l *link) nextFrames() (f outFrame, count int) {
	s := l.pool
	s.mu.Lock()
	defer s.mu.Unlock()
	if !l.hasOutput() {
		l.writing = false
		return f, 0
	}
	if l.signals != 0 {
		f = l.signals.frame()
		l.signals = 0
		return f, 0
	}
	f, count = l.queue.popRun()
	l.unanswered = false
	l.touch()
	if l.asked && f.size() > reportedMin {
		l.wroteSlow = l.used
	}
	if l.dialled && f.size() > chunkSize {
		l.wroteLarge = l.used
	}
	s.queued -= f.size()
	return f, count
}

// read gives every frame to the driver until the link ends, and returns the reason.
func (l *link) read() error {
	var header [wire.FrameHeaderSize]byte
	for {
		if _, err := io.ReadFull(l.conn, header[:]); err != nil {
			return err
		}
		size, err := wire.FrameLength(header[:])
		if err != nil {
			l.pool.cfg.Drops.Add(drops.Frame)
			return err
		}
		payload, err := l.payload(size)
		if err != nil {
			return err
		}
		l.onFrameEnd()
		if err := l.proceed(); err != nil {
			return err
		}
		l.pool.bytesReceived.Add(uint64(wire.FrameHeaderSize + size))
		if s, ok := parseSignal(payload); ok {
			l.onSignal(s)
			continue
		}
		if reuse.IsData(payload) {
			l.onData()
		}
		l.pool.framesReceived.Add(1)
		if !l.deliver(Frame{l.peer, l.addr, payload}) {
			return net.ErrClosed
		}
	}
}

// payload reads as many bytes as a header says. For larger payloads than nodes usually send, it
// allocates memory only as bytes arrive.
func (l *link) payload(size int) ([]byte, error) {
	var b []byte
	if size < wire.FrameTarget/2 {
		b = make([]byte, 0, size)
	} else {
		b = frameBuffers.Get().(*frameBuffer)[:0]
	}
	for len(b) < size {
		have := len(b)
		part := min(size-have, chunkSize)
		b = slices.Grow(b, part)[:have+part]
		if _, err := io.ReadFull(l.conn, b[have:]); err != nil {
			return nil, err
		}
	}
	return b, nil
}
