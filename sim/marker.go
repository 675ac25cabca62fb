package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/crashloop"
)

// crashMarker follows the marker with which a run begins after a crash; see [Lab.OnStart].
type crashMarker struct {
	isOwed  bool // to the handlers that are added now
	unread  int  // the handlers that have yet to get it
	soonEnd time.Duration
	before  crashloop.Count // of the earlier runs
	after   crashloop.Count // including this run, once it has ended
}

// markerAfter returns the marker of a run that follows a crash.
func markerAfter(last *crashMarker) crashMarker {
	return crashMarker{isOwed: !last.after.IsLoop(), before: last.after}
}

func (m *crashMarker) receive(now time.Duration) {
	m.unread--
	m.soonEnd = now + crashloop.Soon
}

func (m *crashMarker) end(now time.Duration) {
	if now < m.soonEnd {
		m.after = m.before + 1
	}
}
