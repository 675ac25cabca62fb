package shard

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
)

// claim asks a member to accept the sender as the owner of a shard.
type claim struct {
	Shard int
	Term  term
}

// promises answer claims, in their order.
type promises struct {
	Shards   []promise
	Bereaved bool

	answered bool // set by the claimant; without an answer, all claims count as refused
}

// promise answers one claim. If the claim is refused, only Term is set.
type promise struct {
	Granted  bool   `json:",omitzero"`
	Term     term   `json:",omitzero"` // the promised term, if it is later than that of the claim
	Seen     vector `json:",omitempty"`
	Complete bool   `json:",omitzero"`
	Pen      dot    `json:",omitzero"`
}

// promisedWriters bounds the entries of the vectors in one answer, so that it stays below the node's limit of 1 MiB. Further claims are
// refused, and succeed in a later round.
const promisedWriters = 16_000

var errDisputed = errors.New("it expects another owner, since its member list differs")

// claimShards claims the shards that this member should own and does not serve, until the map is closed.
func (h *host) claimShards() {
	var pause backoff
	for {
		var r round
		if !h.await(h.ctx, func() bool { r = h.beginRound(); return len(r.claims) > 0 }) || h.ctx.Err() != nil {
			return
		}
		if h.finishRound(r) {
			pause = 0
		} else {
			pause.wait(h.ctx, nil)
		}
	}
}

// round is one attempt to claim some shards from all reachable members.
type round struct {
	claims  []claim
	layout  *layout
	peers   []*peer
	answers []promises // of each peer
}

// beginRound chooses new terms for the shards to claim. The caller holds mu.
func (h *host) beginRound() round {
	r := round{layout: h.layout}
	for _, s := range h.shards {
		if s.lead == nil && h.layout.owner(s) == h.run {
			// The clock only saves a round for a member that does not know the last term.
			h.promise(s, term{max(s.promised.N+1, nowMicros()), h.run})
			r.claims = append(r.claims, claim{s.index, s.promised})
		}
	}
	if len(r.claims) > 0 {
		r.peers = slices.Collect(maps.Values(h.peers))
	}
	return r
}

// finishRound sends the claims, and begins to serve the shards for which all peers grant them. It reports whether that was all shards.
func (h *host) finishRound(r round) bool {
	r.answers = make([]promises, len(r.peers))
	var asking sync.WaitGroup
	for i, p := range r.peers {
		asking.Go(func() {
			answer, err := send(p.ctx, h, p, h.methods.claim, r.claims)
			answer.answered = err == nil && len(answer.Shards) == len(r.claims)
			if !answer.answered {
				answer = promises{Shards: make([]promise, len(r.claims))}
			}
			r.answers[i] = answer
		})
	}
	asking.Wait()
	h.noteOtherSide()

	h.mu.Lock()
	lost := h.lost
	var behind []int
	for i := range r.claims {
		if h.notePromises(r, i) && !h.takeOver(r, i) {
			behind = append(behind, i)
		}
	}
	h.notify()
	h.mu.Unlock()

	inParallel(behind, copiesAtOnce, func(i int) { h.collect(r, i) })

	h.mu.Lock()
	lost = h.lost - lost
	all := !slices.ContainsFunc(r.claims, func(c claim) bool { return h.shards[c.Shard].lead == nil })
	h.mu.Unlock()
	if lost > 0 {
		h.log.Error("keys are lost, because all members that had them are gone", "shards", lost, "of", len(h.shards))
	}
	return all
}

// notePromises records the terms and pens in the answers to one claim, and reports whether all have granted it. The caller holds mu.
func (h *host) notePromises(r round, i int) (granted bool) {
	s := h.shards[r.claims[i].Shard]
	granted = true
	for k, answer := range r.answers {
		p := answer.Shards[i]
		if !p.Granted && answer.answered {
			h.obstacle = obstacle{r.peers[k].id, errDisputed}
		}
		granted = granted && p.Granted
		h.bereaved = h.bereaved || answer.Bereaved
		if s.promised.before(p.Term) {
			h.promise(s, p.Term)
		}
		if p.Pen.N > s.pen.N {
			s.pen = p.Pen
		}
	}
	return granted
}

// collect joins the copies that have something new for a claimed shard, and then takes it over.
func (h *host) collect(r round, i int) {
	c := r.claims[i]
	s := h.shards[c.Shard]
	for k, p := range r.peers {
		h.mu.Lock()
		needed := s.promised == c.Term && !s.seen.includes(r.answers[k].Shards[i].Seen)
		h.mu.Unlock()
		if !needed {
			continue
		}
		theirs, err := h.fetch(p.ctx, p, c)
		if err != nil {
			return
		}
		h.mu.Lock()
		if s.promised == c.Term {
			h.edit(s, func() { s.join(theirs) })
		}
		h.mu.Unlock()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.takeOver(r, i) {
		h.notify()
	}
}

// takeOver begins to serve a shard whose claim was granted, if the claim still stands and the copy includes all others. It reports
// whether it did. The caller holds mu.
func (h *host) takeOver(r round, i int) bool {
	s := h.shards[r.claims[i].Shard]
	if s.promised != r.claims[i].Term || h.layout.owner(s) != h.run {
		return false
	}
	complete := s.complete
	for _, answer := range r.answers {
		if !s.seen.includes(answer.Shards[i].Seen) {
			return false
		}
		complete = complete || answer.Shards[i].Complete
	}
	if !complete && h.layout != r.layout { // a member that was not asked may have the shard
		return false
	}
	if !complete && h.layout.missing == 0 && len(h.otherSide) == 0 {
		complete = true
		if h.bereaved {
			h.lost++
		}
	}
	if s.pen.N == 0 || !s.seen.has(s.pen) {
		s.pen = dot{Writer: randomID()}
	}
	s.complete, s.lead = complete, &lead{}
	h.appointFollowers(s)
	return true
}

// onClaims grants the claims of a member that should own the shards by this member's layout, too. Rivals with different layouts
// thus wait for the news that one of them lacks, and do not take a shard from each other in turns.
func (h *host) onClaims(_ context.Context, from card, claims []claim) (promises, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.notify()
	answer := promises{Shards: make([]promise, len(claims)), Bereaved: h.bereaved}
	writers := 0
	for i, c := range claims {
		s, err := h.shardAt(c.Shard)
		if err != nil {
			return promises{}, err
		}
		disputed := h.self.Phase > greeting && h.layout.owner(s) != from.Run
		switch {
		case c.Term.before(s.promised):
			answer.Shards[i].Term = s.promised
		case !disputed && writers < promisedWriters:
			h.promise(s, c.Term)
			answer.Shards[i] = promise{Granted: true, Seen: maps.Clone(s.seen), Complete: s.complete, Pen: s.pen}
			s.pen = dot{}
			writers += len(s.seen)
		}
	}
	return answer, nil
}

// inParallel calls f for all items, with a limited number of calls at a time.
func inParallel[T any](items []T, limit int, f func(T)) {
	slots := make(chan struct{}, limit)
	var running sync.WaitGroup
	for _, item := range items {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			f(item)
		})
	}
	running.Wait()
}
