package streams

import (
	"net"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// On a narrow link one frame may take minutes. Only its receiver can tell that from a stream that hangs, since the
// sender's system may have buffered all of it. So the receiver tells the sender, and both tell their nodes.
//
// Smaller frames would need a new encoding. The kernel's count of acknowledged bytes
// differs between systems, and says nothing behind a proxy.

const (
	// progressEvery is the pause between those reports. A faster frame causes none.
	progressEvery = time.Second
	// reportedMin is the size above which a frame takes several packets, so that its sender asks for reports.
	reportedMin = 1500
	// stallMax is for how long a slow frame may make no progress. TCP delivers nothing while it retransmits a
	// segment, and with a timeout of a second three retransmissions take 7 s.
	stallMax = 15 * time.Second
)

// watchedConn shows a link the bytes that arrive below TLS, which would show only whole records.
type watchedConn struct {
	net.Conn
	link *link
	any  bool // something was read
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.any = true
		c.link.onBytes()
	}
	return n, err
}

// onBytes notes that bytes have arrived. Those of the handshake earn no time, since anybody can send them.
func (l *link) onBytes() {
	if l.conn != nil && l.noteArrival() {
		l.onProgress(signalReading)
	}
}

// noteArrival reports whether a report of progress is due.
func (l *link) noteArrival() (due bool) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.becomeActive()
	due = !l.arriving.IsZero() && l.used.Sub(l.arriving) >= progressEvery
	if due || l.arriving.IsZero() {
		l.arriving = l.used
	}
	return due
}

// onProgress notes that a slow frame advances, in either direction, and sends a reply if the peer has asked for reports.
func (l *link) onProgress(reply signal) {
	l.pool.mu.Lock()
	l.progressed = time.Now()
	if l.reports {
		l.tell(reply)
	}
	l.pool.mu.Unlock()
	l.pool.cfg.Progress(l.peer, l.addr)
}

// slowLink returns the link on which a slow frame advances, if a payload must stay behind that frame; otherwise nil. Late
// probes open further links. The end of a batch would overtake the batch on these, and the peer would ask for it again.
// The caller holds mu.
func (s *Pool) slowLink(to destination, payload []byte) *link {
	open := s.peers[to.to]
	if len(open) < 2 || to.fresh {
		return nil
	}
	if t, _, _, _ := wire.Next(payload); t == wire.TypePing || t == wire.TypeAck || t == wire.TypeDetour {
		return nil
	}
	for _, l := range open {
		if time.Since(l.progressed) < stallMax {
			return l
		}
	}
	return nil
}

// onFrameEnd notes that a whole frame has arrived. If it answers a join, the usual idle time applies again.
func (l *link) onFrameEnd() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.arriving = time.Time{}
	if l.idleAfter == idleJoin {
		l.idleAfter = idleDialled
		l.touch()
	}
}

// patience returns for how much longer an active link may be silent. The caller holds the pool's lock.
func (l *link) patience() time.Duration {
	if l.delivering { // this node is the slow one
		return l.idleAfter
	}
	idle := l.idleAfter
	if l.writing { // the first report may be on its way
		idle = max(idle, idleAccepted)
	}
	return max(time.Until(l.used.Add(idle)), time.Until(l.arriving.Add(stallMax)), time.Until(l.progressed.Add(stallMax)))
}
