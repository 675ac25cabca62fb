package swim

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// entry is what is known of one member. Each node has one for each member, so its size
// matters; TestSizeOfAnEntry bounds it.
// Keeping round trips and coordinates for only a few peers would save memory, but would leave them unknown for most
// members.
type entry struct {
	wire.SignedRecord             // the latest one accepted
	since             member.Time // when state began, as far as known

	*problems                // never nil; see [table.ownProblems]
	notifyAfter member.Time  // earliest time of the next notice to or about it
	heard       member.Time  // when something came from it last
	mark        uint32       // pass of the exchange that mentioned it last
	place       int32        // in table.entries; see table.placed
	state       member.State // see claim
	refused     bool         // it is accused because its host refuses streams
	shielded    bool         // its host refused streams in this epoch although the member was alive
	ended       bool         // its process is proven to have ended; see crashes
	unreached   bool         // the last probe did not reach it directly; see tellObserved
	rival       bool         // its name is held by another
}

// claim returns the latest claim about a member that was accepted. Its epoch and incarnation are
// those of the record, since accusations count only for those that the member has signed.
func (e *entry) claim() member.Claim {
	c := e.Claim()
	c.State = e.state
	return c
}

// problems is the state that only suspected, late, degraded, flapping or gone members need. All others
// share [table.none].
type problems struct {
	suspicion  suspicion
	complaints complaints
	flapping   flapping
	by         member.NodeID // see [entry.accuser]
	refuser    member.NodeID // if it is dead: a member whose stream its host has refused; zero if none
	watched    bool          // there are complaints, or it is degraded
	foundGone  bool          // it was gone when this node learnt of it; see [entry.takeFoundGone]
	lateUntil  member.Time   // before this time its silence is no evidence, since it answers late
	retried    member.Time   // when this node last tried to contact it, if it is dead
	paused     time.Duration // how much of the time since the death this node did not run, or took it for alive
}

// ownProblems gives a member its own problems struct if it still shares [table.none]. Call it
// before any write to e.problems that may be the first.
func (t *table) ownProblems(e *entry) {
	if e.problems == &t.none {
		e.problems = new(problems)
	}
}

// takeFoundGone reports whether a member was gone when this node learnt of it. It clears the flag,
// so it returns true at most once.
func (e *entry) takeFoundGone() (found bool) {
	if found = e.foundGone; found { // otherwise its problems may be shared
		e.foundGone = false
	}
	return found
}

// died notes that this node has learnt of a death.
func (p *problems) died(now member.Time) { p.retried, p.paused = now, 0 }

// accuser returns the member that first said that e is in its present state; zero if e is alive.
func (e *entry) accuser() member.NodeID {
	if e.state == member.Alive {
		return member.NodeID{}
	}
	return e.by
}

// accuse notes which member says that e is no longer alive, and since when that is so.
func (t *table) accuse(e *entry, by member.NodeID, since member.Time) {
	t.ownProblems(e)
	e.by, e.since = by, since
}

// verdict returns the accusation that says whether a gone member is dead or has left.
func (e *entry) verdict(now member.Time) wire.Accuse {
	return wire.Accuse{Subject: e.ID(), Claim: e.claim(), Accuser: e.accuser(), Age: elapsed(now, e.since)}
}

// mayNotify reports whether a notice to or about a member may be sent now, and counts it as
// sent.
func (e *entry) mayNotify(now member.Time) bool {
	if e.notifyAfter > now {
		return false
	}
	e.notifyAfter = now.Add(noticeInterval)
	return true
}

// table holds the members, this node first: what is known of each, the lists of the live and
// the gone, and the holder of each name. It does not depend on how failures are detected.
type table struct {
	cfg     *Config
	self    *entry
	none    problems // shared by the members without any; never written
	entries []*entry // in order of arrival
	byID    index.Index[entry]
	byName  index.Index[entry] // the holder of each name
	gone    []*entry           // dead or left, ordered by [byRetention]
	live    []*entry           // not gone, ordered by ID
	hash    uint64             // exclusive or of the hashes of all claims
	rivals  []*entry           // whose name is held by another
	placed  int                // so many of the first entries know their place
	edition uint64             // counts changes of live, and of the zones of those in it

	// These spare a look at each entry, which in a large cluster is mostly not in the CPU's cache.
	liveHeads []uint64 // the heads of the IDs in live; see headOf
	keys      []uint16 // the widest buckets of the IDs in entries
	buckets   []uint64 // what HashBuckets gave last, kept up to date
	zoned     bool     // a member has had a zone

	joining bool     // this node is new to the cluster, and a contact is sending it its view
	drawn   []*entry // in the present random choice, see eachRandom
}

// find returns what is known of a member; false if it is not in the table.
func (t *table) find(id member.NodeID) (*entry, bool) {
	e := t.byID.Find(index.HashID(id), func(e *entry) bool { return e.ID() == id })
	return e, e != nil
}

func (t *table) insert(e *entry) {
	t.entries = append(index.Grow(t.entries), e)
	t.keys = append(index.Grow(t.keys), uint16(wire.Bucket(e.ID(), 1<<16)))
	t.byID.Add(index.HashID(e.ID()), e)
	if !e.state.Gone() {
		t.enter(e)
	}
	t.addGone(e)
	t.toggle(e)
}

// hash returns the share of a member in the root.
func (e *entry) hash() uint64 { return wire.HashClaim(e.ID(), e.claim()) }

// toggle adds the share of a member to the root and to its bucket, or takes it out again.
func (t *table) toggle(e *entry) {
	share := e.hash()
	if t.hash ^= share; len(t.buckets) > 0 {
		t.buckets[wire.Bucket(e.ID(), len(t.buckets))] ^= share
	}
}

// set changes the record and the state of a member, and the root with them. A suspicion is no part
// of the root, and may be written to e.state directly.
func (t *table) set(e *entry, r wire.SignedRecord, s member.State) {
	t.toggle(e)
	t.removeGone(e)
	e.SignedRecord, e.state = r, s
	t.addGone(e)
	t.toggle(e)
}

// headOf returns the first eight bytes of an ID.
func headOf(id member.NodeID) uint64 { return binary.BigEndian.Uint64(id[:]) }

// livePlace returns the index that a member has in live, or would have.
func (t *table) livePlace(e *entry) int {
	head := headOf(e.ID())
	i, _ := slices.BinarySearch(t.liveHeads, head)
	for i < len(t.live) && t.liveHeads[i] == head && t.live[i].ID().Compare(e.ID()) < 0 {
		i++
	}
	return i
}

// Rank returns how many live members have a lower ID than this node.
func (m *Machine) Rank() int { return m.table.livePlace(m.table.self) }

func (t *table) enter(e *entry) {
	i := t.livePlace(e)
	t.live = slices.Insert(index.Grow(t.live), i, e)
	t.liveHeads = slices.Insert(index.Grow(t.liveHeads), i, headOf(e.ID()))
	t.edition++
}

// exit takes a member out of the list of live members. The caller changes the claim.
func (t *table) exit(e *entry) {
	if i := t.livePlace(e); i < len(t.live) && t.live[i] == e {
		t.live, t.liveHeads = slices.Delete(t.live, i, i+1), slices.Delete(t.liveHeads, i, i+1)
	}
	t.edition++
}

// addGone adds a member to the list of the gone, if it is.
func (t *table) addGone(e *entry) {
	if e.state.Gone() {
		i, _ := slices.BinarySearchFunc(t.gone, e, byRetention)
		t.gone = slices.Insert(t.gone, i, e)
	}
}

// removeGone undoes addGone.
func (t *table) removeGone(e *entry) {
	if e.state.Gone() {
		i, _ := slices.BinarySearchFunc(t.gone, e, byRetention)
		t.gone = slices.Delete(t.gone, i, i+1)
	}
}

// remove takes a member out of the table that is not in the list of live members.
func (t *table) remove(e *entry) {
	i := slices.Index(t.entries, e)
	t.entries, t.keys = slices.Delete(t.entries, i, i+1), slices.Delete(t.keys, i, i+1)
	t.placed = min(t.placed, i)
	t.removeGone(e)
	t.setRival(e, false)
	t.byID.Remove(index.HashID(e.ID()), e)
	if t.holder(e.Name()) == e {
		t.byName.Remove(hashName(e.Name()), e)
	}
	t.toggle(e)
}

// placeOf returns the index of a member in entries. Members are numbered only now, so that removing many
// costs one pass.
func (t *table) placeOf(e *entry) int {
	for ; t.placed < len(t.entries); t.placed++ {
		t.entries[t.placed].place = int32(t.placed)
	}
	return int(e.place)
}

// leastGone returns the gone member that is forgotten first when the table is full; nil if
// there is none. It is never this node, even when it is leaving.
func (t *table) leastGone() *entry {
	for _, e := range slices.Backward(t.gone) {
		if e != t.self {
			return e
		}
	}
	return nil
}

// byRetention orders gone members by how long a full table keeps them, longest first. Dead members are
// kept longer than members that left, since they may be alive behind a partition and are
// contacted again. Among equals the smaller ID is kept. Ages are not compared, since each node
// knows slightly different ones: one node would forget a member that another still lists, and
// they would send it back and forth for ever.
func byRetention(a, b *entry) int { return b.compare(a.ID(), a.state) }

// compare returns less than 0 if a full table keeps a gone member longer than e.
func (e *entry) compare(id member.NodeID, s member.State) int {
	return cmp.Or(cmp.Compare(s, e.state), id.Compare(e.ID()))
}

// passesMax returns for how many members one step may do work that goes through the table, such as
// choosing witnesses. The others wait for the next step. It limits nothing among a thousand members.
func (t *table) passesMax() int { return 1 << 20 / len(t.entries) }

func without(s []*entry, e *entry) []*entry {
	if i := slices.Index(s, e); i >= 0 {
		return slices.Delete(s, i, i+1)
	}
	return s
}

// full reports whether the table has no free place. A new member then takes the place of one
// that is gone.
func (t *table) full() bool { return len(t.entries) >= t.cfg.MembersMax }

// hasRoom reports whether a member that is not known can be admitted in a state: there is a
// free place, or that of a gone member can be taken.
func (t *table) hasRoom(id member.NodeID, s member.State) bool {
	if !t.full() {
		return true
	}
	least := t.leastGone()
	return least != nil && (!s.Gone() || least.compare(id, s) < 0)
}

// discredited reports whether the accusations of a member do not count, because it is not
// known, or is itself suspect, dead or left.
func (t *table) discredited(accuser member.NodeID) bool {
	e, known := t.find(accuser)
	return !known || e.state != member.Alive
}

// elapsed returns the time from since to now, or 0 if now is earlier.
func elapsed(now, since member.Time) time.Duration { return max(now.Sub(since), 0) }
