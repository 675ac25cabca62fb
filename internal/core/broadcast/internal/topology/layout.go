// Package topology computes the broadcast tree from the member list. It knows nothing about queues, acks or timeouts.
//
// The IDs form a ring, and a span is a range of that ring (span.go). A [Layout] divides a span among delegates (plan.go)
// and groups the members by zone (zones.go). delegates.go chooses helpers, hubs and the replacements of silent delegates.
package topology

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Cluster is the member list from which a layout is computed.
type Cluster interface {
	// Version changes whenever Live would return something else, or a member changes its zone.
	Version() uint64
	// Live returns the live members, ordered by ID. It may include this node.
	Live() []effect.Contact
	// Count returns len(Live()).
	Count() int
}

// Layout is this node's part of the tree for one version of the member list. P is the caller's handle for a peer.
//
// Nodes may know different members, and must still reach everybody without agreeing on a tree. The spans of a plan
// therefore divide IDs, and not members. They never overlap, and together they contain every member of the divided
// span that needs the message. Equal inputs give equal plans, so consecutive broadcasts share packets.
//
// Members are identified by their indices in [Cluster.Live], which are valid until the version changes.
type Layout[P any] struct {
	self    member.NodeID
	place   func(member.NodeID) Place
	connect func(effect.Contact) P

	cluster Cluster
	zones
	plans map[planKey][]Target[P]
	order []int // scratch for Members
}

// New returns the layout of a node. place returns the zone of a member, and may be nil. connect is called for each
// peer in a new plan.
func New[P any](self member.NodeID, place func(member.NodeID) Place, connect func(effect.Contact) P) Layout[P] {
	return Layout[P]{self: self, place: place, connect: connect}
}

// Refresh brings the layout up to date. Call it before the other methods whenever the time or the members may have changed.
func (l *Layout[P]) Refresh(now member.Time, cluster Cluster) {
	l.cluster = cluster
	if v := cluster.Version(); now >= l.until || v != l.version {
		l.zones = zones{version: v, until: member.Never}
		l.plans = nil
		if l.place != nil {
			l.readZones(now)
		}
	}
}

// Members returns the members in a span, without this node, as indices of the live members, in
// the order of IDs. The slice is valid until the next call of Members or Plan.
func (l *Layout[P]) Members(span wire.Span) []int {
	live := l.cluster.Live()
	l.order = l.order[:0]
	start, _ := slices.BinarySearchFunc(live, span.After, func(p effect.Contact, at uint64) int {
		if position(p.ID) <= at {
			return -1
		}
		return 1
	})
	for i := range live {
		j := start + i
		if j >= len(live) {
			j -= len(live)
		}
		if !inside(position(live[j].ID), span) {
			break
		}
		if live[j].ID != l.self && l.covers(span, j) {
			l.order = append(l.order, j)
		}
	}
	return l.order
}
