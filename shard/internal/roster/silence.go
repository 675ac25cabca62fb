package roster

import (
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// silence is what a member's own calls have shown about a peer, which may be long before the failure detector knows. Its times are
// by any clock of its user.
type silence struct {
	since        atomic.Int64 // 0 unless a response is due, and none has come
	needsNoDials atomic.Bool  // it has answered although its host refuses connections, as a firewall may
}

// Expect notes that a response of the peer has been due since some time.
func (p *Peer) Expect(since time.Duration) { p.silence.since.CompareAndSwap(0, int64(max(since, 1))) }

// NoteResponse notes that the peer has answered a call. It writes to shared memory only if that is news.
func (p *Peer) NoteResponse() {
	if p.silence.since.Load() != 0 {
		p.silence.since.Store(0)
	}
}

// IgnoreRefusals notes that the peer is running although its host refuses connections.
func (p *Peer) IgnoreRefusals() { p.silence.needsNoDials.Store(true) }

// SeemsDown reports whether the peer's host refuses connections, or the peer has left all calls unanswered since some time.
func (p *Peer) SeemsDown(since time.Duration) bool {
	if p.HasRefused() && !p.silence.needsNoDials.Load() {
		return true
	}
	began := time.Duration(p.silence.since.Load())
	return began != 0 && began <= since
}

// isCache reports whether no holder in a new view has opened the map as anything but a cache.
func (v *View) isCache(isHolder bool) bool {
	for run, c := range v.Statuses {
		holds := run != v.Self.Run || isHolder
		if holds && !c.Cache {
			return false
		}
	}
	for _, c := range v.Absent {
		if !c.Cache {
			return false
		}
	}
	return true
}

// isOutnumbered reports whether at least half of the holders in a new view are silent. Of two equal sides, either may be the one
// that is restarted, so both count as the smaller one. The caller holds mu.
func (r *Roster) isOutnumbered(v *View) bool {
	reachable, silent, isUnsure := 0, 0, false
	for _, c := range v.Statuses {
		isUnsure = isUnsure || c.Unsure
		if c.Phase.Serves() {
			reachable++
		}
	}
	if isUnsure && len(v.Absent) == 0 { // a node that has started behind a partition lacks the statuses of the other side
		known := r.node.Freshness()
		return len(known.Unmet)+len(known.Missing) > 0
	}
	for _, c := range v.Absent {
		m, _ := r.node.LookupID(c.ID)
		if c.Phase.Serves() && m.Standing == member.Silent {
			silent++
		}
	}
	return silent > 0 && silent >= reachable
}
