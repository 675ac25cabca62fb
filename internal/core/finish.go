package core

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/rumor"
	"github.com/hearsay-gossip/hearsay/member"
)

// finish ends a step. It tells each part what the others have found out, adds the new rumors to
// those that are spread, and makes packets. A datagram that has room left is filled with rumors
// (SWIM section 4.1).
func (m *Machine) finish(now Time) {
	m.loader.OnEvents(now)
	m.fetch.Start(now)
	m.keepEpoch(now)
	m.writes.DeliverEvents(now)
	m.admission.DropMessages()
	for i := range m.out.Rumors {
		r := &m.out.Rumors[i]
		m.gossip.rumors.Push(r.Key, m.metaSync.Introduce(r))
	}
	m.metaSync.DropOutdated()
	m.deliverEvents(now)
	if _, epoch, ok := m.swim.Owner(m.cfg.ID); ok {
		m.metadata.Advance(epoch) // the epoch changes if another process uses the key of this node
		m.messages.SetEpoch(now, epoch)
		m.writes.SetEpoch(now, epoch)
	}
	if m.loader.HasSynced() && m.contact.MustAdvertise() && !m.swim.IsGone(m.cfg.ID) {
		m.writes.Advertise(now)
	}
	m.sync.NoteRoot(now)
	m.gossip.push(now)
	m.finishWrites(now)
	m.evidence.OnEvents(now)
	m.testQueue(now)
	m.routes.Choose(now)
	m.evidence.NotePings(now)
	m.output.reset(now)
	budget := rumor.Budget(m.swim.Live())
	for i := range m.out.Sends {
		m.assemble(now, &m.out.Sends[i], budget)
	}
	m.output.finish()
	m.zones.count(m.cfg.ID, m.output.Packets)
	m.output.Events = m.out.Events
	m.output.Save = m.holder.Begin(now)
	// What this step has made due was not late before. Otherwise the end of a long probe would look like a wait for the CPU.
	m.swimDeadline = max(m.swim.Deadline(), min(m.swimDeadline, now))
}

// testQueue sends the pings that the congestion control needs: a scout, or that of a drain.
func (m *Machine) testQueue(now Time) {
	if id, ok := m.control.Scouts.NextScout(now); ok {
		m.swim.Scout(now, id)
	}
	if id, ping := m.control.Drains.ProbeRTT(now); ping {
		if _, _, known := m.swim.Reach(id); known {
			m.swim.Ping(id, Datagram)
		}
	}
}

// finishWrites ends the waits for writes that are over, and adds the packets of their broadcasts to those of the step.
func (m *Machine) finishWrites(now Time) {
	m.confirm.Settle(now)
	m.writes.DeliverEvents(now)
	if m.confirm.Review(now) {
		m.copies.Changed()
	}
	m.writes.Send(now, &m.out)
}

// rollbackEpochs is among how many epochs a node chooses after a rollback. It is prime, since a clock may be coarse.
const rollbackEpochs = 1021

// keepEpoch begins a new epoch of this node if it has used numbers twice, and tells its shared facts the
// present epoch.
func (m *Machine) keepEpoch(now Time) {
	if m.facts.RolledBack() || m.messages.RolledBack() || m.writes.Broadcasts().RolledBack() {
		// A snapshot may be resumed again, with the same random numbers. Only the time keeps it from taking the same epoch.
		epoch, _ := m.facts.Own()
		m.swim.Outrank(now, epoch+member.Epoch(uint64(now)%rollbackEpochs))
	}
	if used, outdated := m.facts.Outdated(); outdated {
		m.swim.Outrank(now, used)
	}
	if _, epoch, ok := m.swim.Owner(m.cfg.ID); ok {
		m.facts.SetEpoch(now, epoch)
	}
	m.facts.SetMuted(m.swim.Muted())
}

// deliverEvents tells the sub-machines what the others have found out in this step.
func (m *Machine) deliverEvents(now Time) {
	for i := range m.out.Events {
		e := &m.out.Events[i]
		if m.zones.note(now, e) {
			m.swim.Rezoned()
		}
		m.writes.OnMember(now, e)
		m.confirm.OnMember(now, e)
		m.routeEvent(now, e)
		switch e.Kind {
		case effect.ProbeAcked:
			m.messages.OnProbe(e.ID)
			m.messages.CheckNumbers(now, e.ID)
			m.space.Observe(e.ID, e.Elapsed)
			m.clocks.Read(now, e.ID, e.Elapsed)
		case effect.ProbeFailed:
			m.swim.OnProbeFailed(now, e.ID)
		case effect.MemberForgotten:
			m.messages.Forget(now, e.ID)
			m.admission.Forget(e.ID)
			m.space.Forget(e.ID)
			m.control.Host.Forget(e.ID)
			m.clocks.Forget(e.ID)
			m.copies.OnMember(e.ID)
			m.facts.OnMember(e.ID)
		case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted:
			m.copies.OnMember(e.ID)
			m.messages.Arrived(now, e.ID, e.Claim.Epoch, e.Kind == effect.MemberJoined || e.Former == 0)
			if e.Kind == effect.MemberRefuted {
				m.messages.Recovered(now, e.ID)
				m.joiner.RepeatMissed(now)
			}
			m.facts.OnMember(e.ID)
		case effect.MemberUnreachable: // this node may go on without it
			m.facts.OnMember(e.ID)
		case effect.SelfRefuted:
			m.messages.Accused(now, e.By)
			if e.Done {
				m.joiner.Repeat(now)
			}
		case effect.Paused:
			m.messages.Woke(now, e.Elapsed)
		case effect.MemberDied, effect.MemberLeft:
			id := e.ID // the calls below append events, which may invalidate e
			m.copies.OnMember(id)
			if e.Kind == effect.MemberDied {
				m.messages.Lost(now, id)
			}
			m.facts.OnMember(id)
			m.opinions.Forget(id)
			m.swim.Told(id)
			m.messages.Gone(now, id)
		}
	}
}
