package facts

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// round finds out which writes all members know, so that tombstones and records can be forgotten.
// The members pass on a message with the number of the round, the members that have taken part, and
// for each origin which writes all of them know, and which any of them knows. Each member adds what
// it knows once. When all that are not dead have taken part, each of them can forget what the dead
// ones have seen, too; see type absent.
type round struct {
	cfg     *Config
	clock   *clock
	keys    *keys
	context *context
	readers *readers

	set    uint64                  // hash of the members, and of which must take part; see round.members
	number uint64                  // of the present round
	wall   uint64                  // the earliest time that one of their clocks showed, in milliseconds since 1970
	taken  []byte                  // bitmap of those that have taken part
	parts  map[wire.Ref]*knowledge // what they know, by origin
	next   member.Time             // no step before
	begun  member.Time
	moved  member.Time // when this node last heard of another member that has taken part
	done   bool
	absent absent
	result *forgettable // of the last round, for the readTime until it is collected
	// ended is how things stood at the end of the last round. settled is set if all that took part knew the same
	// writes as this node did then, and no proof of an absent member was left to read.
	ended   standing
	settled bool
	// yielded is since when rounds wait for the network; 0 if they do not.
	yielded member.Time
	// enough is how many records were left after the last trim; see excess.
	enough int
}

// standing is all that the result of a round depends on.
type standing struct {
	set, context uint64
	garbage      int
	waived       int // how many members are not awaited
}

// knowledge says which writes of an origin are known to all members that have taken part in a
// round, and which to any of them.
type knowledge struct{ common, any runs }

const (
	// roundStep is the pause between two steps of a round.
	roundStep = time.Second
	// roundEvery is the pause between two rounds. Deleted keys take memory for about that long.
	roundEvery = 30 * time.Second
	// yieldMax is how long a round waits for a congested network.
	yieldMax = 4 * roundEvery
	// roundMax is how long a round may take before a new one begins. A round cannot end if a
	// member has added a write that no other member can get.
	roundMax = 10 * time.Minute
	// roundAgain is the pause between two rounds while nothing changes. Some waits end by time alone; see holdMax.
	roundAgain = 24 * time.Hour
	// roundLeap is how much larger than the last one the number of a round may be.
	roundLeap = 1 << 32
	// roundRules is added to the hash of the members, so that only members with the same rules share a round.
	roundRules = 1
)

// tick begins a round when there is something to forget, and passes it on.
func (r *round) tick(now member.Time) {
	if r.excess() {
		r.trim()
	}
	if now < r.deadline() {
		return
	}
	if r.result != nil {
		r.collect(now)
		if r.done {
			r.next = now.Add(roundEvery - readTime)
			return
		}
	}
	if r.next == 0 { // this is the first one: wait until there is more to forget
		r.next = now.Add(roundEvery)
		return
	}
	hash, members, present := r.members()
	if r.useless(now, hash, members, present) || r.needless(members) { // writes go on
		r.next = now.Add(roundEvery)
		return
	}
	apart, stuck := r.isApart(now), r.parts != nil && !r.done && now.Sub(r.begun) > roundMax
	if apart || stuck { // this may last for days, and they would fill the store
		r.dropExpired(now, uint64(r.clock.wall(now).Millis()), 1)
	}
	if r.abstains(now) {
		r.next = now.Add(roundEvery)
		return
	}
	if r.yields(now) { // afterwards the members must not all begin at once
		r.next = now.Add(roundStep + roundEvery*time.Duration(r.cfg.ID[0])/512)
		return
	}
	if r.done || r.set != hash || r.parts == nil || stuck {
		r.begin(now, hash, len(present), r.number+1)
	}
	r.next = now.Add(max(roundStep, now.Sub(r.moved)/2)) // it may wait for a member that does not answer
	r.takePart(now, present)
	if r.end(now, members, present) {
		return
	}
	if to, ok := r.cfg.Members.Random(); ok {
		r.send(effect.Peer{ID: to.ID, Addr: to.Addr})
	}
}

// yields reports whether the round waits for repairs, since the network has lately been congested. It waits
// for yieldMax at most, since on some networks that is always so.
func (r *round) yields(now member.Time) bool {
	if !r.cfg.Recovering(now) {
		r.yielded = 0
		return false
	}
	r.yielded = cmp.Or(r.yielded, now)
	return now.Sub(r.yielded) < yieldMax
}

// members returns the members, those of them that must take part in a round, and a hash of both lists.
func (r *round) members() (hash uint64, members, present []Member) {
	hash, members, present = r.cfg.Members.Set()
	if len(present) < len(members) {
		for _, m := range present {
			hash += uint64(wire.RefOf(m.ID, m.Epoch))
		}
	}
	return hash + roundRules, members, present
}

// active returns the origins that a round is about: those that may still write, and those with something to
// forget. A fleet gets one of the others with each start of a host. If a member names an origin that others
// have left out, all of them name it in the next round.
func (c *context) active() (active []*origin) {
	closedGarbage := 0 // the past of a node follows its closed epochs, and stands for them
	for _, o := range c.origins {
		garbage := o.garbage
		switch {
		case o.closed:
			closedGarbage += garbage
		case o.epoch == wire.PastEpoch:
			garbage, closedGarbage = closedGarbage, 0
		}
		if o.isOpen() && (garbage > 0 || o.wanted || c.keys.isAlive(o)) {
			active = append(active, o)
		}
	}
	return active
}

// deadline returns when tick has something to do: never if there is nothing to forget. But a node that
// has taken part in a round follows it to its end.
func (r *round) deadline() member.Time {
	switch {
	case r.excess():
		return 0
	case r.idle() && r.result == nil && r.keys.voidedBytes == 0, r.cfg.Members == nil:
		return member.Never
	}
	return r.next
}

// idle reports whether no round is under way, and no record waits for one.
func (r *round) idle() bool { return r.keys.garbage == 0 && (r.parts == nil || r.done) }

// needless reports whether there are only void leases, whose writers may yet return.
func (r *round) needless(members []Member) bool {
	return r.idle() && !slices.ContainsFunc(r.context.origins, func(o *origin) bool { return r.hasStrayLeases(o, members) })
}

// excess reports whether there are too many records in the logs. That can happen while a member is
// dead, which holds them back, perhaps for days.
func (r *round) excess() bool {
	return r.keys.garbage > max(r.cfg.Limits.Records, r.keys.Len(), 2*r.enough)
}

// trim drops the record of each replaced write if its writer has written the same key again later.
// A node that was away gets the dots of both writes, but only a record of the later one. It then
// asks which of its entries are dead, as it does after a round.
func (r *round) trim() {
	for _, o := range r.context.origins {
		// last has the number of the last write to each key. Growing it would take longer than filling it.
		last := make(map[string]uint64, min(o.log.size(), r.keys.Len()))
		for e := range o.log.from(0) {
			last[e.Key()] = e.seq
		}
		r.keys.drop(o, func(e *Entry) bool {
			old := e.state == replaced && e.seq < last[e.Key()]
			if old {
				o.trimmed.add(wire.Run{After: e.seq - 1, To: e.seq})
			}
			return old
		})
	}
	r.enough = r.keys.garbage
}

// begin begins a round, in which nobody has taken part yet.
func (r *round) begin(now member.Time, set uint64, size int, number uint64) {
	r.begun, r.moved, r.set, r.number, r.done, r.wall = now, now, set, number, false, ^uint64(0)
	r.taken, r.parts = make([]byte, (size+7)/8), make(map[wire.Ref]*knowledge)
}

// takePart adds what this node knows to the round, unless it has done so before.
func (r *round) takePart(now member.Time, members []Member) {
	at, found := slices.BinarySearchFunc(members, r.cfg.ID, byNode)
	if !found || r.taken[at/8]>>(at%8)&1 == 1 {
		return
	}
	first := !slices.ContainsFunc(r.taken, func(b byte) bool { return b != 0 })
	r.taken[at/8] |= 1 << (at % 8)
	r.wall = min(r.wall, uint64(r.clock.wall(now).Millis()))
	for ref, k := range r.parts { //purity:ok each is changed by itself
		if o := r.context.byRef[ref]; o == nil || len(o.known) == 0 { // an origin without known writes is one whose writes were refused
			k.common = nil
		} else if !o.closed {
			k.join(o.known, o.known)
		}
	}
	for _, o := range r.context.active() {
		switch {
		case r.parts[o.ref] != nil:
		case first:
			r.parts[o.ref] = &knowledge{slices.Clone(o.known), slices.Clone(o.known)}
		default:
			r.parts[o.ref] = &knowledge{nil, slices.Clone(o.known)}
		}
	}
}

// join adds what further members know. All of them know the writes in common, and at least one of
// them knows each write in some.
func (k *knowledge) join(common, some runs) {
	if !slices.Equal(k.common, common) {
		k.common = k.common.both(common)
	}
	for _, r := range some {
		k.any.add(r)
	}
}

// refsOf returns the origins of the parts in order.
func refsOf(parts map[wire.Ref]*knowledge) []wire.Ref {
	refs := make([]wire.Ref, 0, len(parts))
	for ref := range parts { //purity:ok sorted below
		refs = append(refs, ref)
	}
	slices.Sort(refs)
	return refs
}

func (r *round) send(to effect.Peer) {
	var encoded []byte
	for _, ref := range refsOf(r.parts) {
		k := r.parts[ref]
		some := k.any.without(nil, k.common)
		e := wire.RoundEntry{Ref: ref, Common: k.common.encode(0), Some: some.encode(0)}
		encoded = wire.AppendRoundEntry(encoded, &e, len(k.common), len(some))
	}
	m := wire.Round{Set: r.set, Number: r.number, Wall: r.wall, Members: r.taken}
	m.SetEntries(encoded)
	r.cfg.Out.Open(to.ID, to.Addr, to.Lane)
	r.cfg.Out.Add(&m)
}

// receive handles the message of a round: it joins what others know with what this node has. If the
// peer lacks something of that, it gets an answer.
func (r *round) receive(now member.Time, from effect.Peer, m *wire.Round) {
	if r.cfg.Members == nil {
		return
	}
	hash, members, present := r.members()
	if m.Set != hash || len(m.Members) != (len(present)+7)/8 || r.abstains(now) {
		return // this node or the peer does not yet know all members
	}
	if r.set == hash && m.Number > r.number+roundLeap {
		return
	}
	if r.set != hash || m.Number > r.number || r.parts == nil {
		r.begin(now, hash, len(present), m.Number)
		r.next = now.Add(roundStep)
	}
	if m.Number == r.number && !r.done {
		if exceeds(m.Members, r.taken) { // otherwise each of its parts is here already
			r.join(now, m)
		}
		r.takePart(now, present)
		r.end(now, members, present)
	}
	if m.Number < r.number || exceeds(r.taken, m.Members) {
		r.send(from)
	}
}

// exceeds reports whether bitmap a has a member that b lacks. Both have the same length.
func exceeds(a, b []byte) bool {
	for i := range a {
		if a[i]&^b[i] != 0 {
			return true
		}
	}
	return false
}

// join joins the knowledge in a message with that of this node.
func (r *round) join(now member.Time, m *wire.Round) {
	fresh := !slices.ContainsFunc(r.taken, func(b byte) bool { return b != 0 })
	met := make(map[wire.Ref]bool, len(r.parts))
	for e := (wire.RoundEntry{}); m.Next(&e); {
		common := decodeRuns(nil, e.Common)
		some := decodeRuns(slices.Clone(common), e.Some)
		met[e.Ref] = true
		k := r.parts[e.Ref]
		if k == nil {
			k = &knowledge{}
			r.parts[e.Ref] = k
			if fresh {
				k.common = common
			}
		}
		k.join(common, some)
	}
	for ref, k := range r.parts { //purity:ok each is changed by itself
		if !met[ref] {
			k.common = nil
		}
	}
	for i, b := range m.Members {
		if b&^r.taken[i] != 0 {
			r.taken[i], r.moved, r.next = r.taken[i]|b, now, min(r.next, now.Add(roundStep))
		}
	}
	r.wall = min(r.wall, m.Wall)
}

// end ends the round if all present members have taken part, and this node knows every write that any of
// them knew. It then soon forgets what all members have seen. It reports whether the round is over.
func (r *round) end(now member.Time, members, present []Member) bool {
	taken := 0
	for i := range present {
		taken += int(r.taken[i/8] >> (i % 8) & 1)
	}
	if taken < len(present) || r.done {
		return r.done
	}
	for ref, k := range r.parts { //purity:ok true if it is so of each
		if o := r.context.byRef[ref]; o == nil && len(k.any) > 0 || o != nil && len(k.any.without(nil, o.known)) > 0 {
			return false // a missing write may be older than a deletion, and must not arrive after that is forgotten
		}
	}
	// While nothing changes, each round names all that the last one did. Otherwise two origins could be
	// left out in turn, and no round would settle.
	unchanged := r.ended == r.standing(r.set, r.ended.waived)
	r.dropExpired(now, r.wall, len(present))
	r.absent.onRound(r.parts, present, members)
	for _, o := range r.context.origins {
		o.wanted = r.parts[o.ref] != nil && (unchanged || r.differs(o))
	}
	r.endLeases(now, members)
	awaited := r.awaited(now, members, present)
	r.conclude(r.absent.seenByAll(r.parts, present, awaited))
	r.ended, r.settled = r.standing(r.set, len(members)-len(awaited)), false
	r.done, r.next = true, now.Add(readTime)
	return true
}

// standing returns how things stand with a set of members.
func (r *round) standing(set uint64, waived int) standing {
	return standing{set, r.context.hash, r.keys.garbage, waived}
}

// differs reports whether this node knows a write of an origin that not all in the round have named.
func (r *round) differs(o *origin) bool {
	k := r.parts[o.ref]
	return k == nil || len(o.known.without(nil, k.common)) > 0
}

// useless reports whether another round would forget nothing: what is left waits for a dead member, or for
// the slowest clock.
func (r *round) useless(now member.Time, set uint64, members, present []Member) bool {
	wall := r.wall + uint64(now.Sub(r.begun).Milliseconds())
	aged := now.Sub(r.begun) >= roundAgain
	unchanged := r.ended == r.standing(set, len(members)-len(r.awaited(now, members, present)))
	return r.done && r.settled && unchanged && !aged && len(r.lapsed(now, wall, len(present))) == 0
}
