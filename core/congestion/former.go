package congestion

import "github.com/hearsay-gossip/hearsay/member"

// Slow reports whether the pace of a peer is [Slow].
func (c *Control) Slow(now member.Time, id member.NodeID) bool { return c.Pace(now, id) == Slow }

// Stalls reports whether the pace of a peer is at least [Stalling].
func (c *Control) Stalls(now member.Time, id member.NodeID) bool { return c.Pace(now, id) >= Stalling }

// Silent reports whether a peer has timed out.
func (c *Control) Silent(id member.NodeID) bool { return c.Timeouts(id) > 0 }

// Queued reports whether this node is congested, or its round trips are long.
func (c *Control) Queued(now member.Time) bool {
	return c.State(now) >= Congested || c.overall.Mean >= slack
}
