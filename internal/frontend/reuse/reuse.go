// Package reuse decides which idle connections are worth keeping, for the real driver and the simulator.
//
// Idle connections close within seconds, or a seed would hold a connection for every node that has joined. A program that
// writes a little now and then would, however, pay for a handshake with each receiver on every write. A kept connection
// costs a file descriptor, a goroutine and TLS buffers at both ends. On slow links it makes large messages faster under
// CUBIC, and slightly slower under BBR.
package reuse

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// KeptMax is how many connections a node keeps, for itself and for its peers together.
	KeptMax = 64
	// KeepMax is the longest that an idle connection is kept. By then the keepalives of TCP have cost about as
	// much as a handshake.
	KeepMax = 5 * time.Minute
	// A connection is kept for keepPauses times the longest pause after which it was needed, and at least for
	// keepMin. If data comes at random times, one pause in 55 is four times as long as the mean.
	keepMin    = 30 * time.Second
	keepPauses = 4
	// peersMax bounds a [History].
	peersMax = 2 * KeptMax
)

// IsData reports whether a frame carries messages or writes. Joins, probes and anti-entropy choose their peers at
// random or only once, and so keep no connection open.
// head may end within the first message, as it does before the body of a chunk.
func IsData(head []byte) bool {
	if len(head) == 0 {
		return false
	}
	t := wire.Type(head[0])
	return t == wire.TypeRelay || t == wire.TypeAnswer || t == wire.TypeDirect || t == wire.TypeWriteBroadcasts
}

// After returns for how long to keep a connection that was needed after a pause.
func After(pause time.Duration) time.Duration { return min(max(keepPauses*pause, keepMin), KeepMax) }

// History remembers when a node last sent data to its peers. The zero value is empty. Not for concurrent use.
type History struct{ uses []use }

type use struct {
	peer member.NodeID
	at   member.Time
}

// Note records that data goes to a peer, and returns the pause since the last time. again is false if that is
// not known, or too long for any connection to be kept.
//
// A full history takes no further peer. If it dropped the oldest, it would know none of many peers that take turns.
func (h *History) Note(now member.Time, peer member.NodeID) (pause time.Duration, again bool) {
	if i := slices.IndexFunc(h.uses, func(u use) bool { return u.peer == peer }); i >= 0 {
		pause = now.Sub(h.uses[i].at)
		h.uses[i].at = now
		return pause, pause < KeepMax
	}
	h.uses = slices.DeleteFunc(h.uses, func(u use) bool { return now.Sub(u.at) >= KeepMax })
	if len(h.uses) < peersMax {
		h.uses = append(h.uses, use{peer, now})
	}
	return 0, false
}
