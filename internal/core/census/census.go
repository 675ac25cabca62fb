// Package census decides which members count, and from that whether this node may be cut off from most
// of them. Stale reads, the cleanup of tombstones, the catalog and the partition guard all need the same answer,
// so they read the results and do not count members themselves.
//
//   - standing.go: the standing of one member;
//   - census.go: the count of all;
//   - side.go: whether this node is on the smaller side of a partition;
//   - rollcall.go: pings that find that out sooner than suspicions do.
package census

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Member is another member.
type Member struct {
	ID       member.NodeID
	Name     member.Name
	Addr     netip.AddrPort
	Standing member.Standing
	Since    member.Time
	// Retired: it has ended by a decision of others, so nobody knows on which side it is.
	Retired bool
}

// Node is what a Census needs of its node.
type Node interface {
	// Absent returns the other members that are not present, how many are on this side, with this node, and
	// whether one of those may answer.
	Absent() (absent []Member, present int, hasPeers bool)
	// Expected returns the fields of a [Count] about nodes that are not in the member table yet.
	Expected() (unmet []member.Name, unanswered bool)
	// Arrivals returns how many members, with this node and those that are gone, have first joined after a time. A
	// restart is no arrival.
	Arrivals(after member.Time) int
	IsAlive(id member.NodeID) bool
	// Sample returns some other members that are present; all of them if there are no more than that.
	Sample(most int) []member.NodeID
	// Ping pings a member, on a stream or on the lane that is likely to work. It returns false if the budget does not allow that now.
	Ping(now member.Time, id member.NodeID, stream bool) bool
}

// Count is the result of a census. Its slices are replaced, never changed.
type Count struct {
	// HasPeers: another member is present.
	HasPeers bool
	// Missing are the silent members.
	Missing []member.NodeID
	// Outnumbered is since when this node may be on the smaller side of a partition, or on one of two
	// equal sides; member.Never if it is not.
	Outnumbered member.Time
	// Unmet are the members of an earlier epoch that this node has not found again, if they are at least as
	// many as the live ones.
	Unmet []member.Name
	// Unanswered: this node has met no member yet, and has a seed that may be one.
	Unanswered bool
}

// Apart reports whether most members may be out of reach.
func (c Count) Apart() bool { return c.Outnumbered != member.Never || c.Unmet != nil }

// Alone reports whether this node is the whole cluster.
func (c Count) Alone() bool { return !c.HasPeers && !c.Apart() && !c.Unanswered }

// Census counts the members for one node. Not for concurrent use. Methods that return changed
// report whether the next count may differ.
type Census struct {
	node   Node
	period time.Duration // of probes
	window time.Duration // the longest time that the members behind one partition take to be found missing

	call   rollCall
	last   Count
	absent []Member // of the last count, if any member was missing
}

// New returns the census of a node that knows only itself.
func New(node Node, probePeriod, suspicionMax time.Duration) *Census {
	// However short suspicions are, it takes many probes to find all members behind a partition.
	window := max(3*suspicionMax, 60*probePeriod)
	return &Census{node: node, period: probePeriod, window: window, call: rollCall{next: member.Never}, last: Count{Outnumbered: member.Never}}
}

// Last returns the last count.
func (c *Census) Last() Count { return c.last }

// AbsentSince returns since when a member was absent at the last count. It knows that only while some member is missing.
func (c *Census) AbsentSince(id member.NodeID) (since member.Time, wasAbsent bool) {
	if i := slices.IndexFunc(c.absent, func(m Member) bool { return m.ID == id }); i >= 0 {
		return c.absent[i].Since, true
	}
	return 0, false
}

// Take counts the members.
func (c *Census) Take() Count {
	absent, present, hasPeers := c.node.Absent()
	since, missing := c.side(absent, present, hasPeers)
	if since != member.Never {
		since = min(c.last.Outnumbered, since.Add(-c.period)) // a probe has failed before the first suspicion
	}
	unmet, unanswered := c.node.Expected()
	c.last = Count{HasPeers: hasPeers, Missing: missing, Outnumbered: since, Unmet: unmet, Unanswered: unanswered}
	return c.last
}
