package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// This file has the methods that core calls to report changes of members, to send to single
// members, and to read the machine's state. Most pass the call on to one part.

// Lost takes note that a member was declared dead.
func (m *Machine) Lost(now member.Time, id member.NodeID) {
	m.away.lost(now, id)
	if o := m.heard.index[id]; o != nil { // no later broadcast will show others the gap
		o.tellLate(now)
	}
}

// Arrived takes note that a member is live in an epoch: it has joined or restarted, or has refuted
// that it is suspect or dead. joined is set if this node has not known it as a live member, or it had
// left.
func (m *Machine) Arrived(now member.Time, id member.NodeID, epoch member.Epoch, joined bool) {
	m.digests.arrived(now, id, epoch, joined)
}

// Woke takes note that this node did not run for some time.
func (m *Machine) Woke(now member.Time, elapsed time.Duration) { m.away.woke(now, elapsed) }

// OnProbe takes a round trip that the failure detector has measured. It also shows that the member
// hears this node.
func (m *Machine) OnProbe(id member.NodeID, elapsed time.Duration) {
	m.links.probed(id, elapsed)
	m.away.answered(m.now, id) // m.now may be old, which only makes the first digest due sooner
}

// Recovered says that a suspect has answered.
func (m *Machine) Recovered(now member.Time, id member.NodeID) {
	if l, ok := m.links.byID[id]; ok {
		m.links.restartBulk(now, l)
	}
}

// Send sends a message to one member, and repeats it until the member acknowledges it. It
// returns the number of the message. The event SendEnded reports the outcome. If the member is
// this node, the message has arrived when Send returns: arrived is set, and there is no event.
// Topic and payload are copied. Errors: [ErrTopic], [ErrSize], [ErrBackpressure], [ErrUnknown]
// and [ErrGone], wrapped.
func (m *Machine) Send(now member.Time, to member.NodeID, topic string, payload []byte) (seq uint64, arrived bool, err error) {
	m.now = now
	return m.directs.send(to, topic, payload)
}

// SendOnce sends a message to one member in a single datagram, which may be lost. Errors: those
// of [Machine.Send], and [ErrSize] if the message does not fit into a datagram.
func (m *Machine) SendOnce(now member.Time, to member.NodeID, topic string, payload []byte) error {
	m.now = now
	return m.directs.sendOnce(to, topic, payload)
}

// Withdraw stops sending a message to one member. The message may have arrived.
func (m *Machine) Withdraw(now member.Time, to member.NodeID, seq uint64) {
	m.now = now
	m.directs.withdraw(to, seq)
}

// Gone takes note that a member is dead or has left, so that direct messages to it will not arrive.
func (m *Machine) Gone(now member.Time, id member.NodeID) {
	m.now = now
	m.directs.gone(id)
}

// AddBaseline adds a digest of the broadcasts that this node has heard to the open packet. It is
// for a joining node, which then does not ask for these broadcasts.
func (m *Machine) AddBaseline() { m.digests.addBaseline() }

// AppendHeard appends a digest to b. The digest lists the broadcasts that this node has heard, for
// each origin that has broadcasts in the window. A peer that lacks some of them pulls them. With
// ask, the peer also sends its own digest. AppendHeard is for drivers without pings, which send a
// digest now and then.
func (m *Machine) AppendHeard(b []byte, ask bool) []byte { return m.digests.appendHeard(b, ask) }

// Joined must be called when a contact has sent everything that it knows. Origins that the
// contact did not mention had published nothing. From then on this node asks for broadcasts that
// other members have and it lacks.
func (m *Machine) Joined(now member.Time, contact member.NodeID) { m.digests.joined(now, contact) }

// Root returns a hash of all broadcasts that were heard. It returns false if there is nothing
// to compare, so that pings need not carry it.
func (m *Machine) Root() (uint64, bool) { return m.digests.root() }

// AppendHeardBefore appends which broadcasts were heard, for [Config.Heard] when
// this node starts again.
func (m *Machine) AppendHeardBefore(b []byte, unread Unread) []byte {
	return m.digests.appendHeardBefore(b, unread)
}

// Forget takes note that a member is no longer in the member table. The machine still remembers
// which of its broadcasts have come. The member may come back in the same epoch: a full table may
// forget one that is only away, and an old packet may list one again.
func (m *Machine) Forget(now member.Time, id member.NodeID) {
	m.away.forget(id)
	m.directs.forget(id)
	m.heard.forget(now, id)
}

// EndQuery ends a query of this node before its timeout.
func (m *Machine) EndQuery(epoch member.Epoch, seq uint64) { m.queries.end(epoch, seq) }

// Answer answers a query that this machine has reported; several answers are allowed. The
// payload must not be changed, since it is kept until the answer has arrived. The error is
// [ErrSize], [ErrBackpressure], or [ErrExpired] if the asker no longer waits.
func (m *Machine) Answer(now member.Time, asker member.NodeID, epoch member.Epoch, seq uint64, payload []byte) error {
	m.now = now
	return m.queries.reply(now, asker, epoch, seq, payload)
}

// Freed returns how often a message of this node has made room for others. While the number
// stays the same, a message that was refused with [ErrBackpressure] would be refused again.
func (m *Machine) Freed() uint64 { return m.receipts.freed + m.directs.freed }

// RoundTrip returns the mean round trip to peers; 0 if none was measured.
func (m *Machine) RoundTrip() time.Duration { return m.links.rtt.Mean }
