package loading

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// speakOfData ends the quiet of a node once it has shared facts, which others could load from it. Its own metadata travels with its record.
func (l *Loader) speakOfData(now member.Time) {
	if l.quiet && l.hasFacts() {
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

// RefusesFetch reports whether a vector asks for the end of a fetch that this node must not answer, since it may lack
// something and had not said so when that began. It says so now, and the member then asks another one.
func (l *Loader) RefusesFetch(now member.Time, from effect.Peer, v *wire.Vector) bool {
	if from.Lane != effect.Stream || !v.Want || v.Covered != wire.AllSlices {
		return false
	}
	wasQuiet := l.quiet || l.misled[from.ID]
	delete(l.misled, from.ID)
	if !wasQuiet || !l.mayLack() {
		return false
	}
	if l.saysLoaded(from.ID) {
		return false // a founder compares with its first members, and is loaded whatever they have
	}
	l.Speak(now)
	return true
}

// hasAllByJoin reports whether the answer to the join of a quiet node had all that there is, and nobody has shown any
// shared facts since. When a thousand nodes join at once, their fetches would take longer than they wait, and the mark of
// each would cost all members a signature.
func (l *Loader) hasAllByJoin() bool {
	return l.quiet && !l.contact.IsZero() && l.published(l.contact).Mark == catchup.Unmarked // a mark may come late
}

// onJoined notes the contact of a join if it passes for loaded, and its answer has a live member that says so of itself.
func (l *Loader) onJoined(contact member.NodeID) {
	l.contact = member.NodeID{}
	if l.quiet && l.published(contact).Mark == catchup.Unmarked && l.knowsLoaded() {
		l.contact = contact
	}
}

// OnViewSent ends the quiet of a node that may lack something, if a joiner would take its view for all that there is.
func (l *Loader) OnViewSent(now member.Time) {
	if l.quiet && l.mayLack() && l.knowsLoaded() {
		l.Speak(now)
	}
}

func (l *Loader) mayLack() bool { return l.status.Err != nil && !l.hasAllByJoin() }

// knowsLoaded reports whether a live member says that it is loaded.
func (l *Loader) knowsLoaded() bool {
	for id := range l.swim.Others() {
		if l.saysLoaded(id) {
			return true
		}
	}
	return false
}

// saysLoaded reports whether a member has published that it is loaded, and is not merely without a mark.
func (l *Loader) saysLoaded(id member.NodeID) bool {
	o := l.published(id)
	return o.Mark == catchup.Unmarked && o.Saved.State == catchup.Loaded
}

// OnVector ends the quiet of a node when a member names writes of shared facts.
func (l *Loader) OnVector(now member.Time, v *wire.Vector) {
	if l.quiet && !l.facts.KnowsAll(*v) {
		l.Speak(now)
	}
}

// OnRoots ends the quiet of a node when a member shows that there are shared facts.
func (l *Loader) OnRoots(now member.Time, roots *wire.Roots) {
	if roots.Context != 0 {
		l.Speak(now)
	}
}

// Speak makes a quiet node publish whether it is loaded; see [Options.Quiet]. It does so in this step, since the mark must
// not come after the answer to the next fetch.
func (l *Loader) Speak(now member.Time) {
	if l.quiet {
		l.quiet = false
		l.nextLook.Hasten(now)
		l.allowed = min(l.allowed, now)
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
