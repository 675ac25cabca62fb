package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
)

// ErrUndelivered is returned by a node that has left while it may have held the only copy of a write or a message.
var ErrUndelivered = errors.New("no other member has acknowledged the data, so it may be lost")

// drain waits while this node holds the only copy of a write or a message and a member could take it, but not beyond
// goodbyeAt or the end of ctx. Then it begins the goodbye, or returns the goodbye that is under way.
// began is when Leave was called.
//
// The node accepts no new data meanwhile, since a steady writer would otherwise always hold the only copy of its last write.
func (d *Driver) drain(ctx context.Context, began core.Time, goodbyeAt time.Time) (goodbye *leaving, err error) {
	if err := d.Do(ctx, func(l *Loop) { l.drains++ }); err != nil {
		return nil, err
	}
	defer d.Read(func(l *Loop) { l.drains-- })
	s := drainer{began: began, goodbyeAt: goodbyeAt}
	for {
		if err := d.Do(context.WithoutCancel(ctx), func(l *Loop) { goodbye = s.step(l) }); err != nil {
			return nil, err
		}
		if goodbye != nil {
			return goodbye, nil
		}
		if !sleep.For(ctx, min(leavePoll, time.Until(goodbyeAt))) {
			s.goodbyeAt = time.Now()
		}
	}
}

// acceptsData reports whether the node takes new KV writes and messages from its application. Metadata is not
// affected: Leave does not wait for it, and it carries the health of the node's services.
func (p *protocol) acceptsData() bool { return p.leaving == nil && p.drains == 0 }

// drainer is the state of one call of [Driver.drain].
type drainer struct {
	began     core.Time
	goodbyeAt time.Time
	nextAsk   time.Time // when to ask the members about the writes again
}

// step returns the goodbye, or nil if the node has to wait.
func (s *drainer) step(l *Loop) *leaving {
	if l.leaving != nil {
		return l.leaving
	}
	peers := l.countPeers(s.began)
	if peers.live+peers.left == 0 && s.awaitsContact(l) {
		return nil
	}
	unshared, messages := l.Machine.SharedOnlyHere(), l.underway.holdsOnlyCopy()
	isOnDisk := l.diskWorks != nil && l.diskWorks()
	writes := unshared && !isOnDisk
	if (writes || messages) && peers.canTakeData() && time.Now().Before(s.goodbyeAt) {
		s.ask(l, writes)
		return nil
	}
	messages = messages || l.underway.undeliverableAt > s.began
	othersMayRun := peers.live+peers.unreachable > 0
	if othersMayRun && unshared {
		l.log.Warn("leaving while no other member has confirmed the last KV writes")
	}
	if othersMayRun && (messages || l.Machine.BroadcastsUnderWay(l.Now())) {
		l.log.Warn("leaving while messages are under way")
	}
	return l.leave(peers.areStopping(), peers.lossOf(writes, messages))
}

// ask asks the members whether they have the last messages, and also the last writes if those are in doubt.
func (s *drainer) ask(l *Loop, writes bool) {
	l.Step(core.PrepareLeave{}) // it asks for digests, which also show that members are still running
	if writes && !time.Now().Before(s.nextAsk) {
		s.nextAsk = time.Now().Add(leaveGrace)
		l.Step(&core.Confirm{Last: true})
	}
}

// contactWait is how long a leaving node waits for the answer to a join that it has sent.
const contactWait = 2 * time.Second

// awaitsContact reports whether a node that knows no live member has to wait for the answer to a join. The contact may
// have admitted the node, and would report it as failed unless it gets the goodbye. Joins that are still unsent are cancelled.
func (s *drainer) awaitsContact(l *Loop) bool {
	if len(l.joins.pending) == 0 || l.driver.streams.CancelJoins() {
		return false
	}
	return l.Now().Sub(s.began) < contactWait && time.Now().Before(s.goodbyeAt)
}

// lossOf returns the error for writes and messages of which this node holds the only copy, unless nobody will miss them.
// A member that has crashed would get the writes after its restart, but not the messages.
func (c peerCount) lossOf(writes, messages bool) error {
	return lossOf(writes && (c.outliveNode() || c.crashed > 0), messages && c.outliveNode())
}

// lossOf returns the error for writes and messages that are lost; nil if neither are.
func lossOf(writes, messages bool) error {
	switch {
	case writes && messages:
		return fmt.Errorf("KV writes and messages: %w", ErrUndelivered)
	case writes:
		return fmt.Errorf("KV writes: %w", ErrUndelivered)
	case messages:
		return fmt.Errorf("messages: %w", ErrUndelivered)
	}
	return nil
}

// stopSilence is how long a member of a stopping cluster may be silent before it is assumed to have stopped.
// A node that waits asks its members every second.
const stopSilence = 2 * time.Second

// trackSenders begins to record when each peer was last heard.
func (l *Loop) trackSenders() {
	if l.heard == nil {
		l.heard = make(map[member.NodeID]core.Time)
	}
}

// peerCount counts the other members of a node that is about to leave.
type peerCount struct {
	live        int
	responsive  int // live members that have not been silent for stopSilence
	left        int // within the last seconds before Leave was called, or since then
	unreachable int // members that may be running behind a partition, or that have died since Leave was called
	dead        int // all dead members that may return
	crashed     int // the other dead members, unless a new member has taken their names
}

func (l *Loop) countPeers(began core.Time) (c peerCount) {
	now := l.Now()
	for i := 1; i < l.Machine.Len(); i++ {
		v := l.Machine.Member(i)
		if v.Claim.State == member.Dead && v.Standing != member.Replaced {
			c.dead++
		}
		switch {
		case !v.Claim.State.Gone():
			c.live++
			if now.Sub(max(began, l.heard[v.ID])) < stopSilence {
				c.responsive++
			}
		case v.Claim.State == member.Left && began.Sub(v.Since) < leaveWait:
			c.left++
		case v.Claim.State == member.Dead && (v.Standing == member.Silent || v.Since >= began):
			c.unreachable++
		case v.Claim.State == member.Dead && v.Standing == member.Ended:
			c.crashed++
		}
	}
	// A node that waits for its cluster is cut off from it. If its seeds do not exist, it is more likely the first node.
	if err := l.Machine.Loading().Err; err != nil && !errors.Is(err, catchup.ErrNoName) {
		c.unreachable++
	}
	return c
}

// areStopping reports whether the whole cluster seems to be stopping: more members have just left than are still live.
func (c peerCount) areStopping() bool { return c.left > c.live }

// canTakeData reports whether some member is worth waiting for. While a cluster is stopping, a silent member has most
// likely left as well, and this node has missed its goodbye.
func (c peerCount) canTakeData() bool { return c.responsive > 0 || (c.live > 0 && !c.areStopping()) }

// outliveNode reports whether a cluster may go on after this node has left.
func (c peerCount) outliveNode() bool { return c.canTakeData() || c.unreachable > c.left }
