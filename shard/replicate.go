package shard

import (
	"context"
	"maps"
	"slices"
	"time"
)

// follower is what the owner of a shard knows about another copy. It needs the host's mu.
type follower struct {
	shard *shard
	peer  *peer
	state followerState
	first offer // the owner's state when it appointed the follower

	acked        uint64   // the number of the last change that it has; valid while current
	backlog      []change // the changes that it has not been sent
	backlogBytes int64
	isDue        bool // it is in peer.due
}

type followerState uint8

const (
	appointed followerState = iota // is to get an offer
	queued                         // waits for its turn to fetch a snapshot, and needs no backlog
	fetching
	current // gets each change
	dismissed
)

// offer proposes that a member follows a shard.
type offer struct {
	claim
	Seen     vector `json:",omitempty"`
	Complete bool   `json:",omitzero"`
}

// verdict is a follower's answer about one shard.
type verdict = byte

const (
	accepted verdict = iota
	differs          // the follower needs a snapshot
	refused          // the follower has a later term or something new, so the owner must claim the shard again
)

// batch carries changes to one follower. The answer has a verdict for each part.
type batch struct {
	to    uint64
	parts []part
}

// part is consecutive changes of one shard.
type part struct {
	shard   int
	term    term
	changes []change
}

// copied answers the request to fetch a snapshot.
type copied struct {
	Verdict verdict
	Seen    vector
}

const (
	// backlogSlack is by how much a backlog may exceed its shard. Beyond that, a new snapshot is cheaper.
	backlogSlack = 1 << 20
	// backlogMax is the excess at which an owner takes no more writes.
	backlogMax = 4 * backlogSlack
	// copyTimeout is enough for a shard of 256 MiB at 10 Mbit/s.
	copyTimeout = 5 * time.Minute
)

func newFollower(s *shard, p *peer) *follower {
	return &follower{shard: s, peer: p, acked: s.pen.N, first: offer{claim{s.index, s.promised}, maps.Clone(s.seen), s.complete}}
}

// has reports whether the follower has the state with which the term began, and the changes up to number n.
func (f *follower) has(n uint64) bool { return f.state == current && f.acked >= n }

func (f *follower) dismiss() { f.state, f.backlog = dismissed, nil }

// take removes the first n changes from the backlog.
func (f *follower) take(n int) []change {
	taken := f.backlog[:n:n]
	f.backlog = f.backlog[n:]
	if len(f.backlog) == 0 {
		f.backlog = nil
	}
	for _, c := range taken {
		f.backlogBytes -= c.size()
	}
	return taken
}

func (c change) size() int64 { return int64(len(c.key) + len(c.record) + keyOverhead) }

// schedule has the backlog sent, if the follower is ready for it.
func (f *follower) schedule() {
	if f.state != current || f.isDue || len(f.backlog) == 0 {
		return
	}
	f.isDue = true
	f.peer.due = append(f.peer.due, f)
	select {
	case f.peer.wake <- struct{}{}:
	default:
	}
}

// commit makes a change as the owner, and passes it to the followers. The caller holds mu.
func (h *host) commit(s *shard, c change) {
	s.pen.N++
	c.dot = s.pen
	h.edit(s, func() { s.apply(c) })
	overrun := false
	for _, f := range s.lead.followers {
		if f.state == queued {
			continue
		}
		f.backlog = append(f.backlog, c)
		f.backlogBytes += c.size()
		f.schedule()
		// The fastest follower holds the callers back, so only the others can fall behind without limit.
		if f.backlogBytes > s.bytes+backlogSlack && s.lead.isSecure(f.backlog[len(f.backlog)/2].N) {
			f.dismiss()
			overrun = true
		}
	}
	if overrun {
		h.appointFollowers(s)
		h.notify()
	}
}

// heed acts on a follower's verdict. If that is accepted, the follower has the changes up to number n. The caller holds mu.
func (h *host) heed(f *follower, v verdict, n uint64) {
	s := f.shard
	switch {
	case f.state == dismissed:
	case v == refused:
		h.resign(s)
	case v == accepted:
		if f.state != current {
			h.notify()
		}
		f.state, f.acked, f.first.Seen = current, n, nil
		if len(f.backlog) > 0 && f.backlog[0].N <= n { // they were in the snapshot
			f.take(min(len(f.backlog), int(n-f.backlog[0].N+1)))
		}
		f.schedule()
		s.lead.release()
	case f.state == appointed:
		f.take(len(f.backlog))
		f.state = queued
		go h.sendSnapshot(f)
		s.lead.release() // a follower in this zone may count now
	default:
		f.dismiss()
		h.appointFollowers(s)
		h.notify()
	}
}

// sendOffers sends a peer the offers for the shards that it should begin to follow. It reports whether none is left.
func (h *host) sendOffers(p *peer) bool {
	var followers []*follower
	var offers []offer
	size := 0
	h.mu.Lock()
	for _, s := range h.shards {
		if s.lead == nil || size >= messageBytes {
			continue
		}
		for _, f := range s.lead.followers {
			if f.peer == p && f.state == appointed {
				followers, offers = append(followers, f), append(offers, f.first)
				size += f.first.Seen.jsonBytes()
			}
		}
	}
	h.mu.Unlock()
	if len(offers) == 0 {
		return true
	}
	verdicts, err := send(p.ctx, h, p, h.methods.offer, offers)
	if err != nil || len(verdicts) != len(offers) {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, f := range followers {
		h.heed(f, verdicts[i], f.acked)
	}
	return size < messageBytes
}

// jsonBytes estimates the size of an offer or a holding with this vector.
func (v vector) jsonBytes() int { return 100 + 32*len(v) }

func (h *host) onOffers(_ context.Context, _ card, offers []offer) ([]verdict, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.notify()
	verdicts := make([]verdict, len(offers))
	for i, o := range offers {
		s, err := h.shardAt(o.Shard)
		if err != nil {
			return nil, err
		}
		verdicts[i] = h.follow(s, o, nil)
	}
	return verdicts, nil
}

// follow begins to follow a shard if the copy equals the offered state, or if that state is given and includes the copy. The caller holds mu.
func (h *host) follow(s *shard, o offer, state *replica) verdict {
	if o.Term.before(s.promised) || !o.Seen.includes(s.seen) || (s.complete && !o.Complete) {
		return refused
	}
	h.promise(s, o.Term)
	s.unconfirm()
	if state != nil {
		h.edit(s, func() { s.replica = state })
	}
	if !s.seen.includes(o.Seen) {
		return differs
	}
	s.following, s.complete = true, o.Complete
	return accepted
}

// sendSnapshot has a follower fetch a snapshot, when its turn comes.
func (h *host) sendSnapshot(f *follower) {
	p := f.peer
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-p.ctx.Done():
		return
	}
	h.mu.Lock()
	wanted := f.state == queued
	if wanted {
		f.state = fetching
	}
	l := letter[offer]{To: p.run, From: h.self, Body: offer{claim: f.first.claim, Complete: f.first.Complete}}
	writer := f.shard.pen.Writer
	h.mu.Unlock()
	if !wanted {
		return
	}
	answer, err := ask(p.ctx, h, p, h.methods.copy, l, copyTimeout)
	if err != nil || answer.Verdict == differs {
		sleep(p.ctx, pauseMax)
		answer.Verdict = differs
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.heed(f, answer.Verdict, answer.Seen[writer])
}

func (h *host) onCopy(ctx context.Context, from card, o offer) (copied, error) {
	s, err := h.shardAt(o.Shard)
	if err != nil {
		return copied{}, err
	}
	h.mu.Lock()
	owner := h.peers[from.Run]
	h.mu.Unlock()
	if owner == nil { // it is suspected here, and will try again
		return copied{Verdict: differs}, nil
	}
	state, err := h.fetch(ctx, owner, o.claim)
	if err != nil {
		return copied{}, err
	}
	o.Seen = maps.Clone(state.seen)
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.notify()
	return copied{h.follow(s, o, state), o.Seen}, nil
}

// sendChanges sends a peer the changes of the shards that it follows. One batch is in flight at a time, which keeps the
// changes in order, and makes batches grow with the load.
func (h *host) sendChanges(p *peer) {
	for p.ctx.Err() == nil {
		b, followers := h.nextBatch(p)
		if len(followers) == 0 {
			select {
			case <-p.wake:
			case <-p.ctx.Done():
			}
			continue
		}
		verdicts, err := ask(p.ctx, h, p, h.methods.changes, b, requestTimeout)
		if err != nil || len(verdicts) != len(followers) {
			sleep(p.ctx, pauseMin)
			verdicts = slices.Repeat([]verdict{differs}, len(followers))
		}
		h.mu.Lock()
		for i, f := range followers {
			changes := b.parts[i].changes
			h.heed(f, verdicts[i], changes[len(changes)-1].N)
		}
		h.mu.Unlock()
	}
}

func (h *host) nextBatch(p *peer) (b batch, followers []*follower) {
	h.mu.Lock()
	defer h.mu.Unlock()
	b.to = p.run
	for size := int64(0); len(p.due) > 0 && size < messageBytes; {
		f := p.due[0]
		p.due, f.isDue = p.due[1:], false
		n := 0
		for ; n < len(f.backlog) && size < messageBytes; n++ {
			size += f.backlog[n].size()
		}
		if n > 0 {
			b.parts = append(b.parts, part{f.shard.index, f.first.Term, f.take(n)})
			followers = append(followers, f)
		}
	}
	return b, followers
}

func (h *host) onChanges(b batch) ([]verdict, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	verdicts := make([]verdict, len(b.parts))
	for i, p := range b.parts {
		s, err := h.shardAt(p.shard)
		if err != nil {
			return nil, err
		}
		verdicts[i] = h.applyPart(s, p)
	}
	return verdicts, nil
}

func (h *host) applyPart(s *shard, p part) verdict {
	if p.term.before(s.promised) {
		return refused
	}
	if p.term != s.promised || !s.following {
		return differs
	}
	for _, c := range p.changes {
		if s.seen.has(c.dot) { // a batch that the owner had given up has arrived after all
			continue
		}
		if c.N != s.seen[c.Writer]+1 {
			return differs
		}
		h.edit(s, func() { s.apply(c) })
	}
	return accepted
}
