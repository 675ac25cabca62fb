package loading

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// speakOfData ends the quiet of a node once it has data that others could load from it.
func (l *Loader) speakOfData(now member.Time) {
	if !l.quiet {
		return
	}
	if _, version := l.metadata.Stamp(l.id); version > 0 || l.hasFacts() {
		l.Speak(now)
	}
}

// OnDigest notes a member that may begin a fetch, and will find no mark in the answer. The mark of a node that speaks
// a moment later may arrive after the end of that fetch.
func (l *Loader) OnDigest(from effect.Peer) {
	if !l.quiet || l.status.Err == nil || from.Lane != effect.Stream {
		return
	}
	if l.misled == nil {
		l.misled = make(map[member.NodeID]bool)
	}
	l.misled[from.ID] = true
}

// RefusesFetch reports whether a vector asks for the end of a fetch that this node must not answer, since it is not
// loaded and had not said so when that began. It says so now, and the member then asks another one.
func (l *Loader) RefusesFetch(now member.Time, from effect.Peer, v *wire.Vector) bool {
	if from.Lane != effect.Stream || !v.Want || v.Covered != wire.AllSlices {
		return false
	}
	wasQuiet := l.quiet || l.misled[from.ID]
	delete(l.misled, from.ID)
	if !wasQuiet || l.status.Err == nil {
		return false
	}
	if o := l.published(from.ID); o.Mark == catchup.Unmarked && o.Saved.State == catchup.Loaded {
		return false // a founder compares with its first members, and is loaded whatever they have
	}
	l.Speak(now)
	l.allowed = min(l.allowed, now) // the mark must not come after the answer to the next fetch
	return true
}

// Speak makes a quiet node publish whether it is loaded; see [Options.Quiet].
func (l *Loader) Speak(now member.Time) {
	if l.quiet {
		l.quiet = false
		l.nextLook.Hasten(now)
	}
}

// concernsOthers reports whether even a quiet node must publish a decision: it is the first of a cluster, whose
// founding the others inherit, or it has members that might load from it although it has no source itself.
func concernsOthers(d *catchup.Decision, s *catchup.Sight) bool {
	if len(s.Members) == 0 {
		return d.Err == nil
	}
	return d.Err != nil && !errors.Is(d.Err, catchup.ErrLoading)
}
