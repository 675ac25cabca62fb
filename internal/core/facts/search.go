package facts

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// search finds out whether writes are lost that their writer can no longer send. It asks each live member for its
// vector. The node is behind until the writes are here, or each member has shown that it lacks them too, or is out of reach.
//
// Waiting for a write that no longer exists would leave every member stale for ever. A node cannot see that it lacks
// the first writes of a process that it has never met, since their numbers begin at a random point. Anti-entropy still
// brings them.
type search struct {
	cfg     *Config
	context *context

	sought  map[wire.Ref]runs // nil unless a search runs
	covered uint64            // the slices of those origins
	// candidates are the members that may have a sought write, in the order in which they are asked. If all is set, the
	// next review replaces them by all live members.
	candidates []candidate
	all        bool
	next       member.Time  // of questions
	found      effect.Timer // runs after a holder has answered
}

type candidate struct {
	id         member.NodeID
	ask        member.Time // when
	unanswered int         // questions in a row
}

const (
	// A search asks searchBatch members in each searchStep, and so a thousand in 8 s.
	searchBatch = 32
	searchStep  = 250 * time.Millisecond
	// searchRestMax bounds a pause for congestion, since the node stays behind although the congestion ends.
	searchRestMax = 15 * time.Second
	// A member is asked every searchRetry, and is out of reach after searchTries questions without an answer. If
	// 30 % of the packets are lost, that is wrong once in 800 times, until its next vector comes.
	searchRetry = time.Second
	searchTries = 10
)

func (s *search) running() bool { return s.sought != nil }

// askAll looks for some writes at all members.
func (s *search) askAll(ref wire.Ref, missing runs) {
	if len(missing) > 0 {
		s.add(ref, missing)
		s.all = true
	}
}

func (s *search) add(ref wire.Ref, missing runs) {
	if s.sought == nil {
		s.sought = make(map[wire.Ref]runs)
	}
	all := s.sought[ref]
	for _, r := range missing {
		all.add(r)
	}
	s.sought[ref] = all
	s.covered |= 1 << ref.Slice()
}

// onVector notes what a member has, and reports whether that includes a sought write. A write that was given up is
// sought again, since its holder may have been away.
func (s *search) onVector(now member.Time, from member.NodeID, v wire.Vector) (holds bool) {
	for e := (wire.VectorEntry{}); v.Next(&e); {
		lacked := s.context.unknown(e.Ref, runsOf(&e))
		if len(lacked) == 0 || lacked.top() == wire.SeqMax { // a closed epoch names numbers that were never used
			continue
		}
		o := s.context.byRef[e.Ref]
		isUnwatched := o != nil && o.lost == 0 && o.epoch != wire.PastEpoch && o != s.context.keys.own.origin
		if isUnwatched && lacked[0].To < o.known.top() {
			s.add(e.Ref, lacked.upTo(o.known.top()))
		}
		holds = holds || len(lacked.both(s.sought[e.Ref])) > 0
	}
	if holds || v.Covered&s.covered == s.covered {
		s.candidates = slices.DeleteFunc(s.candidates, func(c candidate) bool { return c.id == from })
	}
	if holds {
		s.found.Start(now, 2*searchRetry)
		s.candidates = append(s.candidates, candidate{id: from, ask: now.Add(searchRetry)})
	}
	return holds
}

// isAnswer reports whether a vector answers a question of the search, and so is no request for writes.
func (s *search) isAnswer(from member.NodeID, v *wire.Vector) bool {
	isAsked := slices.ContainsFunc(s.candidates, func(c candidate) bool { return c.id == from && c.unanswered > 0 })
	return isAsked && v.Ask && v.Covered == s.covered && v.Covered != allSlices
}

// review asks the members whose turn it is, or ends the search.
func (s *search) review(now member.Time) {
	if !s.running() {
		return
	}
	lacks := s.lacksAny()
	if lacks && now >= s.next {
		s.ask(now)
	}
	mayExist := s.all || len(s.candidates) > 0
	if !lacks || !mayExist {
		*s = search{cfg: s.cfg, context: s.context}
	}
}

func (s *search) lacksAny() bool {
	for ref, sought := range s.sought { //purity:ok it drops only writes that are known, which nothing looks at
		if len(s.context.unknown(ref, sought)) > 0 {
			return true
		}
		delete(s.sought, ref)
	}
	return false
}

func (s *search) ask(now member.Time) {
	peers := s.cfg.Peers()
	if s.all {
		s.all = false
		s.candidates = s.candidates[:0]
		first := int(s.cfg.ID[0]) * len(peers) / 256 // all members may search at once
		for _, p := range slices.Concat(peers[first:], peers[:first]) {
			s.candidates = append(s.candidates, candidate{id: p.ID})
		}
	}
	live := make(map[member.NodeID]effect.Contact, len(peers))
	for _, p := range peers {
		live[p.ID] = p
	}
	batch := searchBatch
	if s.found.Running(now) { // more answers would not end the search, which may last as long as the store is full
		batch = 1
	}
	for asked := 0; asked < batch && len(s.candidates) > 0 && now >= s.candidates[0].ask; {
		c := s.candidates[0]
		s.candidates = s.candidates[1:]
		to, isLive := live[c.id]
		if !isLive || c.unanswered == searchTries {
			continue
		}
		asked++
		s.cfg.Out.Open(to.ID, to.Addr, effect.Datagram)
		s.cfg.Out.Add(&wire.Vector{Want: true, Covered: s.covered})
		s.candidates = append(s.candidates, candidate{c.id, now.Add(searchRetry), c.unanswered + 1})
	}
	s.next = now.Add(min(max(searchStep, s.cfg.Rest(now)), searchRestMax))
}

// deadline returns when review has something to do.
func (s *search) deadline() member.Time {
	if s.running() {
		return s.next
	}
	return member.Never
}

// Seek keeps this node behind until it has the writes that a vector names, or no live member has them.
func (s *Store) Seek(now member.Time, v wire.Vector) {
	for e := (wire.VectorEntry{}); v.Next(&e); {
		s.search.askAll(e.Ref, s.context.unknown(e.Ref, runsOf(&e)))
	}
	s.search.next = max(s.search.next, now+1)
	s.order.broken = s.order.broken || s.search.running()
}

// NoteVector is [Store.OnVector] for a vector that is no request for writes.
func (s *Store) NoteVector(now member.Time, from effect.Peer, v *wire.Vector) {
	if s.search.onVector(now, from.ID, *v) {
		s.exchange.onDifference(now, from)
	}
	if s.search.running() {
		s.reviewOrder(now)
	}
}
