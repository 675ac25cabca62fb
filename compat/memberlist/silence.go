package memberlist

import (
	"context"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// memberlist knows members that are here and members that are gone. hearsay has two cases in
// between, in which it waits for SuspicionMax before it calls a member dead:
//
//   - A member is unreachable, but too few others are left to confirm its death.
//   - This node hears nobody, so that it may be cut off itself. It suspects nobody meanwhile.
//
// This package pings such a member. If it does not answer, it is called silent, and programs see it
// as gone. It is back when it answers a ping, or when hearsay reports it alive.

// doubt is the state of a member that may be silent, from the first ping until it answers.
type doubt struct {
	pinged chan struct{} // closed when the present ping has ended; nil without one
	silent bool          // it did not answer the last ping, or another process has replaced it
}

// watchSilence looks for silent members once in each probe period, until ctx ends.
func (r *roster) watchSilence(ctx context.Context) {
	ticker := time.NewTicker(r.m.probePeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, id := range r.doubtful() {
			go r.verify(ctx, id, r.m.probePeriod)
		}
	}
}

// doubtful returns the members that are, or may be, silent. Some may be there twice.
func (r *roster) doubtful() (ids []member.NodeID) {
	r.mu.RLock()
	for id, d := range r.doubts {
		if d.pinged == nil {
			ids = append(ids, id)
		}
	}
	alone := len(r.known) < 2
	r.mu.RUnlock()
	if alone {
		return ids
	}
	stats := r.m.node.Stats()
	if stats.Unreachable > 0 {
		for _, m := range r.m.node.Members() {
			if m.Unreachable {
				ids = append(ids, m.ID)
			}
		}
	}
	if stats.Deaf >= r.m.suspicion {
		for id, reach := range r.m.node.Reach() {
			if unanswered := reach.Path == "" && !reach.Time.IsZero(); unanswered && r.knows(id) != nil {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// doubtAbout returns the doubt about a member, and begins one if there is none. The lock is held.
func (r *roster) doubtAbout(id member.NodeID) *doubt {
	if r.doubts[id] == nil {
		r.doubts[id] = new(doubt)
	}
	return r.doubts[id]
}

// verify finds out whether a member is silent. The ping is a message that hearsay repeats.
func (r *roster) verify(ctx context.Context, id member.NodeID, patience time.Duration) {
	r.mu.Lock()
	d := r.doubtAbout(id)
	running := d.pinged
	if running != nil {
		r.mu.Unlock()
		<-running
		return
	}
	ended := make(chan struct{})
	defer close(ended)
	d.pinged = ended
	r.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.m.node.Send(limited, id, topicPing, nil); err == nil {
		r.revive(id)
		return
	}
	r.mu.Lock()
	// A node that has left or is closed cannot ask, so it learns nothing new. If the doubt has ended
	// meanwhile, this has no effect.
	d.pinged, d.silent = nil, d.silent || ctx.Err() == nil && !r.m.left.Load()
	r.mu.Unlock()
	r.update(id)
}

// contest pings two members with the same name, and reports a conflict if both answer. If one has
// died, the other gets the name as soon as the dead one is found silent.
func (r *roster) contest(holder, rival *peer) {
	var pings sync.WaitGroup
	for _, p := range []*peer{holder, rival} {
		if p.id != r.m.id {
			pings.Go(func() { r.verify(r.m.ctx, p.id, r.m.suspicion) })
		}
	}
	pings.Wait()
	if r.knows(holder.id) != nil && r.knows(rival.id) != nil {
		r.conflict(holder.node, rival.node)
	}
}

func (r *roster) isSilent(id member.NodeID) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	d := r.doubts[id]
	return d != nil && d.silent
}

// endDoubt ends the doubt about a member, so that hearsay alone decides again whether it is alive.
func (r *roster) endDoubt(id member.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.doubts, id)
}

// revive looks again at a member that has proved that it lives.
func (r *roster) revive(id member.NodeID) {
	was := r.knows(id)
	r.endDoubt(id)
	r.update(id)
	if p := r.knows(id); was == nil && p != nil {
		go r.m.exchanges.reunite(p)
	}
}
