package shard

import (
	"context"
	"maps"
	"slices"
)

// report tells the owner of some shards what the sender has of them.
type report struct {
	Layout   uint64 // the sum
	Holdings []holding
}

// holding is a member's promised term for a shard, and the state of its copy.
type holding = offer

// advice answers one holding.
type advice = byte

const (
	askAgain advice = iota // the shard is still moving
	keep                   // the member is a follower, and all followers are current
	discard                // the member is no follower, and all followers have what it has
)

// sendReport reports the unconfirmed shards that a peer should own, and follows its advice. It returns whether all are now confirmed.
func (h *host) sendReport(p *peer) bool {
	var editions []uint64
	size := 0
	h.mu.Lock()
	r := report{Layout: h.layout.sum}
	for _, s := range h.shards {
		if h.self.Phase > greeting && !s.confirmed && h.layout.owner(s) == p.run && size < messageBytes {
			r.Holdings = append(r.Holdings, holding{claim{s.index, s.promised}, maps.Clone(s.seen), s.complete})
			editions = append(editions, s.edition)
			size += s.seen.jsonBytes()
		}
	}
	h.mu.Unlock()
	if len(r.Holdings) == 0 {
		return true
	}
	answers, err := send(p.ctx, h, p, h.methods.report, r)
	if err != nil || len(answers) != len(r.Holdings) {
		return false
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	confirmed := 0
	for i, held := range r.Holdings {
		s := h.shards[held.Shard]
		grown := !held.Seen.includes(s.seen)
		if answers[i] == askAgain || s.edition != editions[i] || (answers[i] == discard && grown) {
			continue
		}
		if answers[i] == discard {
			h.discardCopy(s)
		}
		s.confirmed = true
		confirmed++
	}
	if confirmed > 0 {
		h.notify()
	}
	return confirmed == len(r.Holdings) && size < messageBytes
}

// discardCopy forgets all of a shard but the promise. The caller holds mu.
func (h *host) discardCopy(s *shard) {
	h.edit(s, func() { s.replica = newReplica() })
	s.complete, s.following, s.pen = false, false, dot{}
}

func (h *host) onReport(_ context.Context, from card, r report) ([]advice, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	answers := make([]advice, len(r.Holdings))
	for i, held := range r.Holdings {
		s, err := h.shardAt(held.Shard)
		if err != nil {
			return nil, err
		}
		if s.lead != nil && r.Layout == h.layout.sum && h.peers[from.Run] != nil {
			answers[i] = h.advise(s, from.Run, held)
		}
	}
	return answers, nil
}

// advise judges a holding of a shard that this member serves. The caller holds mu.
func (h *host) advise(s *shard, run uint64, held holding) advice {
	if s.promised.before(held.Term) || !s.seen.includes(held.Seen) || (held.Complete && !s.complete) {
		h.resign(s)
		return askAgain
	}
	follows := slices.ContainsFunc(s.lead.followers, func(f *follower) bool { return f.peer.run == run })
	switch {
	case follows && s.lead.allHave(0):
		return keep
	case !follows && s.lead.allHave(held.Seen[s.pen.Writer]):
		return discard
	}
	return askAgain
}
