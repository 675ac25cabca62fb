package census

import "github.com/hearsay-gossip/hearsay/member"

// Signs are what the member table knows of a member.
type Signs struct {
	State member.State
	// Crashed: it is dead, and its host has refused connections.
	Crashed bool
	// Nameless: its name has gone to another member, which may be forgotten by now. Of the members with
	// one name a live one holds it, or else the last one to go.
	Nameless bool
}

// Standing returns the standing of the member.
func (s Signs) Standing() member.Standing {
	switch {
	case s.State == member.Alive:
		return member.Present
	case s.State.Gone() && s.Nameless:
		return member.Replaced
	case s.State == member.Left || s.Crashed:
		return member.Ended
	}
	return member.Silent
}
