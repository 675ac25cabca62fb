package memberlist

import (
	"slices"
	"time"
)

// A node can restart without a leave, and advertise another address of its host. If it listens on all addresses,
// it answers the probes that are sent to its predecessor. The members would then never find the predecessor dead,
// and would refuse the new address forever.
//
// The predecessor has certainly ended, because this process has its port. So this node announces the leave
// for it, which frees the name at once, and then announces itself. It tells each member directly: gossip carries
// only the latest claim about a name, and a member that missed the leave would refuse that claim.

// legacyMoveRounds is how often the two claims are sent. memberlist handles the alive message of a packet
// first, so it needs two rounds. The third makes up for a lost packet.
const legacyMoveRounds = 3

// legacyMove is an announcement of this node's new address that is in progress.
type legacyMove struct {
	former legacyMember // the predecessor
	rounds int          // that are still to be sent
	due    time.Time    // of the next round
}

// isPredecessor reports whether a claim has this node's name, and another address at which this node listens.
func (m *legacyMachine) isPredecessor(claim *legacyMember) bool {
	addr := unmapped(claim.Addr)
	return claim.Name == m.self && addr != unmapped(m.Self().Addr) && slices.Contains(m.Aliases, addr)
}

// succeed begins to announce that a predecessor has left, and that this node has its name.
func (m *legacyMachine) succeed(now time.Time, former legacyMember) {
	self := *m.Self()
	if self.Incarnation <= former.Incarnation {
		m.refute(self, former.Incarnation)
	}
	if m.move == nil || m.move.former.Incarnation < former.Incarnation {
		former.State = legacyLeft
		m.move = &legacyMove{former: former, rounds: legacyMoveRounds, due: now}
	}
}

// Moving reports whether this node is announcing a new address.
func (m *legacyMachine) Moving() bool { return m.move != nil }

func (m *legacyMachine) tickMove(now time.Time) {
	move := m.move
	if move == nil || now.Before(move.due) {
		return
	}
	leave := legacyMessage{Type: legacyTypeDead, Member: move.former, From: m.self}
	own := legacyEncodeClaim(m.Self(), m.self)
	for _, o := range m.others(func(o *legacyMember) bool { return o.State.Live() }) {
		m.packets = append(m.packets, legacyPacket{To: o.Addr, Name: o.Name, Message: leave, Extra: own})
	}
	move.rounds--
	move.due = now.Add(m.Settings.ProbeTimeout)
	if move.rounds == 0 {
		m.move = nil
	}
}
