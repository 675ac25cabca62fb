package loading

import (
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
	// firstSources is how many starting members a node fetches from. One would do if all had kept
	// their disks.
	firstSources = 8
	// grace is how long a node that was first stays loaded while it fetches from a loaded member.
	// Most such members have joined through it, and bring only their own metadata.
	grace = 250 * time.Millisecond
	// retryMin is how long a fetch may be unanswered or make no progress before the next member is asked.
	// It doubles up to retryMax, since on a slow link the answer waits behind the data.
	retryMin, retryMax = 2 * time.Second, 8 * time.Second
	// fruitlessMax is how many fetches members must answer without any progress before the node
	// concludes that it cannot hold the rest, as when its store of facts is full.
	fruitlessMax = 3
)

// Machine decides whether one run of a node is loaded. It is not safe for concurrent use.
type Machine struct {
	begun   member.Time
	first   bool // the node has counted as loaded without having met a loaded member
	final   bool
	refused bool // see Refuse

	members int         // in the last step
	changed member.Time // when that number last changed
	company member.Time // when it last rose from 0
	metAll  bool        // the peers of the last run have all been members in this one

	loaded  []member.NodeID // the loaded members in the last step that had any
	present bool            // the last step had some
	metAt   member.Time     // since when
	lastMet member.Time     // when one was last seen; begun if none was

	fetcher fetcher
	fetched []member.NodeID // starting members of which the node has everything
}

// New returns the machine of a node that starts now.
func New(now member.Time) *Machine { return &Machine{begun: now, lastMet: now} }

// Refuse says whether a node that has never been in a cluster was refused for a key that it lacks. It then
// does not become first, nor do those that it meets. The refusal is not authenticated, so it ends no readiness.
func (m *Machine) Refuse(refused bool) { m.refused = refused }

// Step decides. Call it at once after New, and then every few ten milliseconds until the decision is
// final. now must not go backwards.
func (m *Machine) Step(now member.Time, s Sight) Decision {
	if m.final {
		return Decision{Final: true}
	}
	if len(s.Members) != m.members {
		if m.members == 0 {
			m.company = now
		}
		m.members, m.changed = len(s.Members), now
	}
	m.metAll = m.metAll || s.Missing == 0
	loaded := idsOf(s.Members, func(o Member) bool { return o.Mark == Unmarked })
	if present := len(loaded) > 0; present != m.present {
		m.present, m.metAt, m.fetcher = present, now, fetcher{turn: m.fetcher.turn}
	}
	switch {
	case m.present:
		m.loaded, m.lastMet = loaded, now
		return m.follow(now, &s, loaded)
	case m.first:
		return Decision{}
	}
	return m.begin(now, &s)
}

// follow fetches from the members that are loaded.
func (m *Machine) follow(now member.Time, s *Sight, loaded []member.NodeID) (d Decision) {
	f := &m.fetcher
	var complete bool
	d.Fetch, complete = f.step(now, s.Fetch, loaded)
	stalled := f.stalled(now)
	switch {
	case complete, stalled && f.fruitless >= fruitlessMax && !s.Fetch.Arriving:
		m.final = true
		return Decision{Final: true}
	case m.first && (!f.received || now.Sub(m.metAt) < grace || stalled):
		return d
	case stalled:
		d.Err = Error{ErrStalled, Everything}
	default:
		d.Err = Error{ErrLoading, Nothing}
	}
	if d.Mark = s.Mark; d.Mark == Unmarked { // which mark it is matters only while nobody is loaded
		d.Mark = Starting
	}
	return d
}

// begin decides whether the node may be first, since no member is loaded.
func (m *Machine) begin(now member.Time, s *Sight) Decision {
	alone, shows := len(s.Members) == 0, Nothing
	if now.Sub(m.begun) >= FactsAfter && m.loaded == nil {
		shows = Facts
	}
	expected := m.expected(s)
	switch {
	case m.refused:
		return Decision{Err: Error{ErrRefused, Nothing}, Mark: Refused}
	case slices.ContainsFunc(s.Members, func(o Member) bool { return o.Mark == Refused }):
		return Decision{Err: Error{ErrRefused, Nothing}, Mark: Starting}
	case expected != nil && now.Sub(m.lastMet) < Patience:
		return Decision{Err: Error{expected, shows}, Mark: Searching}
	case alone && (s.NoSeed || m.loaded != nil):
		return Decision{Err: Error{expected, Everything}, Mark: Starting}
	case alone:
		m.first = true
		return Decision{}
	case now.Sub(m.changed) < settle,
		now.Sub(m.company) < Patience && slices.ContainsFunc(s.Members, func(o Member) bool { return o.Mark == Searching }):
		m.fetcher = fetcher{turn: m.fetcher.turn}
		return Decision{Err: Error{ErrStarting, shows}, Mark: Starting}
	}
	return m.gather(now, s)
}

// expected returns whom the node itself waits for; nil if nobody.
func (m *Machine) expected(s *Sight) error {
	// A loaded member that is still there has restarted, or its mark came late.
	gone := func(id member.NodeID) bool {
		return !slices.ContainsFunc(s.Members, func(o Member) bool { return o.ID == id })
	}
	switch {
	case slices.ContainsFunc(m.loaded, gone):
		return ErrLost
	case s.NoSeed:
		return ErrNoSeed
	case s.Missing > 0 && (!m.metAll || len(s.Members) == 0): // a peer that came and died is not late
		return ErrPeers
	}
	return nil
}

// gather fetches from starting members, one after another, and then makes the node first.
func (m *Machine) gather(now member.Time, s *Sight) Decision {
	left := idsOf(s.Members, func(o Member) bool { return !slices.Contains(m.fetched, o.ID) })
	if len(left) == 0 || len(m.fetched) >= firstSources || m.fetcher.stalled(now) {
		m.first = true
		return Decision{}
	}
	ask, complete := m.fetcher.step(now, s.Fetch, left)
	if complete {
		m.fetched, m.fetcher = append(m.fetched, m.fetcher.source), fetcher{}
		return m.gather(now, s)
	}
	return Decision{Err: Error{ErrLoading, Nothing}, Mark: Starting, Fetch: ask}
}

func idsOf(members []Member, wanted func(Member) bool) (ids []member.NodeID) {
	for _, o := range members {
		if wanted(o) {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// fetcher asks members in turn until a fetch is complete.
type fetcher struct {
	source    member.NodeID // the member that was asked last; zero: none was
	turn      int           // which of the candidates is asked next
	asked     member.Time
	pause     time.Duration // without progress, until the next member is asked
	progress  uint64        // as last seen
	moved     member.Time   // when there was progress last, or the first member was asked
	received  bool          // there was progress
	fruitless int           // fetches that were answered since then
}

// step returns the member to ask now, if any, and whether the fetch is complete. A fetch counts only
// if its source is still a candidate: its mark may have arrived with the answer.
func (f *fetcher) step(now member.Time, state Fetch, candidates []member.NodeID) (ask member.NodeID, complete bool) {
	switch {
	case f.source.IsZero():
		f.progress, f.moved, f.pause = state.Progress, now, retryMin
	case state.Progress != f.progress:
		f.progress, f.moved, f.received, f.fruitless = state.Progress, now, true, 0
	}
	if slices.Contains(candidates, f.source) {
		since := f.asked
		if state.Answered { // before that, progress may come from others while the request is lost
			since = max(since, f.moved)
		}
		// Even with progress a fetch is renewed: the source may have forgotten what it named.
		if state.Complete || now.Sub(since) < f.pause && now.Sub(f.asked) < Patience {
			return member.NodeID{}, state.Complete
		}
		if state.Answered && !state.Arriving {
			f.fruitless++
		}
		f.turn, f.pause = f.turn+1, min(2*f.pause, retryMax)
	}
	f.source, f.asked = candidates[f.turn%len(candidates)], now
	return f.source, false
}

// stalled reports whether nothing has arrived for too long.
func (f *fetcher) stalled(now member.Time) bool {
	return !f.source.IsZero() && now.Sub(f.moved) >= Patience
}
