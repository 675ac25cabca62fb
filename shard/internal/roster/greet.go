package roster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

const (
	// strangerTimeout is longer than a node that has just started lets a request wait for a handler.
	strangerTimeout = 5 * time.Second
	strangersAtOnce = 64
)

// Peer is another member, for as long as it is reachable without a break.
type Peer struct {
	*link.Peer
	ours   reunion // what greetings tell it
	theirs reunion // what it has last told; guarded by the roster's mu
	told   atomic.Pointer[place.Status]
	wake   chan struct{} // signals that this member's status may have changed

	silence silence
}

// reunion is a random number for a member's return after the sender of a greeting had doubted it, or else 0. A node drops its answers to
// a member that it takes for dead. That member may have noticed nothing, and would wait for them until its requests time out.
type reunion uint64

// A greeting is answered with the statuses of all reachable members, beginning with the receiver's own. Of two members that greet a
// third, the later thus learns of the earlier. News of a status that stays in its phase needs no such answer.
var (
	greeting = link.RPC[reunion, []place.Status]{Name: link.Greeting}
	news     = link.RPC[struct{}, struct{}]{Name: "news"}
)

// Told returns the last status of this member that the peer has got. It is zero before the first greeting.
func (p *Peer) Told() place.Status { return *p.told.Load() }

// AllTold reports whether all peers know this member's phase.
func (v *View) AllTold() bool {
	for _, p := range v.Peers {
		if p.Told().Phase != v.Self.Phase {
			return false
		}
	}
	return true
}

// Relays implements [link.Roster].
func (r *Roster) Relays() (relays []*link.Peer) {
	v := r.View()
	for run, p := range v.Peers {
		if v.Statuses[run].Relays {
			relays = append(relays, p.Peer)
		}
	}
	return relays
}

// newPeer begins to talk to a member. The caller holds mu.
func (r *Roster) newPeer(c place.Status) *Peer {
	p := &Peer{Peer: r.Endpoint.Add(c.ID, c.Run), wake: make(chan struct{}, 1)}
	p.told.Store(new(place.Status))
	if r.doubted[c.ID] == c.Run {
		p.ours = reunion(RandomID())
	}
	delete(r.doubted, c.ID)
	p.Connect()
	go r.keepTelling(p)
	return p
}

// keepTelling sends a peer this member's status whenever that changes.
func (r *Roster) keepTelling(p *Peer) {
	ctx := p.Context()
	var pause pace.Backoff
	for ctx.Err() == nil {
		if !r.tell(p) {
			pause.Wait(ctx, nil)
			continue
		}
		pause = 0
		select {
		case <-p.wake:
		case <-ctx.Done():
		}
	}
}

// tell sends a peer this member's status if the peer lacks it, and reports whether the peer now has it.
func (r *Roster) tell(p *Peer) bool {
	self, told := r.Self(), p.Told()
	if self.Phase == place.Waiting || told.Revision == self.Revision {
		return true
	}
	if told.Phase == self.Phase {
		_, err := news.Send(p.Context(), p.Peer, struct{}{})
		if err == nil {
			p.told.Store(&self)
		}
		return err == nil
	}
	statuses, err := greeting.Send(p.Context(), p.Peer, p.ours)
	if err != nil {
		return false
	}
	r.Learn(statuses...)
	r.change(func() { p.told.Store(&self) })
	return true
}

// AnswerGreetings makes the member known to those that ask.
func (r *Roster) AnswerGreetings() {
	news.Handle(r.Endpoint, func(context.Context, place.Status, struct{}) (struct{}, error) { return struct{}{}, nil })
	greeting.Handle(r.Endpoint, func(_ context.Context, from place.Status, theirs reunion) ([]place.Status, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if p := r.peers[from.Run]; p != nil && theirs != 0 && theirs != p.theirs {
			p.theirs = theirs
			p.Reunite()
		}
		statuses := []place.Status{r.self}
		for _, p := range r.peers {
			statuses = append(statuses, r.statuses[p.ID].Status)
		}
		return statuses, nil
	})
}

// GreetStrangers asks all live members of the cluster whether they have the map open, since their metadata may not have arrived yet.
func (r *Roster) GreetStrangers() {
	members := r.node.AvailableMembers()
	_ = pace.Each(r.ctx, len(members), strangersAtOnce, func(_ context.Context, i int) error { // it returns only errors of this function
		r.greetStranger(members[i])
		return nil
	})
}

// greetStranger tries for as long as the member is alive. The link to it may be broken, so every second attempt takes a relay.
func (r *Roster) greetStranger(m hearsay.Member) {
	var pause pace.Backoff
	detour := false
	for listed := !m.Self; listed && m.State == member.Alive && r.ctx.Err() == nil; m, listed = r.node.LookupID(m.ID) {
		ctx, cancel := context.WithTimeout(r.ctx, strangerTimeout)
		statuses, err := greeting.SendToStranger(ctx, r.Endpoint, m.ID, 0, detour)
		cancel()
		if err == nil || link.IsAny(err, hearsay.ErrNoHandler, hearsay.ErrHandlerFailed, hearsay.ErrRefused) {
			r.Learn(statuses...)
			return
		}
		detour = !detour
		pause.Wait(r.ctx, nil)
	}
}
