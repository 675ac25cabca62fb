package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Room returns which publishers may send a message of some size now. Those that cannot wait are the only exception.
//
// An urgent call gets room only if little is queued ahead of it. Accepting every call before its deadline would keep
// lengthening the queue of a saturated link, until accepted messages expired.
func (ts *turns) Room(now member.Time, size int) congestion.Room {
	window := ts.cfg.Congestion.Throttle.Window(now, smallWindow)
	isLarge, ahead := ts.isLarge(size), &ts.receipts.own
	if !isLarge { // it overtakes what waits in the streams
		ahead = &ts.receipts.ownSmall
	}
	switch {
	case ts.links.window.displaces(size):
		return congestion.ForNone
	case isLarge && (ts.chunksWait(now, window) || ts.receipts.exceedsAllowance(now)):
		return congestion.ForNone
	case window == smallWindow, !ts.fills(now, window, ahead):
		return congestion.ForAll
	case ahead.bytes < max(2*window, ts.spare(now)): // it waits for one round of the window at most
		return congestion.ForUrgent
	}
	return congestion.ForNone
}

// isLarge reports whether a payload needs a stream, whatever its topic and filter are.
func (s *common) isLarge(size int) bool { return size > s.cfg.PayloadMax }

// Outruns reports whether a publisher of a message of any size should wait.
func (ts *turns) Outruns(now member.Time) bool {
	return ts.Room(now, ts.cfg.PayloadMax+1) != congestion.ForAll
}

// fills reports whether a further message would wait in this node for a window that has shrunk.
func (ts *turns) fills(now member.Time, window int, own *load) bool {
	switch {
	case len(ts.sending) > 0 && !ts.cfg.Congestion.Throttle.Cautious(now): // the links that have had their turn would send the next message alone
		return true
	case ts.rest.Running(now), ts.cfg.Congestion.Throttle.Draining(now):
		return true
	case own.count == 0:
		return false
	}
	bytes := own.bytes + own.count*relayOverhead
	return bytes+bytes/own.count > max(window, ts.cfg.PayloadMax)
}

// spare returns how many bytes of urgent messages may wait for the smallest window.
func (ts *turns) spare(now member.Time) int {
	if ts.cfg.Congestion.Delays.CPUDelay(now) > 0 { // a full datagram takes hardly more CPU time than half of one
		return ts.cfg.PayloadMax
	}
	return ts.cfg.PayloadMax / 2
}

// spreadMax is how long a large message may take to reach most members before publishers wait for it.
const spreadMax = 5 * time.Second

// chunksWait reports whether large messages of this node wait for links that work. Their acks say too little, since
// the members that pass the chunks on may have the backlog.
func (ts *turns) chunksWait(now member.Time, window int) bool {
	spreading := ts.receipts.spreading
	if len(spreading) < 2 {
		return false
	}
	oldest := spreading[0]
	fills := window < smallWindow && len(spreading)*oldest.bytes > window
	return ts.links.pace.Last() > oldest.published && (fills || now.Sub(oldest.published) >= spreadMax)
}
