package streams

import (
	"bytes"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// signal is a set of things that one end of a link tells the other. It travels as a frame that has only a
// [wire.Padding] of one byte.
type signal uint8

const (
	// signalReading: a frame is arriving slowly.
	signalReading signal = 1 << iota
	// signalKeep asks the peer to keep the link while it is idle. On a kept link it asks whether that still works.
	signalKeep
	// signalKept agrees. A peer without room does not answer.
	signalKept
	// signalReport asks for signalReading. A peer that has not asked may have closed its socket, which a report would reset.
	signalReport
)

var signalHead = []byte{byte(wire.TypePadding), 1}

func (s signal) frame() outFrame {
	return newFrame(append(bytes.Clone(signalHead), byte(s)), nil)
}

func parseSignal(payload []byte) (s signal, ok bool) {
	body, ok := bytes.CutPrefix(payload, signalHead)
	if !ok || len(body) != 1 {
		return 0, false
	}
	return signal(body[0]), true
}

// tell sends a signal before the frames that wait. The caller holds the pool's lock.
func (l *link) tell(s signal) {
	l.signals |= s
	l.startWriting()
}

func (l *link) onSignal(s signal) {
	if s&signalReading != 0 {
		l.onProgress(0)
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if s&signalReport != 0 {
		l.reports = true
	}
	if s&signalKeep != 0 {
		l.grantKeep()
	}
	if s&signalKept != 0 {
		l.kept = l.keepFor > 0
	}
}
