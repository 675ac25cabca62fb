package rotation

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// stage is the progress of a key through a rotation. Stages only grow. If two accounts disagree,
// the larger stage wins:
//
//	unknown < installed < used, by the time of its last use < removed, by time
type stage uint64

const (
	unknown   stage = 0
	installed stage = 1
	removed   stage = 1 << 63 // plus the time of the removal

	// stageTimeMax bounds the times in accounts of other members, in seconds: the year 36812. So
	// a later use can always have a larger number.
	stageTimeMax = 1 << 40
	// memory is how long a removed key is remembered. If an older ring file turns up after that,
	// its keys count as new. One that has been there all along is no such file; see file.go.
	memory = 400 * 24 * time.Hour
)

func (s stage) isRemoved() bool { return s >= removed }
func (s stage) isUsed() bool    { return s > installed && s < removed }

// time returns when the key was last put to use, or removed; zero if that is not known.
func (s stage) time() time.Time {
	if s <= installed {
		return time.Time{}
	}
	return time.Unix(int64(s&^removed), 0) //nolint:gosec // bounded by stageTimeMax, and by real clocks
}

// plan says how far each key of the cluster has come. Plans are never changed.
type plan map[seal.KeyID]stage

// merge returns the later stage of each key from two plans.
func (p plan) merge(other plan) plan {
	merged := make(plan, len(p))
	maps.Copy(merged, p)
	for id, s := range other {
		if s > p[id] {
			merged[id] = s
		}
	}
	return merged
}

// without returns the plan without the keys that meet a condition.
func (p plan) without(holds func(seal.KeyID, stage) bool) plan {
	p = maps.Clone(p)
	maps.DeleteFunc(p, holds)
	return p
}

// with returns the plan with a key at a later stage.
func (p plan) with(id seal.KeyID, s stage) plan { return p.merge(plan{id: s}) }

// use returns the plan after a key has taken the place of the primary one.
func (p plan) use(id, primary seal.KeyID, now time.Time) plan {
	last := stage(max(now.Unix(), int64(installed)+1)) //nolint:gosec // positive
	for _, s := range p {
		if s.isUsed() {
			last = max(last, s+1)
		}
	}
	if !p[primary].isUsed() { // the first key of a cluster has been in use from the beginning
		p = p.with(primary, last)
		last++
	}
	return p.with(id, last)
}

// remove returns the plan after a key was removed.
func (p plan) remove(id seal.KeyID, now time.Time) plan {
	return p.with(id, removed+stage(max(now.Unix(), 0))) //nolint:gosec // positive
}

// recent returns the plan without keys that were removed long ago.
func (p plan) recent(now time.Time) plan {
	return p.without(func(_ seal.KeyID, s stage) bool { return s.isRemoved() && now.Sub(s.time()) > memory })
}

// apply returns the ring that a node should use with this plan. It seals with the key that was
// put to use last, and opens with all that were not removed. If all keys of the node were
// removed, the node keeps its primary key and has to get the present one from another member.
func (p plan) apply(ring *seal.Ring) *seal.Ring {
	ids := ring.KeyIDs()
	primary := ids[0]
	slices.SortFunc(ids, compare)
	for _, id := range ids {
		if p.follows(id, primary) {
			primary = id
		}
	}
	next := ring
	if primary != ring.Primary() {
		next, _ = next.Use(primary) // the ring has it
	}
	for _, id := range ids {
		if id != primary && p[id].isRemoved() {
			next, _ = next.Without(id) // it is not the primary
		}
	}
	return next
}

// follows reports whether a key should take the place of the primary one. If neither was ever
// put to use, the primary key in the file of the ring stays.
func (p plan) follows(id, primary seal.KeyID) bool {
	a, b := p[id], p[primary]
	switch {
	case a.isRemoved() || b.isRemoved():
		return !a.isRemoved()
	case a.isUsed() && a == b: // two operators at the same time
		return compare(id, primary) > 0
	}
	return a.isUsed() && a > b
}

func compare(a, b seal.KeyID) int { return bytes.Compare(a[:], b[:]) }
