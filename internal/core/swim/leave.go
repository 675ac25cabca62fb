package swim

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// leaveFanout is how many members are told of a goodbye directly, until they confirm it. If a
// share p of the packets is lost, all eight miss one attempt with probability p^8. Each of
// them passes the goodbye on.
const leaveFanout = 8

// streamTry is the attempt that takes a stream, since UDP may be blocked and a leaving node tests no paths.
const streamTry = 3

// leaving says goodbye to the others.
type leaving struct {
	cfg    *Config
	table  *table
	send   *sender
	signer *signer

	active bool
	seq    wire.Seq // of the goodbye
	next   member.Time
	tries  int
	asked  []*entry // not yet confirmed
	acked  int      // members that have confirmed it, or are gone themselves

	message wire.Leave // reused, see sender
}

// start spreads the record of this node with state Left, and has a few members confirm it.
func (l *leaving) start(now member.Time) {
	l.active, l.seq, l.next = true, l.send.nextSeq(), now
	c := l.signer.next()
	c.State = member.Left
	l.table.exit(l.table.self)
	l.table.self.since = now
	l.signer.publish(c)
	l.table.eachRandom(leaveFanout, func(e *entry) bool { return e.state == member.Alive }, func(e *entry) {
		l.asked = append(l.asked, e)
	})
	l.tick(now)
}

// tick repeats the goodbye to members that have not confirmed it.
func (l *leaving) tick(now member.Time) {
	if now < l.next {
		return
	}
	l.next = now.Add(l.cfg.Timing.ProbeTimeout)
	l.tries++
	lane := effect.Datagram
	if l.tries == streamTry {
		lane = effect.Stream
	}
	for _, e := range l.asked {
		l.send.open(e, lane)
		l.send.introduce(l.table.self)
		l.message = wire.Leave{Seq: l.seq, ID: l.table.self.ID()}
		l.cfg.Out.Add(&l.message)
	}
	if len(l.asked) == 0 { // nothing to repeat
		l.next = now.Add(l.cfg.Timing.HealPeriod)
	}
}

// deadline returns when tick has something to do.
func (l *leaving) deadline() member.Time { return l.next }

// told records that a member need not be told any more.
func (l *leaving) told(id member.NodeID) {
	i := slices.IndexFunc(l.asked, func(e *entry) bool { return e.ID() == id })
	if i < 0 {
		return
	}
	l.asked = slices.Delete(l.asked, i, i+1)
	l.acked++
	l.cfg.Out.Report(effect.Event{Kind: effect.LeaveAcked, ID: id, Count: l.acked})
}

// Leave says goodbye: the record with state Left goes straight to a few
// members, again and again until they confirm, and into gossip. It returns how
// many are asked. The machine stops probing.
func (m *Machine) Leave(now member.Time) (asked int) {
	if !m.leaving.active {
		m.leaving.start(now)
	}
	return len(m.leaving.asked) + m.leaving.acked
}

// OnLeave confirms a goodbye if the record before it in the packet was accepted. If this node
// is leaving, too, it adds its own record, since it may stop before its own goodbye arrives.
func (m *Machine) OnLeave(from effect.Peer, l *wire.Leave) {
	e, known := m.table.find(l.ID)
	if known && e.state != member.Left {
		return // its record did not verify or is outdated
	}
	m.send.reply(from)
	m.send.leaveAck(l.Seq)
	if m.leaving.active {
		m.send.introduce(m.table.self)
	}
}

// OnLeaveAck counts a confirmation.
func (m *Machine) OnLeaveAck(from effect.Peer, a *wire.LeaveAck) {
	if m.leaving.active && a.Seq == m.leaving.seq {
		m.leaving.told(from.ID)
	}
}

// Told notes that a member need not be told of this node's goodbye any more: it has confirmed
// it, or is gone itself. If members leave together, none of them hears the confirmation of
// another, since each ignores members that have left.
func (m *Machine) Told(id member.NodeID) { m.leaving.told(id) }
