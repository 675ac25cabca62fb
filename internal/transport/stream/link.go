package stream

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/transport/backoff"
	"github.com/hearsay-gossip/hearsay/transport"
)

// keepBatch is the largest buffer, in bytes, that an idle link keeps. It has room for the packets
// of an ordinary round of gossip.
const keepBatch = 4 << 10

// link sends datagrams to one peer. Its goroutine owns the connection, and ends when the link has
// been idle for Config.Idle, or has to make room for another one.
type link struct {
	peer netip.AddrPort
	wake chan struct{} // capacity 1; signals that the queue is not empty
	gone chan struct{} // closed when evicted

	// Guarded by Transport.mu.
	queue   []byte // frames; ≤ Config.Queue bytes
	waiting int    // frames in queue
	busy    bool   // the goroutine connects or writes
	used    uint64 // Transport.sends at the last Send; the link with the smallest value was idle for longest
	retry   backoff.Delay
	resume  time.Time // no attempt before it
	cause   error     // of the last failure; nil after a success
}

// outbound is a connection that carries datagrams to a peer.
type outbound struct {
	net.Conn
	closedByPeer func() bool
}

// enqueue appends packet to the queue of its peer, with a new link if need be.
func (t *Transport) enqueue(to netip.AddrPort, packet []byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := context.Cause(t.closed); err != nil {
		return err
	}
	l, err := t.linkTo(to)
	if err != nil {
		return err
	}
	t.sends++
	l.used = t.sends
	if l.cause != nil && time.Now().Before(l.resume) {
		return fmt.Errorf("%w: %w", ErrUnreachable, l.cause)
	}
	if len(l.queue)+headerSize+len(packet) > t.config.Queue {
		return transport.ErrQueueFull
	}
	l.queue = appendFrame(l.queue, packet)
	l.waiting++
	select {
	case l.wake <- struct{}{}:
	default: // a signal is already pending
	}
	return nil
}

// linkTo returns the link to a peer. t.mu is held.
func (t *Transport) linkTo(peer netip.AddrPort) (*link, error) {
	if l := t.links[peer]; l != nil {
		return l, nil
	}
	if len(t.links) >= t.config.Peers && !t.evict() {
		return nil, ErrBusy
	}
	l := &link{
		peer:  peer,
		wake:  make(chan struct{}, 1),
		gone:  make(chan struct{}),
		retry: backoff.Delay{Min: retryMin, Max: retryMax},
	}
	t.links[peer] = l
	t.workers.Go(func() { t.run(l) })
	return l, nil
}

// evict ends the link that is idle for longest, if any is idle. t.mu is held.
func (t *Transport) evict() bool {
	var oldest *link
	for _, l := range t.links {
		if !l.busy && l.waiting == 0 && (oldest == nil || l.used < oldest.used) {
			oldest = l
		}
	}
	if oldest == nil {
		return false
	}
	delete(t.links, oldest.peer)
	close(oldest.gone)
	return true
}

// run writes what is queued on l, batch by batch.
func (t *Transport) run(l *link) {
	var conn *outbound // nil: not connected
	var batch []byte
	idle := time.NewTimer(t.config.Idle)
	defer idle.Stop()
	for t.await(l, idle.C) {
		var frames int
		var err error
		if batch, frames = t.take(l, batch); frames == 0 {
			continue // settle has dropped the queued frames after a failure
		}
		conn, err = t.flush(conn, l.peer, batch)
		t.settle(l, frames, err)
		if cap(batch) > keepBatch {
			batch = nil
		}
		idle.Reset(t.config.Idle)
	}
	t.hangUp(conn)
}

// await waits for something to send and reports false when l has ended.
func (t *Transport) await(l *link, idle <-chan time.Time) bool {
	select {
	case <-l.wake:
		return true
	case <-idle:
		return !t.retire(l)
	case <-l.gone:
		return false
	case <-t.closed.Done():
		t.abandon(l)
		return false
	}
}

// retire removes l unless something was queued in the last moment.
func (t *Transport) retire(l *link) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.waiting > 0 {
		return false
	}
	if t.links[l.peer] == l { // not evicted meanwhile
		delete(t.links, l.peer)
	}
	return true
}

// abandon counts what l had queued as lost.
func (t *Transport) abandon(l *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counters.Lost.Add(uint64(l.waiting))
	l.queue, l.waiting = nil, 0
}

// take exchanges the queue for an empty buffer.
func (t *Transport) take(l *link, buffer []byte) (batch []byte, frames int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	batch, frames = l.queue, l.waiting
	l.queue, l.waiting, l.busy = buffer[:0], 0, frames > 0
	return batch, frames
}

// settle records how a batch went. After a failure, the packets queued meanwhile are
// dropped, too: they would be outdated after the wait, and another process may have the
// peer's address by then.
func (t *Transport) settle(l *link, frames int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l.busy, l.cause = false, err
	if err == nil {
		l.retry.Reset()
		return
	}
	t.counters.Lost.Add(uint64(frames + l.waiting))
	l.queue, l.waiting = nil, 0
	// Shorten the delay by a random part of up to a quarter, so that the nodes of a cluster do not
	// all dial a restarted node at once.
	delay := l.retry.Next()
	l.resume = time.Now().Add(delay - rand.N(delay/4))
}

// revive lets the next Send to a peer connect at once: the peer has just
// connected to us, so it is there.
func (t *Transport) revive(peer netip.AddrPort) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[peer]; l != nil && !l.busy {
		l.cause = nil
		l.retry.Reset()
	}
}

// flush writes batch on conn or, if that is nil or was closed by the peer, on
// a new connection. It returns the connection to use next; nil after an error.
func (t *Transport) flush(conn *outbound, peer netip.AddrPort, batch []byte) (*outbound, error) {
	if conn != nil && conn.closedByPeer() {
		t.hangUp(conn)
		conn = nil
	}
	var err error
	if conn == nil {
		if conn, err = t.connect(peer); err != nil {
			return nil, err
		}
	}
	if err = t.write(conn, batch); err != nil {
		t.hangUp(conn) // a frame may be half written, so the connection cannot be used again
		return nil, err
	}
	return conn, nil
}

// write writes a batch for as long as the peer takes some of it within each timeout.
func (t *Transport) write(conn net.Conn, batch []byte) error {
	for {
		if err := conn.SetWriteDeadline(time.Now().Add(t.config.WriteTimeout)); err != nil {
			return err
		}
		n, err := conn.Write(batch)
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		batch = batch[n:]
	}
}

// connect opens a connection that carries datagrams.
func (t *Transport) connect(peer netip.AddrPort) (*outbound, error) {
	ctx, cancel := context.WithTimeout(t.closed, t.config.DialTimeout)
	defer cancel()
	conn, err := t.open(ctx, peer, appendOpening(nil, t.Addr().Port()))
	if err != nil {
		return nil, err
	}
	if !t.adopt(conn) {
		_ = conn.Close() // the transport has closed: nobody waits for it
		return nil, net.ErrClosed
	}
	return &outbound{Conn: conn, closedByPeer: watch(conn)}, nil
}

func (t *Transport) hangUp(conn *outbound) {
	if conn != nil {
		t.disown(conn.Conn)
		_ = conn.Close() // datagrams are best effort, so the error does not matter
	}
}
