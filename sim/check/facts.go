package check

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/sorted"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Replica is the store of shared facts of a node, as a checker needs it.
type Replica interface {
	// Lookup returns the value of a key that readers see, nil for none.
	Lookup(key string) *facts.Entry
	// Snapshot returns all entries, also those that readers do not see.
	Snapshot() sorted.View[*facts.Entry]
	// Has reports whether a write is known, or was given up.
	Has(wire.Dot) bool
	// Self returns the node and its present epoch.
	Self() facts.Member
	// Counts reports whether a node in one epoch is a member in the view of this node.
	Counts(facts.Member) bool
	// Alive reports whether this node lists a member as alive in an epoch.
	Alive(member.NodeID, member.Epoch) bool
	// Wall returns what the node's wall clock shows, in milliseconds since 1970.
	Wall() uint64
}

// SharedFacts checks the invariants of shared facts. It keeps a list of all writes.
//
//	S2  a node never forgets a write that it has seen, and never goes back to an older value
//	S3  a deleted value does not reappear
//	S4  a node keeps its own writes, and a write is lost only when no node has it any
//	    more; the writer is told if a write was given up while it was away
//	S5  a key shows the latest of the writes that a node knows
//	S6  a dot is used once
//	S9  a deletion is forgotten only when all members have seen it, and a life given
//	    up only when they have all writes of it that any member has
//	S10 a node does not show values that have expired by its clock, or whose lease has
//	    ended in its view
//	S13 what was deleted is forgotten in the end
//	S14 a wrong clock does not change a right one
//	S17 a counter, a set or a register shows the result of all changes
type SharedFacts struct {
	inParts  bool
	writes   writes
	parts    []*part                        // in the order in which they were made
	replicas []*replicaOf                   // nil while a node is down
	next     map[member.NodeID]member.Epoch // the first epoch that a node has surely not used
	report   Report
	blank    bool   // a node has started without its memory
	overdue  uint64 // how long a value may be seen when its time has passed, in milliseconds
}

// Report is called for each check of an invariant. If the invariant held, format is empty.
type Report func(rule Invariant, node int, format string, args ...any)

// replicaOf is the state that the checker keeps of a running node.
type replicaOf struct {
	Replica
	unmet []*write          // writes that it has not had yet
	had   map[*write]bool   // writes that it has; false: it has given them up
	held  map[string]*write // what each key held when it was last looked at
	// behind are the keys that still show a deleted value. A node that comes back with an old disk
	// gets the dot of a deletion that all others have forgotten, and then has to ask what it did.
	behind   map[string]bool
	shown    map[string]*write       // the value that each key showed last
	compared map[*write]*facts.Entry // the entry that was found to have the value of a write
	recorded map[*write][]*replicaOf // the deletions that it has a record of, and its members when it got each
	awaited  map[*write]bool         // writes that it no longer counts as seen, and gets again
	looked   look
	settled  []bool       // by the index of the key: it was timeless at the last look
	wall     uint64       // the latest that its clock has shown, in milliseconds since 1970
	company  bool         // it has counted another node as a member
	before   int          // how many writes had been made when its life began
	again    member.Epoch // epochs before this one may be used for the second time
}

const (
	// clockMax is how far a write may be ahead of a node's clock and still advance that clock, in
	// milliseconds.
	clockMax = 30 * 60 * 1000
	// drift is by how much a clock that runs fast may be ahead of what it is set to,
	// in milliseconds.
	drift = 1000
)

// NewSharedFacts returns a checker of the shared facts of a number of nodes.
func NewSharedFacts(nodes int, report Report) *SharedFacts {
	return &SharedFacts{replicas: make([]*replicaOf, nodes), next: make(map[member.NodeID]member.Epoch), report: report, overdue: 1000}
}

// Overdue sets how long a value may be seen after it has expired. The default is a second.
func (s *SharedFacts) Overdue(d time.Duration) { s.overdue = uint64(d.Milliseconds()) }

// Started says that a node runs, with what it remembers.
func (s *SharedFacts) Started(node int, r Replica) {
	s.replicas[node] = &replicaOf{
		compared: make(map[*write]*facts.Entry),
		Replica:  r, had: make(map[*write]bool), held: make(map[string]*write), behind: make(map[string]bool),
		shown: make(map[string]*write), recorded: make(map[*write][]*replicaOf), awaited: make(map[*write]bool), before: len(s.writes.all), again: s.next[r.Self().ID],
	}
	for _, w := range s.writes.all {
		if r.Has(w.dot) && !w.dead {
			s.replicas[node].had[w] = true
		} else {
			s.replicas[node].unmet = append(s.replicas[node].unmet, w)
		}
	}
	s.blank = s.blank || len(s.writes.all) > 0 && len(s.replicas[node].had) == 0
}

// Stopping says that a node is about to stop, and to forget what it has not saved. Writes that no
// other node has are lost with it, unless they are under way.
func (s *SharedFacts) Stopping(node int) {
	gone := s.replicas[node]
	s.replicas[node] = nil
	for w, had := range gone.had {
		if had && !s.keptBeside(gone, w) {
			w.lost = true
		}
	}
}

// keptBeside reports whether a running node other than r has a write. It is not enough to know the dot
// of a deletion or of an ended lease, and still show the value that it replaced.
func (s *SharedFacts) keptBeside(r *replicaOf, w *write) bool {
	return slices.ContainsFunc(s.replicas, func(other *replicaOf) bool {
		return other != nil && other != r && other.had[w] && !((w.deletes || w.leased) && other.behind[w.key])
	})
}

// Wrote records a write of a node. It is a deletion if value is nil.
func (s *SharedFacts) Wrote(node int, dot wire.Dot, key string, value []byte) {
	r := s.replicas[node]
	e, exists := r.Snapshot().Get(key)
	if !exists || e.Dot() != dot {
		s.report(S4, node, "it wrote %v to %q, and does not hold it", dot, key)
		return
	}
	w := &write{
		dot: dot, key: key, value: string(value), deletes: value == nil,
		time: uint64(e.Time()), expires: e.Expires(), leased: e.Leased(),
	}
	if before := r.held[key]; before != nil && w.compare(before) <= 0 {
		s.report(S2, node, "its write %v of %q is before %v, which it had seen", dot, key, before.dot)
	}
	if !s.writes.add(w) {
		s.report(S6, node, "the dot %v is used again", dot)
		return
	}
	s.writtenAgain(w)
	for _, other := range s.replicas {
		if other != nil && other != r {
			other.unmet = append(other.unmet, w)
			w.late = w.late || other.Has(last(dot))
		}
	}
	for _, old := range s.writes.all[:r.before] {
		if old.key == key && old.deletes && !r.had[old] && old.compare(w) > 0 {
			w.missed = append(w.missed, old)
		}
	}
	r.had[w] = true
	s.report(S6, node, "")
	r.wall = max(r.wall, r.Wall())
	// It may replace a write with a later date, from a clock that was ahead. That affects only this
	// key.
	replaces := slices.ContainsFunc(s.writes.byKey[key], func(old *write) bool { return old != w && old.time+1 >= w.time })
	if ahead := e.Time().Millis() - int64(r.wall); ahead > clockMax+drift && !replaces {
		s.report(S14, node, "its clock was moved %d ms ahead by others", ahead)
	}
	s.report(S14, node, "")
}

// Latest returns when the latest write was made by the clock of its writer, in
// milliseconds since 1970.
//
// Deprecated: no check depends on it, since a write is taken whatever its time.
func (s *SharedFacts) Latest() uint64 {
	latest := uint64(0)
	for _, w := range s.writes.all {
		latest = max(latest, uint64(facts.Time(w.time).Millis()))
	}
	return latest
}

// Knows reports whether a write was noted.
func (s *SharedFacts) Knows(dot wire.Dot) bool { return s.writes.byDot[dot] != nil }

// Orphaned records that a node was told that the others gave up one of its writes.
func (s *SharedFacts) Orphaned(node int, dot wire.Dot) {
	w := s.writes.byDot[dot]
	if w == nil {
		return
	}
	w.told = true
	r := s.replicas[node]
	r.looked = look{}
	taken := func(other *replicaOf) bool { return other != nil && other != r && other.had[w] }
	if w.deletes && !slices.ContainsFunc(s.replicas, taken) { // otherwise the others took it after all
		w.dead, r.had[w] = true, false
	}
	for _, old := range s.writes.byKey[w.key] { // a lease that w replaced before others got it is gone with w
		if old.leased && last(old.dot) == last(dot) && old.compare(w) < 0 && !s.keptBeside(r, old) {
			old.lost = true
		}
	}
	s.uncover(r, w)
}

// Shared is the older name of [SharedFacts].
//
// Deprecated: use [SharedFacts].
type Shared = SharedFacts

// NewShared is the older name of [NewSharedFacts].
//
// Deprecated: use [NewSharedFacts].
func NewShared(nodes int, report Report) *SharedFacts { return NewSharedFacts(nodes, report) }
