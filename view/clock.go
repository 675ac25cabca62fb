package view

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// WrongClock is a member whose wall clock differs from that of most members by more than two
// seconds. In a cluster of two members nobody can tell which clock is right.
type WrongClock struct {
	ID   member.NodeID
	Name string
	// Ahead is how far the clock is ahead of that of most members; negative if it is behind.
	Ahead time.Duration
}

// WrongClocks returns the members whose wall clocks are wrong, the node itself first. It leaves out
// other members that have left, since no later reading could clear them.
func (l Lens) WrongClocks() []WrongClock {
	var wrong []WrongClock
	for _, c := range l.Machine.WrongClocks() {
		if v, _ := l.Machine.Lookup(c.ID); v.Claim.State == member.Left && c.ID != l.ID {
			continue
		}
		wrong = append(wrong, WrongClock{c.ID, l.name(c.ID), c.Ahead})
	}
	return wrong
}
