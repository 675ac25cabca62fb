package hearsay

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// AnyNode has the methods that a [Node] shares with a node of package sim. An application that is
// written against it runs on sockets and in the simulator, with the same code. Packages typed, ring
// (ring.Of) and discover (discover.Of) take one.
//
// In the simulator handlers run one after another while the test lets time pass, so such an
// application reacts in handlers and starts no goroutine that calls the node.
//
// A later release may add methods. To implement AnyNode, as for a fake in a test, embed it.
type AnyNode interface {
	Self() Member
	Members() []Member
	// LiveMembers includes the dead members that are held. To choose where to send a request, use AvailableMembers.
	LiveMembers() []Member
	AvailableMembers() []Member
	Lookup(name string) (Member, bool)
	LookupID(id member.NodeID) (Member, bool)
	HandleEvents(ctx context.Context, f func(context.Context, Event))
	WaitJoined(ctx context.Context) error
	WaitReady(ctx context.Context) error

	SetMeta(ctx context.Context, key string, value []byte) error
	DeleteMeta(ctx context.Context, key string) error
	MetaOf(id member.NodeID) map[string][]byte
	LastMetaOf(id member.NodeID) map[string][]byte

	Facts(prefix string) Facts
	WaitReplicated(ctx context.Context, dot Dot, members int) error
	Sync(ctx context.Context) error
	Freshness() Freshness

	Handle(ctx context.Context, topic string, f func(context.Context, Message))
	HandleQueries(ctx context.Context, topic string, f func(context.Context, Question) ([]byte, error))

	// These do not wait for other members, so handlers can call them.
	Publish(ctx context.Context, m Message) error
	Tell(ctx context.Context, to member.NodeID, topic string, payload []byte, done func(error))
	RequestFunc(ctx context.Context, to member.NodeID, topic string, payload []byte, done func(answer []byte, err error))
	Ask(ctx context.Context, q Query, each func(Answer), done func()) error

	Now() time.Time
	After(d time.Duration, f func())
	Shutdown(ctx context.Context) error
}

// Publish is [Node.Broadcast] without the receipt. Use Broadcast, unless you write for [AnyNode].
func (n *Node) Publish(ctx context.Context, m Message) error {
	_, err := n.Broadcast(ctx, m)
	return err
}

// Tell is [Node.Send] for [AnyNode]: it returns at once, and calls done, if not nil, with the result.
// To keep two messages in order, send the second one from done. Other programs use Send.
func (n *Node) Tell(ctx context.Context, to member.NodeID, topic string, payload []byte, done func(error)) {
	payload = slices.Clone(payload)
	go func() {
		err := n.Send(ctx, to, topic, payload)
		if done != nil {
			done(err)
		}
	}()
}

// Ask is [Node.Query] for [AnyNode]: it calls each with the answers, one after another, and then
// done, if not nil. Other programs use Query.
func (n *Node) Ask(ctx context.Context, q Query, each func(Answer), done func()) error {
	answers, err := n.Query(ctx, q)
	if err != nil {
		return err
	}
	go func() {
		for a := range answers.All() {
			each(a)
		}
		if done != nil {
			done()
		}
	}()
	return nil
}

// Now returns the time, for an application that also runs in the simulator.
func (n *Node) Now() time.Time { return time.Now() }

// After calls f in a goroutine of its own when d has passed, unless the node has stopped by then.
func (n *Node) After(d time.Duration, f func()) {
	go func() {
		select {
		case <-time.After(d):
			f()
		case <-n.Done():
		}
	}()
}

// shutdownWait is the part of its six seconds for which Shutdown waits for the network. The rest is for the last save.
const shutdownWait = 5500 * time.Millisecond

// Shutdown stops the node gracefully: it leaves the cluster, saves the node's state and closes its sockets. It works
// even if ctx has ended, so you can defer it. Unless the disk is slow, it takes at most six seconds. Before that, it allows
// up to 20 s to hand over the keys of any maps of package shard that are still open.
//
// The node refuses new requests, and waits up to 3.5 s for the handlers and the replies of the others. A handler that stops
// its own node should therefore call Shutdown in a new goroutine. Shutdown does not wait for the handlers of messages and queries.
//
// Errors are those of [Node.Leave] and [Node.Close], and a second call returns [ErrClosed]. [ErrUndelivered] means
// that the last writes, broadcasts or replies may be lost. To give them more time, first call [Node.Leave] with a later deadline.
func (n *Node) Shutdown(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	errMaps := n.shards.close(ctx) // before the six seconds begin
	driverOf(n).StopBy(time.Now().Add(shutdownWait))
	_, err := n.Leave(ctx)
	return errors.Join(errMaps, err, n.Close())
}

// SetMeta is short for n.Meta().Set; see [Meta.Set].
func (n *Node) SetMeta(ctx context.Context, key string, value []byte) error {
	return n.Meta().Set(ctx, key, value)
}

// DeleteMeta is short for n.Meta().Delete; see [Meta.Delete].
func (n *Node) DeleteMeta(ctx context.Context, key string) error { return n.Meta().Delete(ctx, key) }
