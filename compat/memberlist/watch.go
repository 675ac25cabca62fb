package memberlist

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file turns what hearsay says about its members into memberlist's two verdicts, live and gone.
//
// hearsay may call a member dead sooner than memberlist would, or wait much longer: for one that is
// unreachable with too few witnesses, and for all while this node hears nobody. One rule covers the
// three cases. Such a member is gone if it has not answered by the time that memberlist's suspicion
// would end.

// doubt is the state of a member from a suspicion until it answers.
type doubt struct {
	about    *process
	since    time.Time
	timer    suspicionTimer // the zero value has run out
	checking bool           // see check
	gone     bool           // the roster was told
}

// doubtFor is how long the name of a dead member is kept for the program's [Transport].
const doubtFor = 10 * time.Minute

// watch follows hearsay's members until the node is shut down.
func (m *Memberlist) watch() {
	events := m.node.Events(m.ctx)
	m.updateAll()
	for e := range events {
		switch id := e.Member.ID; e.Kind {
		case hearsay.Resync:
			m.updateAll()
		case hearsay.MetaSet:
			if e.Key == recordKey || e.Key == baseKey {
				m.update(id)
			}
		case hearsay.Recovered:
			m.revive(id)
		case hearsay.Suspected:
			m.count(metricSuspect, !m.dual)
			m.change(func(now time.Time) { m.doubtAbout(m.processes.known[id], now) })
		case hearsay.Joined, hearsay.Updated, hearsay.Unreachable, hearsay.Died, hearsay.Left, hearsay.Forgotten:
			m.update(id)
		}
	}
}

func (m *Memberlist) updateAll() {
	ids := view(m, func() []member.NodeID { return slices.Collect(maps.Keys(m.processes.known)) })
	for _, each := range m.node.Members() {
		ids = append(ids, each.ID)
	}
	for _, id := range ids {
		m.update(id)
	}
}

// update takes hearsay's present view of one member.
func (m *Memberlist) update(id member.NodeID) { m.look(id, false) }

// look is update for a member that may just have answered, though hearsay calls it unreachable.
func (m *Memberlist) look(id member.NodeID, answered bool) {
	m.updating.Lock()
	defer m.updating.Unlock()
	seen, listed := m.node.LookupID(id)
	switch {
	case !listed || seen.State == member.Left:
		state := StateDead
		if listed {
			state = StateLeft
		}
		m.change(func(now time.Time) {
			delete(m.doubts, id)
			m.lose(id, state, now)
		})
	case !seen.Live() || seen.Unreachable && !answered:
		m.change(func(now time.Time) { m.check(m.doubtAbout(m.processes.known[id], now)) })
	default:
		m.place(seen, answered)
	}
}

// place takes a live member, if its record is here and the program accepts it. A new one that has
// probably ended must answer first, unless probes are off: then nobody would ask.
func (m *Memberlist) place(seen hearsay.Member, answered bool) {
	meta := m.node.MetaOf(seen.ID)
	node, err := decodeRecord(meta[recordKey])
	if err != nil {
		return // its metadata is still on the way
	}
	node.locate(seen.Addr)
	p := &process{
		report: report{node, string(meta[legacyKey]) != legacyOn},
		base:   decodeBase(meta[baseKey]),
		id:     seen.ID, epoch: seen.Epoch, self: seen.Self, incarnation: seen.Incarnation, since: seen.Since,
	}
	old := m.process(p.id)
	switch {
	case old != nil && old.epoch == p.epoch && old.base == p.base && old.node.equal(node):
		return
	case !p.self && (old == nil && m.refusesPlaintext() || !m.accepts(node)):
		return
	}
	mayAsk := old == nil && !answered && !p.self && m.settings.ProbeInterval > 0
	replaced := mayAsk && m.hasSuccessor(&seen)
	m.change(func(now time.Time) {
		accused := mayAsk && now.Before(m.unproven[node.Name])
		if replaced || accused {
			m.giveUp(p, now)
			m.check(m.doubts[p.id])
		}
		if d := m.doubts[p.id]; d == nil || !d.gone {
			m.processes.place(p, now)
			m.copyToLegacy(node.Name)
		}
	})
}

// hasSuccessor reports whether a later process has or had the name and address of a member. hearsay keeps those that are
// gone, and sends them to a new node. So that node finds out what the others have seen happen; see [process.replaces].
func (m *Memberlist) hasSuccessor(of *hearsay.Member) bool {
	members := m.node.Members()
	for i := range members {
		if other := &members[i]; other.Addr == of.Addr && other.Name == of.Name && other.Epoch > of.Epoch && !other.Self {
			return true
		}
	}
	return false
}

// distrust takes the members of the answer to a join. hearsay's own answer lists a suspect as alive, but
// memberlist does not report one to a new node. So it has to answer first, as does a process with the name of one that is gone.
func (m *Memberlist) distrust(members []legacyMember) {
	m.change(func(now time.Time) {
		for _, each := range members {
			if each.State != legacyAlive {
				m.unproven[each.Name] = now.Add(m.patience())
			}
		}
	})
}

// giveUp takes out a process until it answers again. The lock is held.
func (m *Memberlist) giveUp(p *process, now time.Time) {
	m.doubtAbout(p, now).gone = true
	m.lose(p.id, StateDead, now)
}

// lose takes out a process that is gone. The lock is held.
func (m *Memberlist) lose(id member.NodeID, as NodeStateType, now time.Time) {
	for _, replaced := range m.processes.lose(id, as, now) {
		m.doubtAbout(replaced, now).gone = true
	}
}

// doubtAbout returns the doubt about a process, and begins one if there is none. It returns nil for
// nil, and for this node. The lock is held.
func (m *Memberlist) doubtAbout(p *process, now time.Time) *doubt {
	if p == nil || p.self {
		return nil
	}
	if m.doubts[p.id] == nil {
		// hearsay suspects a member half a period after its probe began, and memberlist after a whole one.
		timer := m.settings.suspicionTimer(now.Add(m.probePeriod/2), m.roster.size(now, m.settings.GossipToTheDeadTime))
		m.doubts[p.id] = &doubt{about: p, since: now, timer: timer}
	}
	return m.doubts[p.id]
}

// onLegacyDeath ends hearsay's doubt about a member that memberlist's protocol has found dead, so
// that the program never hears of a crash later than with memberlist. The lock is held.
func (m *Memberlist) onLegacyDeath(name string, now time.Time) {
	p := m.processes.holders[name]
	if p == nil || p.only || p.self {
		return
	}
	if m.doubts[p.id] != nil {
		m.giveUp(p, now)
		return
	}
	m.doubts[p.id] = &doubt{about: p, since: now}
	m.check(m.doubts[p.id])
}

// onLegacyReturn takes a claim that a member is alive. If that member had left and hearsay still lists an earlier process,
// this must answer first, or its late goodbye would count against its successor. The lock is held.
func (m *Memberlist) onLegacyReturn(c *legacyMember, now time.Time) {
	p := m.processes.holders[c.Name]
	if p != nil && p.base < c.Incarnation && m.roster.hasLeft(c.Name) && m.settings.ProbeInterval > 0 {
		m.giveUp(p, now)
		m.check(m.doubts[p.id])
	}
}

// check begins to resolve a doubt, unless that is under way or probes are off. The lock is held.
func (m *Memberlist) check(d *doubt) {
	if d == nil || d.checking || m.settings.ProbeInterval <= 0 {
		return
	}
	d.checking = true
	go m.verify(d)
}

// verify resolves a doubt. A member that hearsay can still send to has at least a probe period to answer.
func (m *Memberlist) verify(d *doubt) {
	p := d.about
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	go func() {
		if m.node.Send(ctx, p.id, topicPing, nil) == nil {
			m.revive(p.id)
			cancel()
		}
	}()
	wait := m.timeLeft(d)
	if seen, _ := m.node.LookupID(p.id); wait <= 0 && seen.Live() {
		wait = m.probePeriod
	}
	for ; wait > 0; wait = m.timeLeft(d) {
		if !sleep(ctx, min(wait, m.probePeriod)) {
			return
		}
	}
	answers := view(m, func() bool { return m.awaits(d) }) && m.lastCall(p)
	m.change(func(now time.Time) {
		d.checking = false
		if m.doubts[p.id] != d || d.gone || m.left.Load() { // a node that has left cannot ask
			return
		}
		if answers && m.awaits(d) {
			m.roster.withdraw(p.node.Name)
		}
		m.giveUp(p, now)
		if m.dual && !m.roster.shows(p.node.Name) { // or it would take a later process at that address for the member
			m.old.Bury(now, p.node.Name)
		}
	})
}

// awaits reports whether a doubt is open, and about a process that has its name. The lock is held.
func (m *Memberlist) awaits(d *doubt) bool {
	holder := m.processes.holders[d.about.node.Name]
	return m.doubts[d.about.id] == d && !d.gone && holder != nil && holder.id == d.about.id
}

// timeLeft returns for how long memberlist's suspicion would go on. There, members confirm it when it is their turn
// to probe the suspect. Those that this node has probed with success meanwhile stand for them: they are as many.
func (m *Memberlist) timeLeft(d *doubt) time.Duration {
	if view(m, func() bool { return d.gone || m.doubts[d.about.id] != d }) {
		return 0
	}
	confirmations := 0
	for _, r := range m.node.Reach() {
		if r.Path != "" && r.Time.After(d.since) {
			confirmations++
		}
	}
	return time.Until(d.timer.end(confirmations))
}

// lastCall looks for a process with the name and address of a suspect, which may have restarted. It reports whether one
// answers by memberlist's protocol: hearsay does not reach a node with another label. Any other is joined.
func (m *Memberlist) lastCall(p *process) bool {
	if m.dual && !p.only {
		return m.answersLegacyPing(p.node.Name)
	}
	ctx, cancel := context.WithTimeout(m.ctx, m.config.ProbeTimeout)
	defer cancel()
	if id, err := m.meet(ctx, gap{byHearsay, p.node.Name, p.node.addrPort()}); err == nil && id == p.id {
		m.revive(id)
	}
	return false
}

// revive looks again at a member that has proved that it lives.
func (m *Memberlist) revive(id member.NodeID) {
	was := m.process(id)
	m.change(func(time.Time) { delete(m.doubts, id) })
	m.look(id, true)
	if p := m.process(id); was == nil && p != nil {
		m.exchanges.soon(p.node) // after a partition each side has what the other lacks
	}
}

// reviewDoubts checks the members that hearsay still calls live although they were gone, and, if
// this node hears nobody, those that have not answered their last probe.
func (m *Memberlist) reviewDoubts(stats *hearsay.Stats) {
	var reach map[member.NodeID]hearsay.Reach
	if stats.Deaf > 0 {
		reach = m.node.Reach()
	}
	m.change(func(now time.Time) {
		maps.DeleteFunc(m.unproven, func(_ string, until time.Time) bool { return now.After(until) })
		for id, r := range reach {
			if r.Path == "" && !r.Time.IsZero() {
				m.check(m.doubtAbout(m.processes.known[id], now))
			}
		}
		for id, d := range m.doubts {
			switch seen, _ := m.node.LookupID(id); {
			case !d.gone:
				if !d.checking && seen.State == member.Alive {
					delete(m.doubts, id)
				}
			case seen.Live():
				m.check(d)
			case m.config.Merge != nil:
				m.stopHealing(d, now)
			case now.Sub(d.since) > doubtFor:
				delete(m.doubts, id)
			}
		}
	})
}

// stopHealing retires a dead member when memberlist would no longer gossip to it. From then on only a Join
// brings it back, about which the program's [MergeDelegate] is asked. The lock is held.
func (m *Memberlist) stopHealing(d *doubt, now time.Time) {
	if now.Sub(d.since) > d.timer.most+m.settings.GossipToTheDeadTime {
		go m.node.Retire(m.ctx, d.about.id.String()) //nolint:errcheck // it has returned meanwhile
	}
}

// process returns a live member of hearsay, or nil.
func (m *Memberlist) process(id member.NodeID) *process {
	return view(m, func() *process { return m.processes.known[id] })
}

// await waits until a member of hearsay has published its record, and the program was told.
func (m *Memberlist) await(ctx context.Context, id member.NodeID) error {
	return m.until(ctx, func() bool { return m.processes.known[id] != nil })
}

// until waits until done, which is called with the lock, returns true, and the program was told of
// the changes up to then.
func (m *Memberlist) until(ctx context.Context, done func() bool) error {
	if !m.mu.until(ctx, done) {
		return ctx.Err()
	}
	m.notifier.settle(ctx)
	return nil
}
