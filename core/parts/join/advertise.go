package join

import "github.com/hearsay-gossip/hearsay/member"

// This file makes sure that the members have a new or restarted node, with its metadata, about when it becomes ready.
// A rolling restart stops the next node at that moment. The announcement of a contact is cheaper, but it has limits and
// may be lost. So a node relies on that only while its cluster is forming.

// OnMetadata notes that this node has written metadata which its joins did not carry.
func (c *Contact) OnMetadata() { c.changed = true }

// MustAdvertise reports, at most once, that this node has to advertise itself in a broadcast. Call it from the end of the initial sync on.
func (c *Contact) MustAdvertise() bool {
	if c.synced {
		return false
	}
	c.synced = true
	older, recent := c.countByAge()
	wasAnnounced := !c.changed && c.fitsDatagram(c.swim.IDOf(0))
	return recent < RushMin && (older > 0 || !wasAnnounced)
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
