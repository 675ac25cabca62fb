package catchup

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// Patience is how long a node waits for members that it expects, and for progress. Hosts that
	// boot together are seldom further apart, and a join is tried several times meanwhile.
	Patience = 30 * time.Second
	// FactsAfter is how long a node looks for a loaded member before it shows its own facts.
	FactsAfter = 5 * time.Second

	// settle is how long the number of members must stay the same before starting members decide
	// that nobody is loaded. The answers to joins that were made together arrive within it.
	settle = 300 * time.Millisecond
	// gatherMax is how many starting members a node fetches from. One would do if all had kept
	// their disks.
	gatherMax = 8
	// grace is how long a node that is loaded but not settled stays so while it fetches from a loaded member.
	// Most such members have joined through it, and bring only their own metadata.
	grace = 250 * time.Millisecond
	// turnMax is how long a new node leaves the founding to the new member with the lowest ID. If each
	// founded a cluster, all but one would have to sync again a moment after they were ready.
	turnMax = 3 * time.Second
	// saveMax is how long a founder waits for its disk before it tells the members all the same. It is enough for
	// two syncs of a slow disk, and one that hangs delays the other new nodes by this much.
	saveMax = 500 * time.Millisecond
)

// Sight is what a node knows at one moment.
type Sight struct {
	// Members are the other live members, those of its zone first, in the order in which the node met them.
	Members []Member
	// Found says what has become of its seeds and former peers. It counts only while no member is a source.
	Found Found
	// Refused is set if a node of the cluster uses a key that this node lacks. That is not authenticated, so
	// it only keeps a node that has never seen a cluster from founding one, and those that it meets.
	Refused bool
	// Mark is what the node has published.
	Mark Mark
	// Fetch is the state of the last fetch that a [Decision] has asked for.
	Fetch Fetch
	// HasFacts is set if the node has ever held a shared fact.
	HasFacts bool
	// HasAll is set if the answer to its join is taken for all that there is. It then fetches only once.
	HasAll bool
	// MustSave is set if the node has a disk that has not answered [Status.AwaitsDisk].
	MustSave bool
	// Wall is the time in nanoseconds since 1970.
	Wall int64
}

// Member is another live member, with what it has published.
type Member struct {
	ID    member.NodeID
	Mark  Mark
	Saved Saved // zero for a member of release 0.5
	// Brings is set if it came with the data of another cluster.
	Brings bool
	// Empty is set if it has gone on without a source, has no facts but those that members of a cluster may have sent,
	// and has not compared with a loaded member since.
	Empty bool
	// Unread is set if some or all of its metadata is not here, or it has not published its state yet, so that it may have a mark after all.
	Unread bool
	// Tells is set if its release publishes a founding whenever it has data. Until that is here, it has shown none.
	Tells bool
}

// Decision is what the node has to do after a step.
type Decision struct {
	Status
	// Mark is to be published, if it differs from [Sight.Mark].
	Mark Mark
	// Publish is the value for [SavedKey], if any. It is to be published before the mark.
	Publish []byte
	// Fetch is the member to ask for all that it knows; zero means none. A fetch replaces the one
	// before it.
	Fetch member.NodeID
}

// Machine decides whether one run of a node is loaded. It is not safe for concurrent use.
type Machine struct {
	id      member.NodeID
	state   State
	settled bool // see Status.Settled; in the other states, the node has been settled before
	saved   Saved
	left    bool // it has been loaded in this run, and has met an older cluster since
	founded bool // it has founded its cluster in this run, so members of that have nothing from before, unless they say so
	brings  bool // see Member.Brings
	blank   bool // it had no facts when it last had no member that may have seen a cluster

	hasFacts bool            // in the last step
	met      Founding        // a bound for the founding of its sources, from when they appeared
	members  int             // in the last step
	sources  []member.NodeID // those of the last step that had any
	sure     bool            // the metadata of one of them was here
	fetcher  fetcher
	fetched  []member.NodeID // starting members of which the node has everything

	// The timers, as the times at which they end.
	hideFacts member.Time // FactsAfter from the start
	await     member.Time // Patience from the start, or from when a source was last seen
	company   member.Time // Patience from when the node was last alone
	settling  member.Time // settle from the last change of the number of members
	grace     member.Time // grace from when sources appeared; 0 while there are none
	turn      member.Time // turnMax from when the node could have founded a cluster; 0 before
	saving    member.Time // saveMax from when it has founded one; 0 before, and once the disk has answered
}

// New returns the machine of a node that has started at a time.
func New(begun member.Time, id member.NodeID, saved Saved) *Machine {
	return &Machine{id: id, saved: saved, hideFacts: begun.Add(FactsAfter), await: begun.Add(Patience)}
}

// Step decides. Call it when the sight may have changed, and at the [Machine.Deadline]. now must not go backwards.
func (m *Machine) Step(now member.Time, s *Sight) Decision {
	switch {
	case m.saved.State != Unsure:
	case s.HasFacts:
		m.saved = Saved{Syncing, noLaterThan(s.Wall)}
	default:
		m.saved.State = Searching
	}
	m.hasFacts = s.HasFacts
	if !s.has(Member.mayHaveSeenCluster) {
		m.blank = !s.HasFacts
	}
	if m.members == 0 {
		m.company = now.Add(Patience)
	}
	if len(s.Members) != m.members {
		m.members, m.settling = len(s.Members), now.Add(settle)
	}
	sources, founding := m.sourcesOf(s)
	hasSources := len(sources) > 0
	if hadSources := m.grace != 0; hadSources != hasSources {
		m.grace, m.await, m.fetcher = 0, now.Add(Patience), fetcher{turn: m.fetcher.turn}
		if hasSources {
			m.met = noLaterThan(s.Wall)
		}
	}
	var d Decision
	switch {
	case hasSources:
		m.sources, m.grace = sources, cmp.Or(m.grace, now.Add(grace))
		m.sure = s.has(func(o Member) bool { return !o.Unread && m.IsSource(o) })
		d = m.follow(now, s, founding)
	case m.state != Loaded:
		m.state = Searching
		d = m.search(now, s)
	}
	d.Settled, d.Saved = m.settled && d.Err == nil, m.saved
	if !s.MustSave {
		m.saving = 0
	}
	switch {
	case d.Err == nil && now < m.saving:
		// Members save that they need the data of this cluster. If all crashed before any disk says that it has
		// that, they would wait for ever.
		d.AwaitsDisk, d.Mark = true, MarkSearching
	case m.saved.State == Loaded, m.saved.State == Syncing && !hasSources:
		// That a node has a part matters to others only if they have no source either.
		d.Publish = m.published()
	}
	if hasSources && m.saved.State == Searching { // facts may arrive before it is certain that their sender is loaded
		d.Saved.State = Unsure
	}
	return d
}

// Deadline returns when a step may decide differently on the same sight.
func (m *Machine) Deadline(now member.Time) member.Time {
	fetch := m.fetcher.deadlines()
	timers := append(fetch[:], m.grace, m.saving)
	if m.state == Searching {
		timers = append(timers, m.hideFacts, m.await, m.company, m.settling, m.turn)
	}
	next := member.Never
	for _, at := range timers {
		if at > now && (at != m.company || m.members > 0) {
			next = min(next, at)
		}
	}
	return next
}

// IsEmpty reports whether [Member.Empty] holds for this node. Its first fact then needs a step, and so does being left alone with facts.
func (m *Machine) IsEmpty() bool { return m.state == Loaded && !m.settled && m.blank }

// IsSource reports whether the node would sync from a member now.
func (m *Machine) IsSource(o Member) bool {
	switch {
	case o.Mark != Unmarked:
		return false
	case m.state == Loaded && m.settled:
		return o.Saved.Founding.before(m.saved.Founding)
	case o.Empty && m.needsOtherThan(o.Saved.Founding):
		return false
	}
	return !o.Saved.Founding.known() || m.saved.takes(o.Saved.Founding)
}

// needsOtherThan reports whether the node is known to need the data of another cluster than f.
func (m *Machine) needsOtherThan(f Founding) bool {
	own := m.saved.Founding
	if m.saved == Presumed(true) {
		return m.hasFacts && f != ancient()
	}
	isSame := own.Time == f.Time && own.Node == f.Node
	return m.saved.State == Syncing && own.named().known() && !isSame
}

// sourcesOf returns the sources of the oldest cluster with its founding, and after them those that name none.
func (m *Machine) sourcesOf(s *Sight) (sources []member.NodeID, oldest Founding) {
	var unnamed []member.NodeID
	for _, o := range s.Members {
		switch f := o.Saved.Founding; {
		case !m.IsSource(o):
		case !f.known():
			unnamed = append(unnamed, o.ID)
		case f.before(oldest):
			sources, oldest = append(sources[:0], o.ID), f
		case f == oldest:
			sources = append(sources, o.ID)
		}
	}
	return append(sources, unnamed...), oldest
}

// follow fetches from the sources.
func (m *Machine) follow(now member.Time, s *Sight, founding Founding) Decision {
	f := &m.fetcher
	if m.saved.State != Searching && founding.known() && founding != m.saved.Founding {
		m.brings = m.brings || m.settled || s.HasFacts
	}
	// Empty members have nothing for which the node would have to wait if they went away.
	isOlder := m.saved.Founding.known() && founding.before(m.saved.Founding)
	if isOlder && s.has(func(o Member) bool { return o.Saved.Founding == founding && !o.Empty }) { // what the node has is no longer the whole
		m.state, m.saved, m.left = Syncing, Saved{Syncing, founding}, m.left || m.state == Loaded
	}
	if m.founded && m.state == Loaded && founding == m.saved.Founding && !s.has(func(o Member) bool { return o.Brings }) {
		m.becomeSettled(founding)
		return Decision{}
	}
	hasAsked := !f.source.IsZero()
	ask, complete := f.step(now, s.Fetch, m.sources)
	wouldRepeat := hasAsked && !ask.IsZero()
	complete = complete || (wouldRepeat && s.HasAll)
	// A member that names no founding may only seem to be loaded, until its metadata is here.
	answeredInFull := ask.IsZero() && s.Fetch.Answered && !s.Fetch.Partial
	isCertain := founding.known() || answeredInFull
	if isCertain && m.saved.State != Loaded {
		m.saved = Saved{Syncing, cmp.Or(founding, m.saved.Founding, m.met)}
	}
	// Which mark the node has matters only while nobody is loaded.
	stalled, mark := f.stalled(now), cmp.Or(s.Mark, MarkStarting)
	lacksData := f.received && (s.Fetch.Arriving || s.has(m.mayBringData))
	switch {
	case complete, stalled && f.fruitless >= fruitlessMax && !s.Fetch.Arriving:
		m.becomeSettled(founding)
		return Decision{}
	case m.state == Loaded && (!lacksData || now < m.grace || stalled):
		return Decision{Fetch: ask}
	case m.state != Loaded:
		m.state = Syncing
	}
	// The founding that it has published keeps members from loading from it, except those of release 0.5. So
	// a small sync needs no mark.
	if s.Mark == Unmarked && m.left && now < m.grace {
		mark = Unmarked
	}
	err := Error{Cause: ErrLoading}
	if stalled {
		err = Error{ErrStalled, Everything, true}
	} else if m.settled {
		err.Shows = Everything
	}
	return Decision{Status: Status{Err: err}, Mark: mark, Fetch: ask}
}

// mayBringData reports whether a member is a source that may have data. What arrives beside other sources is the
// records of nodes that join, and a founder that waited for a thousand of those would keep them all from loading.
func (m *Machine) mayBringData(o Member) bool {
	return m.IsSource(o) && (o.Saved.Founding.known() || !o.Tells)
}

func (m *Machine) becomeSettled(founding Founding) {
	m.state, m.settled, m.saved = Loaded, true, Saved{Loaded, cmp.Or(founding, m.saved.Founding.named(), ancient())}
	m.sources, m.grace, m.fetcher = nil, 0, fetcher{}
}

func waits(err Error, mark Mark) Decision { return Decision{Status: Status{Err: err}, Mark: mark} }

// search is the founding rule, for a node without a source.
func (m *Machine) search(now member.Time, s *Sight) Decision {
	// A source that is still there has restarted, or its mark came late.
	present := s.idsOf(func(o Member) bool { return slices.Contains(m.sources, o.ID) })
	lost := len(present) < len(m.sources)
	if !lost && !m.sure { // they have only seemed to be sources, so their end means nothing
		m.sources = m.sources[:0]
	}
	switch { // if there is a cluster, anti-entropy brings its data in any order
	case m.saved.State != Searching:
	case s.has(func(o Member) bool { return o.Saved.State != Searching }):
		m.saved.State = Syncing // without a bound, since a cluster may just be founded by a clock that is ahead
	case lost && (m.sure || s.HasFacts):
		m.saved = Saved{Syncing, m.met}
	}
	// A loaded member that is no source is of a younger cluster. It denies this one's keys for as long as this node waits.
	isAwaited := m.saved.State == Loaded && s.has(Member.isLoaded)
	alone, patient := len(s.Members) == 0, now < m.await && !isAwaited
	why := Error{Cause: m.expected(s, lost, patient)}
	switch {
	case errors.Is(why.Cause, ErrNoName) || m.settled: // there is no address that could answer soon, or it has served until now
		why.Shows = Everything
	case now >= m.hideFacts && m.sources == nil:
		why.Shows = Facts
	}
	switch {
	case s.Refused && m.saved.State == Searching:
		return waits(Error{Cause: ErrRefused}, MarkRefused)
	case s.has(func(o Member) bool { return o.Mark == MarkRefused }):
		return waits(Error{Cause: ErrRefused}, MarkStarting)
	case m.saved.State == Syncing:
		return waits(partial(s, why, patient), MarkStarting)
	case why.Cause != nil && patient:
		why.Stuck = errors.Is(why.Cause, ErrNoName)
		return waits(why, MarkSearching)
	case alone && why.Cause != nil:
		return waits(Error{why.Cause, Everything, true}, MarkStarting)
	}
	why.Cause = ErrStarting
	othersSearch := now < m.company && s.has(func(o Member) bool { return o.Mark == MarkSearching })
	if !alone && (now < m.settling || othersSearch) {
		m.fetcher = fetcher{turn: m.fetcher.turn}
		return waits(why, MarkStarting)
	}
	if ask, done := m.gather(now, s); !done {
		return Decision{Status: Status{Err: Error{Cause: ErrLoading}}, Mark: MarkStarting, Fetch: ask}
	}
	m.turn = cmp.Or(m.turn, now.Add(turnMax))
	if m.saved.State == Searching && now < m.turn && s.has(func(o Member) bool { return o.ID.Compare(m.id) < 0 }) {
		return waits(why, MarkStarting)
	}
	if m.saved.State == Searching {
		m.saving = now.Add(saveMax)
	}
	m.goOn(s.Wall)
	return Decision{}
}

// expected returns whom the node itself waits for; nil if nobody.
func (m *Machine) expected(s *Sight, lost, patient bool) error {
	isNew, hasSeed := m.saved.State != Loaded, s.Found.Met && len(s.Members) > 0
	switch {
	case lost:
		return ErrLost
	case s.Found.Seeded && !hasSeed:
		return ErrNoSeed
	case s.Found.Missing && patient:
		return ErrPeers
	case s.Found.Nameless && isNew && !hasSeed: // a node that was loaded takes such a name for hosts that are gone
		if s.Found.EmptyList {
			return ErrEmptyList
		}
		return ErrNoName
	case s.Found.Silent && isNew: // a node that was loaded knows its peers better than its seeds do
		return ErrSilent
	}
	return nil
}

// partial returns the error of a node that has not finished its first sync, and has no source. why is what it
// would say otherwise.
func partial(s *Sight, why Error, patient bool) Error {
	returns := s.has(func(o Member) bool { return o.Mark != Unmarked && o.Saved.State == Loaded })
	switch {
	case returns:
		why.Cause = ErrStarting
	case why.Cause == nil || (!patient && len(s.Members) > 0):
		why.Cause = ErrLost
	}
	if !patient {
		why.Shows = Everything
	}
	why.Stuck = !patient || errors.Is(why.Cause, ErrLost) || errors.Is(why.Cause, ErrNoName)
	return why
}

// gather fetches from the members, one after another. None of them has data of a cluster that this node has never
// held in full, so it can do without one that does not answer.
func (m *Machine) gather(now member.Time, s *Sight) (ask member.NodeID, done bool) {
	left := s.idsOf(func(o Member) bool { return !slices.Contains(m.fetched, o.ID) })
	if len(left) == 0 || len(m.fetched) >= gatherMax || m.fetcher.stalled(now) {
		return ask, true
	}
	ask, complete := m.fetcher.step(now, s.Fetch, left)
	if complete {
		m.fetched, m.fetcher = append(m.fetched, m.fetcher.source), fetcher{}
		return m.gather(now, s)
	}
	return ask, false
}

// goOn makes the node loaded with what it has.
func (m *Machine) goOn(wall int64) {
	f := m.saved.Founding
	switch {
	case m.saved.State == Loaded:
		f = cmp.Or(f, ancient())
	case m.saved.State != Searching:
		f = cmp.Or(f, noLaterThan(wall))
		f.Gaps = min(f.Gaps, 254) + 1 // younger than members that have it all, so that it syncs if they return
	default:
		f, m.founded = Founding{Time: wall, Node: binary.BigEndian.Uint64(m.id[:])}, true
	}
	m.state, m.settled, m.saved, m.fetcher = Loaded, false, Saved{Loaded, f}, fetcher{}
}

// Bootstrap is an operator's decision that the node goes on with what it has. The next step shows the result. If
// there are sources, which do not send what they have, the node stays in their cluster.
func (m *Machine) Bootstrap(s *Sight) {
	if sources, founding := m.sourcesOf(s); len(sources) > 0 {
		m.becomeSettled(founding)
		return
	}
	if m.saved.State == Syncing && !m.saved.Founding.named().known() { // members that know more would wait on
		m.saved.Founding = cmp.Or(s.oldestAwaited(), m.saved.Founding)
	}
	m.goOn(s.Wall)
}

func (o Member) isLoaded() bool { return o.Mark == Unmarked && !o.Unread && o.Saved.State == Loaded }

// mayHaveSeenCluster is false for a member that is known to be new, whose facts can only come from its clients.
func (o Member) mayHaveSeenCluster() bool {
	return o.Mark == Unmarked || o.Unread || o.Saved.State != Searching
}

// oldestAwaited returns the oldest cluster of which members have a part; zero if they name none.
func (s *Sight) oldestAwaited() (oldest Founding) {
	for _, o := range s.Members {
		if o.Saved.State == Syncing && o.Saved.Founding.before(oldest) {
			oldest = o.Saved.Founding
		}
	}
	return oldest
}

func (s *Sight) has(wanted func(Member) bool) bool { return slices.ContainsFunc(s.Members, wanted) }

func (s *Sight) idsOf(wanted func(Member) bool) (ids []member.NodeID) {
	for _, o := range s.Members {
		if wanted(o) {
			ids = append(ids, o.ID)
		}
	}
	return ids
}
