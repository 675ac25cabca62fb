package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file completes the methods of AnyNode in the root package.

// ErrWouldWait is returned by a method that would have to wait, if a handler, timer or condition calls
// it. Time cannot pass while one of those runs.
var ErrWouldWait = errors.New("a handler of a simulated node cannot wait")

const (
	// waitLimit takes the place of the deadline of a context, which is in real time and would make
	// runs differ. It outlasts the detection of a crash many times.
	waitLimit = time.Minute
	// waitStep is how often a waiting call looks at what causes no event, such as a receipt.
	waitStep = time.Millisecond
)

// Now returns the wall clock of the lab, for an application that would call time.Now.
func (n *Node) Now() time.Time { return n.wall() }

// LiveMembers returns the members to place keys on, this node first. While a partition is suspected, it includes the dead
// members that are held. It is short for n.Discovery().Members().
func (n *Node) LiveMembers() []Member { return n.Discovery().Members() }

// AvailableMembers returns the members that you can send requests to, this node first. It is [Node.LiveMembers] without
// the dead members that are held.
func (n *Node) AvailableMembers() []Member {
	return slices.DeleteFunc(n.LiveMembers(), func(m Member) bool { return m.Held })
}

// SetMeta is short for n.Meta().Set.
func (n *Node) SetMeta(ctx context.Context, key string, value []byte) error {
	return n.Meta().Set(ctx, key, value)
}

// DeleteMeta is short for n.Meta().Delete.
func (n *Node) DeleteMeta(ctx context.Context, key string) error { return n.Meta().Delete(ctx, key) }

// LastMetaOf returns a copy of the metadata of a member as it was last known, also if it is dead. It is
// nil if the member is unknown or has left.
func (n *Node) LastMetaOf(id member.NodeID) map[string][]byte {
	if v, known := n.machine.Lookup(id); !known || v.Claim.State == member.Left {
		return nil
	}
	return n.metaOf(id)
}

// HandleEvents is [Node.OnEvent] until ctx ends.
func (n *Node) HandleEvents(ctx context.Context, f func(context.Context, Event)) {
	n.OnEvent(func(e Event) {
		if ctx.Err() == nil {
			f(ctx, e)
		}
	})
}

// OnUndampedEvent is [Node.OnEvent] without flap damping, as SelectedEvents of a real node.
func (n *Node) OnUndampedEvent(f func(Event)) {
	n.OnEvent(f)
	n.onDamped = append(n.onDamped, f)
}

// WaitJoined lets time pass until the node knows its cluster: it lists as many live members as one of
// those does itself, or it is the only node of the lab.
//
// After a minute of virtual time the error is [context.DeadlineExceeded]. Other errors are
// [ErrWouldWait], [ErrClosed], [ErrPaused], and that of the context.
func (n *Node) WaitJoined(ctx context.Context) error {
	err := n.wait(ctx, func() bool {
		for i := 1; i < n.machine.Len() && !n.joined; i++ {
			if m := n.machine.Member(i); !m.Claim.State.Gone() {
				for _, other := range n.lab.nodes {
					n.joined = n.joined || other != nil && other.ID() == m.ID && other.machine.Live() <= n.machine.Live()
				}
			}
		}
		return n.joined || n.lab.Len() == 1
	})
	if err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	return nil
}

// WaitReplicated lets time pass until a number of live members, this node included, are known to have
// a write of this node, also on their disks if they have any; 0 stands for all of them. For a zero Dot it returns at
// once. Errors are [hearsay.ErrDot] for any other write, [view.ErrUnsaved] if a disk that it needs hangs for 8 s, and
// those of [Node.WaitJoined].
func (n *Node) WaitReplicated(ctx context.Context, dot Dot, members int) error {
	if dot == (Dot{}) {
		return nil
	}
	err := kv.WaitReplicated(ctx, replica{n}, wireDot(dot), max(members, 0))
	if err != nil {
		return fmt.Errorf("wait for write %s: %w", dot, err)
	}
	return nil
}

// wait lets time pass until a condition holds.
func (n *Node) wait(ctx context.Context, done func() bool) error {
	for end := n.lab.Now() + waitLimit; !done(); n.lab.advance(waitStep, done) {
		switch err := n.usable(); {
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case n.lab.advancing:
			return ErrWouldWait
		case n.lab.Now() >= end:
			return context.DeadlineExceeded
		}
	}
	return nil
}

// Publish is [Node.Broadcast] without the receipt.
func (n *Node) Publish(ctx context.Context, m Message) error {
	_, err := n.Broadcast(ctx, m)
	return err
}

// Tell is [Node.Send] that calls done with the result, as a handler. done may be nil.
func (n *Node) Tell(ctx context.Context, to member.NodeID, topic string, payload []byte, done func(error)) {
	s, err := n.Send(ctx, to, topic, payload)
	switch {
	case done == nil:
	case err != nil || s.ended: // also on a node that has stopped, whose timers do not fire
		n.lab.After(0, func() { done(err) })
	default:
		s.done = &done
	}
}

// Ask is [Node.Query] that calls each with the answers, and then done, as handlers. done may be nil.
func (n *Node) Ask(ctx context.Context, q Query, each func(Answer), done func()) error {
	a, err := n.Query(ctx, q)
	if err != nil {
		return err
	}
	a.arrived = func() {
		for answer := range a.All() {
			each(answer)
		}
	}
	n.After(0, a.arrived)
	if done != nil {
		n.After(cmp.Or(max(q.Timeout, 0), view.QueryTimeout), func() { a.arrived(); done() })
	}
	return nil
}

// Shutdown leaves the cluster, and closes the node a second later, as time passes. Like [Node.Leave], it does
// not wait for unsent data. Unlike Leave, it first finishes the requests that it has taken, and delays the goodbye for a
// new zone or weight, as a real node does if it follows a ring with a grace period.
func (n *Node) Shutdown(context.Context) error {
	if n.usable() != nil || n.leaving != nil {
		return n.leaveAndClose()
	}
	return n.finishRequests(n.spreadAndLeave)
}

func (n *Node) spreadAndLeave() error {
	if delay := n.observer.GoodbyeDelay(n.wall()); delay > 0 {
		n.After(delay, func() { _ = n.leaveAndClose() })
		return nil
	}
	return n.leaveAndClose()
}

func (n *Node) leaveAndClose() error {
	err := n.Leave()
	if err == nil {
		n.After(time.Second, func() { _ = n.Close() }) // it is running
	}
	return err
}
