package shard

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// layout says which runs should have each shard. It never changes.
type layout struct {
	cards   map[uint64]card // of the reachable members and this one, by run
	missing int             // members that are absent, and may have copies
	// sum is equal at members that place the shards alike. It does not depend on their options, and neither do the owners.
	sum uint64

	now, next *ring.Ring // of the members that serve, and of those that will when all have finished copying and draining
	homes     [][]uint64 // for each shard, the owner and then the followers; empty if nobody serves
}

func newLayout(cards map[uint64]card, missing int, opts settings, before *layout) *layout {
	l := &layout{cards: cards, missing: missing, homes: make([][]uint64, opts.shards)}
	if before == nil {
		empty, _ := ring.New(ring.Options{Replicas: opts.copies}, nil) // the number was validated
		before = &layout{now: empty, next: empty}
	}
	var now, next []ring.Member
	runs := map[member.NodeID]uint64{}
	for run, c := range cards {
		runs[c.ID] = run
		m := ring.Member{ID: c.ID, State: member.Alive, Zone: c.Zone}
		if c.Phase == serving || c.Phase == draining {
			now = append(now, m)
			l.sum += run
		}
		if c.Phase == copying || c.Phase == serving {
			next = append(next, m)
			l.sum += run << 1
		}
	}
	l.now, l.next = before.now.With(now), before.next.With(next)
	if len(now) == 0 {
		return l
	}
	for i := range l.homes {
		key := ringKey(i)
		for _, home := range append(l.now.Replicas(key), l.next.Replicas(key)...) {
			if run := runs[home.ID]; !slices.Contains(l.homes[i], run) {
				l.homes[i] = append(l.homes[i], run)
			}
		}
	}
	return l
}

// isFor reports whether the layout is the one for these members. A nil layout is for none.
func (l *layout) isFor(cards map[uint64]card, missing int) bool {
	return l != nil && l.missing == missing && maps.EqualFunc(l.cards, cards, func(a, b card) bool { return a.Phase == b.Phase })
}

// owner returns the run that should own a shard, or 0.
func (l *layout) owner(s *shard) uint64 {
	if homes := l.homes[s.index]; len(homes) > 0 {
		return homes[0]
	}
	return 0
}

// hasPhase reports whether some member is in one of the phases from first to last.
func (l *layout) hasPhase(first, last phase) bool {
	for _, c := range l.cards {
		if first <= c.Phase && c.Phase <= last {
			return true
		}
	}
	return false
}
