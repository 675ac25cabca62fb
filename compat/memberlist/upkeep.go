package memberlist

import (
	"context"
	"time"
)

// The values of [Memberlist.Protocol].
const (
	ProtocolMemberlist = "memberlist"
	ProtocolHearsay    = "hearsay"
)

// Protocol returns the protocol that this node uses for the program's messages and states:
// [ProtocolMemberlist] while a live member is not reached by hearsay's, and otherwise
// [ProtocolHearsay]. memberlist has no such method.
func (m *Memberlist) Protocol() string {
	if view(m, m.protocol) == byLegacy {
		return ProtocolMemberlist
	}
	return ProtocolHearsay
}

// protocol is the logic of [Memberlist.Protocol]. The lock is held.
func (m *Memberlist) protocol() detector {
	if m.dual && (m.held || m.left.Load() || m.lateKey.Load()) { // hearsay's half cannot send, or must not
		return byLegacy
	}
	return m.roster.protocol()
}

// upkeep is the state of the node's periodic work. It belongs to one goroutine.
type upkeep struct {
	m        *Memberlist
	protocol string    // that the log has named; empty until there is another member
	differs  time.Time // since when another one is in use; zero if none is
	mixed    bool      // whether the log has warned of that
	retries  retries
	sampler
}

// run does the periodic work once in each probe period, until the node is shut down.
func (u *upkeep) run() {
	m := u.m
	for range received(m.ctx, time.Tick(m.probePeriod)) {
		stats := m.node.Stats()
		m.reviewDoubts(&stats)
		u.sample(&stats)
		if m.left.Load() {
			continue
		}
		var gaps, dead []gap
		m.change(func(now time.Time) {
			m.roster.expire(now)
			gaps, dead = m.gaps(), m.sought(now)
			if m.dual { // one detector is enough while both list the same members
				m.old.Rest(m.protocol() == byHearsay && len(gaps) == 0 && m.config.Ping == nil)
			}
			if m.updates.owed {
				m.announceLegacy()
			}
		})
		for _, g := range u.retries.due(gaps) {
			go m.bridge(g)
		}
		for _, g := range dead {
			go m.takeBack(g)
		}
		u.followProtocol()
		m.pings.measure()
	}
}

// protocolSettle is how long a change of protocol must last to count. Each join of a new node changes
// it for a moment.
const protocolSettle = 900 * time.Millisecond

// followProtocol logs a change of protocol. It then exchanges states, since messages that were in
// flight may have missed a member.
func (u *upkeep) followProtocol() {
	m := u.m
	var original *Node
	mixed := view(m, func() bool { return m.roster.originals > 0 && m.roster.hearsayOnly > 0 })
	if mixed && !u.mixed {
		m.log.Error("some members speak only memberlist's protocol and others only hearsay's; they do not see each other")
	}
	u.mixed = mixed
	now, first := m.Protocol(), u.protocol == ""
	switch {
	case first && m.size() == 1:
		return
	case now == u.protocol:
		u.differs = time.Time{}
		return
	case u.differs.IsZero():
		u.differs = time.Now()
		return
	case time.Since(u.differs) < protocolSettle:
		return
	}
	u.protocol, u.differs = now, time.Time{}
	m.log.Info("protocol changed", "protocol", now)
	if first { // the join has just exchanged states
		return
	}
	m.change(func(time.Time) {
		for _, e := range m.roster.entries {
			if said := e.said[byLegacy]; said.only {
				original = said.node
			}
		}
	})
	m.exchanges.soon(original)
}

// gaps returns the roster's gaps, and the addresses of suspects: a new process may run there that
// knows nobody. As in memberlist it is taken for the member. Once that is gone, takeBack is more careful. The lock is held.
func (m *Memberlist) gaps() (gaps []gap) {
	if m.dual {
		gaps = m.roster.gaps()
	}
	for _, d := range m.doubts {
		if m.awaits(d) {
			gaps = append(gaps, gap{byHearsay, d.about.node.Name, d.about.node.addrPort()})
		}
	}
	return gaps
}

// bridge tries to reach a member by the protocol that lacks it.
func (m *Memberlist) bridge(g gap) {
	ctx, cancel := context.WithTimeout(m.ctx, m.patience())
	defer cancel()
	var err error
	if g.missing == byLegacy {
		_, err = m.pushPull(ctx, g.addr, g.name, overLegacy, &legacyMessage{Greeting: legacyGreeting{To: g.name, Bare: true}})
	} else {
		_, err = m.meet(ctx, g)
	}
	if err != nil && m.ctx.Err() == nil {
		m.log.Debug("member not reached", "node", g.name, "addr", g.addr, "err", err)
	}
}

// retries says when to try to close each gap. Most close by themselves within a tick. It has no lock,
// clock or I/O.
type retries struct {
	open map[gap]*retry
}

type retry struct{ wait, pause int } // in ticks

const (
	retryPauseMax = 32 // ticks
	// retriesMax bounds the attempts in a tick. One success usually closes many gaps.
	retriesMax = 3
)

// due takes the gaps of a tick, and returns those to try now.
func (r *retries) due(gaps []gap) (due []gap) {
	before := r.open
	r.open = make(map[gap]*retry, len(gaps))
	for _, g := range gaps {
		if r.open[g] != nil {
			continue
		}
		next := before[g]
		switch {
		case next == nil:
			next = &retry{pause: 1}
		case next.wait > 0:
			next.wait--
		case len(due) < retriesMax:
			due = append(due, g)
			next.wait, next.pause = next.pause-1, min(2*next.pause, retryPauseMax)
		}
		r.open[g] = next
	}
	return due
}
