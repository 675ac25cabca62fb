package loading

import (
	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// look makes one step of the machine, and carries out its decision.
func (l *Loader) look(now member.Time) {
	s := l.sight(now)
	d := l.machine.Step(now, s)
	l.status, l.silent = d.Status, nil
	l.nextLook.Set(l.machine.Deadline(now))
	if d.Err == nil { // its join says nothing of a cluster that it meets later
		l.contact = member.NodeID{}
	}
	l.known, l.hadFacts = l.swim.Len(), s.HasFacts
	if d.Mark == catchup.MarkSearching && d.Saved.State == catchup.Searching && len(s.Members) > 0 {
		l.silent = l.search.Silent()
	}
	l.quiet = l.quiet && !concernsOthers(&d, s)
	if !l.quiet {
		l.publishDecision(now, &d, s.Mark)
	}
	if !d.Fetch.IsZero() {
		l.node.Fetch(d.Fetch)
	}
}

// publishDecision tells the members of a decision. mark is what they were told last.
func (l *Loader) publishDecision(now member.Time, d *catchup.Decision, mark catchup.Mark) {
	// Reserved keys have room of their own, and a key that is deleted here exists.
	if d.Publish != nil {
		_ = l.metadata.Put(now, catchup.SavedKey, d.Publish)
	}
	switch {
	case d.Mark == mark:
	case d.Mark == catchup.Unmarked:
		_ = l.metadata.Delete(now, catchup.Key)
	default:
		_ = l.metadata.Put(now, catchup.Key, []byte(d.Mark))
	}
}

// sight returns what the machine needs for a decision. The members of this node's zone come first.
func (l *Loader) sight(now member.Time) *catchup.Sight {
	s := &catchup.Sight{
		Found: l.search.Found(l.node.Known()), Refused: l.lacksKey, Mark: l.published(l.id).Mark,
		Fetch: l.node.Fetched(now), HasFacts: l.hasFacts(), HasAll: l.hasAllByJoin(), MustSave: l.mustSave,
		Wall: l.node.Wall(now), Members: make([]catchup.Member, 0, l.swim.Live()),
	}
	s.Found.Missing = s.Found.Missing || l.unnamedPeers
	var far []catchup.Member
	zone := l.node.Zone(l.id)
	for i := 1; i < l.swim.Len(); i++ {
		switch id := l.swim.IDOf(i); {
		case l.swim.IsGone(id):
		case zone == "" || l.node.Zone(id) == zone:
			s.Members = append(s.Members, l.published(id))
		default:
			far = append(far, l.published(id))
		}
	}
	s.Members = append(s.Members, far...)
	return s
}

// published returns what a member says of its data.
func (l *Loader) published(id member.NodeID) catchup.Member {
	mark, _ := l.metadata.Lookup(id, catchup.Key)
	value, _ := l.metadata.Lookup(id, catchup.SavedKey)
	saved, brings := catchup.ParsePublished(value)
	_, version := l.metadata.Stamp(id)
	tells := l.swim.Supports(id, wire.FeatureSave)
	isQuiet := tells && len(mark) == 0 && len(value) == 0
	return catchup.Member{
		ID: id, Mark: catchup.Mark(mark), Saved: saved, Brings: brings, Empty: catchup.SaysEmpty(value),
		Unread: version == 0 || isQuiet || l.node.MetadataPending(id), Tells: tells,
	}
}

// hasFacts reports whether this node knows any write of a shared fact.
func (l *Loader) hasFacts() bool {
	roots, _ := l.facts.Roots()
	return roots.Context != 0
}
