package join

import "github.com/hearsay-gossip/hearsay/member"

// This file makes sure that the members have a new or restarted node, with its metadata, about when it becomes ready.
// A rolling restart stops the next node at that moment. The announcement of a contact is cheaper, but it has limits and
// may be lost. So a node relies on that only while its cluster is forming.

// advertising is what decides about that broadcast.
type advertising struct {
	written bool // this node has written metadata that its joins did not carry
	members int  // how many were live at the last decision; 0 if one is due
}

// OnMetadata notes a write of this node's metadata, whose broadcast reaches only the members that it knows so far.
func (c *Contact) OnMetadata() { c.advertising.written = true }

// onJoined makes another decision due if a join of this node has shown that the last one left out most members.
func (a *advertising) onJoined(live int) {
	if live > 2*a.members {
		a.members = 0
	}
}

// MustAdvertise reports whether this node has to advertise itself in a broadcast now. Call it from the end of the initial sync on.
func (c *Contact) MustAdvertise() bool {
	a := &c.advertising
	if a.members > 0 {
		return false
	}
	older, recent := c.countByAge()
	a.members = 1 + older + recent
	isCrowd := recent >= max(RushMin, older/4)
	wasAnnounced := !a.written && c.fitsDatagram(c.swim.IDOf(0))
	return !isCrowd && (older > 0 || !wasAnnounced)
}

// countByAge counts the live members that have started well before this node, and the others. In a crowd of those, a
// broadcast of each would cost too much. Epochs follow the clocks: a wrong one adds a broadcast, or leaves the node to its contacts.
func (c *Contact) countByAge() (older, recent int) {
	_, own, _ := c.swim.Owner(c.swim.IDOf(0))
	for id := range c.swim.Others() {
		if _, epoch, _ := c.swim.Owner(id); epoch+member.Epoch(rushMax/member.EpochResolution) < own {
			older++
		} else {
			recent++
		}
	}
	return older, recent
}
