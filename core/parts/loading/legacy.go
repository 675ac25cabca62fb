package loading

import (
	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Members of releases 0.5 and 0.6 publish their state as metadata, and take a member without a mark for ready. So a node
// that is not ready publishes its state while it lists one of them. A ready node does so only once one of them turns to it,
// since each write is a broadcast.

func (l *Loader) isLegacy(id member.NodeID) bool {
	return l.isLive(id) && !l.swim.Supports(id, wire.FeatureSyncState)
}

// OnRequest comes before the answer to a join or a digest, which must include the published state if the sender reads that.
func (l *Loader) OnRequest(now member.Time, from effect.Peer) {
	if l.machine == nil || from.Lane != effect.Stream || !l.isLegacy(from.ID) {
		return
	}
	l.hasLegacy = true
	if l.report.Lone { // it may be so no longer
		l.look(now)
	}
	l.publish(now)
}

// MayMislead reports whether a node could take the answer to its digest for that of a ready member. Its release is not known.
func (l *Loader) MayMislead(from effect.Peer) bool {
	_, known := l.swim.EpochOf(from.ID)
	return !known && from.Lane == effect.Stream && !l.report.Ready()
}

// updatePublished keeps the published state true.
func (l *Loader) updatePublished(now member.Time) {
	_, hasMark := l.metadata.Lookup(l.id, catchup.Key)
	_, hasSaved := l.metadata.Lookup(l.id, catchup.SavedKey)
	switch {
	case !l.hasLegacy:
		l.set(now, catchup.SavedKey, nil)
		l.set(now, catchup.Key, nil)
	case hasMark || hasSaved || !l.report.Ready():
		l.publish(now)
	}
}

func (l *Loader) publish(now member.Time) {
	mark, saved := l.report.Published()
	l.set(now, catchup.SavedKey, saved)
	l.set(now, catchup.Key, []byte(mark))
}

// set writes or deletes a key. That cannot fail, since reserved keys have room of their own.
func (l *Loader) set(now member.Time, key string, value []byte) {
	switch old, _ := l.metadata.Lookup(l.id, key); {
	case string(old) == string(value):
	case len(value) == 0:
		_ = l.metadata.Delete(now, key)
	default:
		_ = l.metadata.Put(now, key, value)
	}
}

func (l *Loader) published(id member.NodeID) catchup.Report {
	mark, _ := l.metadata.Lookup(id, catchup.Key)
	saved, _ := l.metadata.Lookup(id, catchup.SavedKey)
	return catchup.ParsePublished(catchup.Mark(mark), saved)
}

// addLegacy adds the members of earlier releases to a sight. One whose metadata is not here counts as ready, since a
// fetch from it brings its mark.
func (l *Loader) addLegacy(now member.Time, s *catchup.Sight) {
	first, sizes := len(s.Members), make(map[catchup.Lineage]int)
	for id := range l.swim.Others() {
		r := l.published(id)
		if r.Ready() && !r.Lone {
			s.Unnamed = catchup.Lineage{s.Unnamed.Union(r.Lineage)[0]}
			sizes[r.Lineage]++
		}
		if !l.isLegacy(id) {
			continue
		}
		if id == l.fetching {
			s.Answer = r
		}
		isUnproven := r.Ready() && !r.Lineage.Known() && !s.Fetch.Arriving
		if isUnproven {
			r.Facts = 0
		}
		relation := catchup.Relation{Contact: l.peers.isContact(id)}
		s.Members = append(s.Members, catchup.Member{ID: id, Report: r, Heard: now, Relation: relation})
	}
	l.hasLegacy = len(s.Members) > first
	for i := first; i < len(s.Members); i++ {
		o := &s.Members[i]
		if size := sizes[o.Lineage]; size > 1 {
			o.Weight = l.machine.Weigh(size, l.swim.Live()-size, false)
		}
		if l.machine.HasSynced() && !o.Contact && !l.isOlder(o.Lineage) { // it syncs from this node's cluster
			o.Lineage = catchup.Lineage{}
		}
	}
}

// isOlder reports whether members of release 0.6 would give up the founding of this node for another.
func (l *Loader) isOlder(other catchup.Lineage) bool {
	return l.report.Lineage.Union(other)[0] != l.report.Lineage[0]
}
