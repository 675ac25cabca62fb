// Package trace lets the program that starts a node see from whom the node first hears each piece
// of news. The demo draws its paths from that. The benchmark of a fleet times the steps of the loop.
//
// The hooks travel in the context that starts the node, as those of net/http/httptrace do, so they
// are no part of the API.
package trace

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Kind is a kind of news.
type Kind string

// The kinds of news. A write of a fact may be a deletion.
const (
	Fact      Kind = "fact"
	Metadata  Kind = "metadata"
	Message   Kind = "message"
	Suspicion Kind = "suspicion"
	Death     Kind = "death"
)

// Update reports whether news of this kind has one origin. Several nodes may each conclude that a
// member is suspect or dead.
func (k Kind) Update() bool { return k != Suspicion && k != Death }

// News identifies a piece of news. It is the same on all nodes.
type News struct {
	Kind Kind
	// Subject is the origin of an update, or the member that is suspected or dead.
	Subject member.NodeID
	// Epoch and Seq number a fact or a message. For a suspicion or death, Seq is the incarnation.
	Epoch member.Epoch
	Seq   uint64
	// Entry is the key and value of metadata, whose events have no number.
	Entry [2]string
}

// Way is how news came to a node.
type Way string

// The ways.
const (
	Own         Way = "own"          // no packet brought it
	Broadcast   Way = "broadcast"    // pushed along the tree of a broadcast
	Pull        Way = "pull"         // the node found that it lacks a broadcast, and asked for it
	Rumor       Way = "rumor"        // pushed to a random peer
	Piggyback   Way = "piggyback"    // a rumor on a probe or its ack
	AntiEntropy Way = "anti-entropy" // two nodes compared what they know
)

// Report says that a node has learnt something.
type Report struct {
	News
	// Key and Value are those of a fact or of metadata, or the topic and payload of a message.
	Key, Value string
	Deleted    bool
	From       member.NodeID // the sender of the packet; zero for Own
	Way        Way
	Time       time.Time
}

// Hooks are called in the loop of the node. They must not wait, nor call the node. Each may be nil.
type Hooks struct {
	// Learnt is called before the node passes the news on.
	Learnt func(Report)
	// Sent is called for each update in a datagram, right after the transport has taken it.
	Sent func(news News, to member.NodeID)
	// Begin and End enclose each piece of work that the loop does not interrupt. Pieces may be nested.
	Begin, End func()
}

type key struct{}

// With returns a context that makes a node which is started with it call the hooks.
func With(ctx context.Context, h *Hooks) context.Context { return context.WithValue(ctx, key{}, *h) }

// From returns the hooks of a context. They are nil if it has none.
func From(ctx context.Context) Hooks {
	h, _ := ctx.Value(key{}).(Hooks)
	return h
}
