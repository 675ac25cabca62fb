package loading

import (
	"cmp"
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
	// concludes that it cannot hold the rest of the facts, as when its store is full. Those that lack metadata do not count.
	fruitlessMax = 3
)

// Machine decides whether one run of a node is loaded. It is not safe for concurrent use.
type Machine struct {
	// Refused is set while a node that has never been in a cluster is refused for a key that it lacks. It then
	// does not become first, nor do those that it meets. The refusal is not authenticated, so it ends no readiness.
	Refused bool
	// Unnamed is set while all seeds but the node itself are names that do not exist.
	Unnamed bool

	state   state
	members int             // in the last step
	loaded  []member.NodeID // the loaded members in the last step that had any
	present bool            // the last step had some
	fetcher fetcher
	fetched []member.NodeID // starting members of which the node has everything

	// The timers, as the times at which they end.
	hideFacts member.Time // FactsAfter from the start
	await     member.Time // Patience from the start, or from when a loaded member was last seen
	company   member.Time // Patience from when the node was last alone
	settling  member.Time // settle from the last change of the number of members
	grace     member.Time // grace from when loaded members appeared
}

type state uint8

const (
	waiting state = iota
	first         // counts as loaded without having met a loaded member
	final
)

// New returns the machine of a node that has started at a time.
func New(begun member.Time) *Machine {
	return &Machine{hideFacts: begun.Add(FactsAfter), await: begun.Add(Patience)}
}

// Step decides. Call it every few ten milliseconds until the decision is final. now must not go backwards.
func (m *Machine) Step(now member.Time, s Sight) Decision {
	if m.members == 0 {
		m.company = now.Add(Patience)
	}
	if len(s.Members) != m.members {
		m.members, m.settling = len(s.Members), now.Add(settle)
	}
	loaded := s.marked(Unmarked)
	if present := len(loaded) > 0; present != m.present {
		m.present, m.grace, m.fetcher = present, now.Add(grace), fetcher{turn: m.fetcher.turn}
	}
	switch {
	case m.state != final && m.present:
		m.loaded, m.await = loaded, now.Add(Patience)
		return m.follow(now, &s, loaded)
	case m.state == waiting:
		return m.begin(now, &s)
	}
	return Decision{Final: m.state == final}
}

// follow fetches from the members that are loaded.
func (m *Machine) follow(now member.Time, s *Sight, loaded []member.NodeID) Decision {
	f := &m.fetcher
	ask, complete := f.step(now, s.Fetch, loaded)
	// Which mark the node has matters only while nobody is loaded.
	stalled, mark := f.stalled(now), cmp.Or(s.Mark, Starting)
	switch {
	case complete, stalled && f.fruitless >= fruitlessMax && !s.Fetch.Arriving:
		m.state = final
		return Decision{Final: true}
	case m.state == first && (!f.received || now < m.grace || stalled):
		return Decision{Fetch: ask}
	case stalled:
		return Decision{Err: Error{ErrStalled, Everything}, Mark: mark, Fetch: ask}
	}
	return Decision{Err: Error{ErrLoading, Nothing}, Mark: mark, Fetch: ask}
}

// begin decides whether the node may be first, since no member is loaded.
func (m *Machine) begin(now member.Time, s *Sight) Decision {
	alone, expected, shows := len(s.Members) == 0, m.expected(now, s), Nothing
	if errors.Is(expected, ErrNoName) {
		shows = Everything // there is no address that could answer soon
	} else if now >= m.hideFacts && m.loaded == nil {
		shows = Facts
	}
	switch {
	case m.Refused:
		return Decision{Err: Error{ErrRefused, Nothing}, Mark: Refused}
	case len(s.marked(Refused)) > 0:
		return Decision{Err: Error{ErrRefused, Nothing}, Mark: Starting}
	case expected != nil && now < m.await:
		return Decision{Err: Error{expected, shows}, Mark: Searching}
	case alone && (s.NoSeed || m.loaded != nil):
		return Decision{Err: Error{expected, Everything}, Mark: Starting}
	case !alone && (now < m.settling || now < m.company && len(s.marked(Searching)) > 0):
		m.fetcher = fetcher{turn: m.fetcher.turn}
		return Decision{Err: Error{ErrStarting, shows}, Mark: Starting}
	}
	return m.gather(now, s)
}

// expected returns whom the node itself waits for; nil if nobody.
func (m *Machine) expected(now member.Time, s *Sight) error {
	// A loaded member that is still there has restarted, or its mark came late.
	still := idsOf(s.Members, func(o Member) bool { return slices.Contains(m.loaded, o.ID) })
	switch {
	case len(still) < len(m.loaded):
		return ErrLost
	case s.NoSeed && !m.Unnamed:
		return ErrNoSeed
	case s.Missing > 0 && now < m.await:
		return ErrPeers
	case s.NoSeed:
		return ErrNoName
	}
	return nil
}

// gather fetches from starting members, one after another, and then makes the node first.
func (m *Machine) gather(now member.Time, s *Sight) Decision {
	left := idsOf(s.Members, func(o Member) bool { return !slices.Contains(m.fetched, o.ID) })
	if len(left) == 0 || len(m.fetched) >= firstSources || m.fetcher.stalled(now) {
		m.state = first
		return Decision{}
	}
	ask, complete := m.fetcher.step(now, s.Fetch, left)
	if complete {
		m.fetched, m.fetcher = append(m.fetched, m.fetcher.source), fetcher{}
		return m.gather(now, s)
	}
	return Decision{Err: Error{ErrLoading, Nothing}, Mark: Starting, Fetch: ask}
}

func (s *Sight) marked(mark Mark) []member.NodeID {
	return idsOf(s.Members, func(o Member) bool { return o.Mark == mark })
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
		if state.Answered && !state.Partial && !state.Arriving {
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
