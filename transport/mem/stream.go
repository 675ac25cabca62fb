package mem

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// streamBuffer is how many bytes may be under way on a stream before Write waits. It is the largest send
	// buffer of TCP on Linux.
	streamBuffer = 4 << 20
	// cutRetry is how often a stream that is cut tries again. It is the shortest retransmission timeout of TCP on Linux.
	cutRetry = 200 * time.Millisecond
)

// stream is one end of a connection whose bytes take time, and wait while the network is cut.
type stream struct {
	in, out       *flow
	local, remote netip.AddrPort
}

// flow is one direction of a connection.
type flow struct {
	network  *Network
	from, to netip.AddrPort // where the two transports listen

	mu                          sync.Mutex // never held while waiting or calling a hook
	segments                    []segment
	bytes                       int
	writerClosed, readerClosed  bool
	readDeadline, writeDeadline time.Time
	changed                     chan struct{} // closed at the next change; nil if nobody waits
}

// segment is the bytes of one Write, or the end of the flow if it has none.
type segment struct {
	due  time.Time
	data []byte
}

// connect returns the two ends of a connection between two transports. dialer is the address of the near end.
func (n *Network) connect(from, dialer, to netip.AddrPort) (near, far net.Conn) {
	there, back := &flow{network: n, from: from, to: to}, &flow{network: n, from: to, to: from}
	return &stream{back, there, dialer, to}, &stream{there, back, to, dialer}
}

// change calls apply with the lock held, and wakes all who wait.
func (f *flow) change(apply func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	apply()
	f.wake()
}

func (f *flow) wake() {
	if f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}

// await releases the lock until the next change, or until the first of some times that is not zero.
func (f *flow) await(times ...time.Time) {
	if f.changed == nil {
		f.changed = make(chan struct{})
	}
	changed := f.changed
	f.mu.Unlock()
	var due <-chan time.Time
	if times = slices.DeleteFunc(times, time.Time.IsZero); len(times) > 0 {
		due = time.After(time.Until(slices.MinFunc(times, time.Time.Compare)))
	}
	select {
	case <-changed:
	case <-due:
	}
}

func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// arrival returns when bytes that are written now arrive.
func (f *flow) arrival() time.Time { return time.Now().Add(f.network.latency(f.from, f.to)) }

// Read implements [net.Conn].
func (s *stream) Read(into []byte) (int, error) {
	for f := s.in; ; {
		isCut := f.network.isStalled(f.from, f.to)
		f.mu.Lock()
		switch {
		case f.readerClosed:
			f.mu.Unlock()
			return 0, net.ErrClosed
		case hasPassed(f.readDeadline):
			f.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		case len(f.segments) == 0:
			f.await(f.readDeadline)
		case !hasPassed(f.segments[0].due):
			f.await(f.readDeadline, f.segments[0].due)
		case isCut:
			f.await(f.readDeadline, time.Now().Add(cutRetry))
		default:
			defer f.mu.Unlock()
			return f.take(into)
		}
	}
}

// take reads from the first segment.
func (f *flow) take(into []byte) (int, error) {
	first := &f.segments[0]
	if len(first.data) == 0 {
		return 0, io.EOF
	}
	n := copy(into, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		first.data = nil
		f.segments = f.segments[1:]
	}
	f.bytes -= n
	f.wake()
	return n, nil
}

// Write implements [net.Conn].
func (s *stream) Write(b []byte) (int, error) {
	for f := s.out; ; {
		due := f.arrival()
		isCut := f.network.isStalled(f.from, f.to) || f.network.isStalled(f.to, f.from) // so no reset comes back
		f.mu.Lock()
		switch {
		case f.writerClosed:
			f.mu.Unlock()
			return 0, net.ErrClosed
		case hasPassed(f.writeDeadline):
			f.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		case f.readerClosed && !isCut:
			f.mu.Unlock()
			return 0, io.ErrClosedPipe
		case f.bytes < streamBuffer:
			defer f.mu.Unlock()
			if len(b) > 0 {
				f.segments = append(f.segments, segment{due, slices.Clone(b)})
				f.bytes += len(b)
				f.wake()
			}
			return len(b), nil
		default:
			f.await(f.writeDeadline, time.Now().Add(cutRetry))
		}
	}
}

// Close implements [net.Conn]. The peer still reads what was written before.
func (s *stream) Close() error {
	due := s.out.arrival()
	s.in.change(func() { s.in.readerClosed = true })
	s.out.change(func() {
		if !s.out.writerClosed {
			s.out.writerClosed = true
			s.out.segments = append(s.out.segments, segment{due: due})
		}
	})
	return nil
}

// SetReadDeadline implements [net.Conn].
func (s *stream) SetReadDeadline(t time.Time) error {
	s.in.change(func() { s.in.readDeadline = t })
	return nil
}

// SetWriteDeadline implements [net.Conn].
func (s *stream) SetWriteDeadline(t time.Time) error {
	s.out.change(func() { s.out.writeDeadline = t })
	return nil
}

// SetDeadline implements [net.Conn].
func (s *stream) SetDeadline(t time.Time) error {
	_ = s.SetReadDeadline(t) // it cannot fail
	return s.SetWriteDeadline(t)
}

// LocalAddr implements [net.Conn].
func (s *stream) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(s.local) }

// RemoteAddr implements [net.Conn].
func (s *stream) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(s.remote) }
