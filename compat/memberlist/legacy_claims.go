package memberlist

import (
	"bytes"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"
)

// store makes a claim the present one, and passes it on. by is the accuser, if there is one.
func (m *legacyMachine) store(claim *legacyMember, by string) {
	m.rumors.add(claim.Name, legacyEncodeClaim(claim, by))
	m.keep(claim)
}

// keep makes a claim the present one.
func (m *legacyMachine) keep(claim *legacyMember) {
	if before := m.members[claim.Name]; before != nil && before.State == legacySuspect {
		m.suspicions = slices.DeleteFunc(m.suspicions, func(s *legacySuspicion) bool { return s.name == claim.Name })
	}
	m.members[claim.Name] = claim
	if claim.Name != m.self {
		m.emit(legacyEvent{Kind: legacyChanged, Member: claim})
	}
}

func legacyEncodeClaim(claim *legacyMember, by string) []byte {
	t := [...]legacyType{legacyAlive: legacyTypeAlive, legacySuspect: legacyTypeSuspect, legacyDead: legacyTypeDead, legacyLeft: legacyTypeDead}[claim.State]
	return (&legacyMessage{Type: t, Member: *claim, From: by}).Encode()
}

// Announce publishes new metadata and versions of this node, unless it has left.
func (m *legacyMachine) Announce(meta []byte, versions legacyVersions) {
	if self := *m.Self(); self.State == legacyAlive {
		self.Meta, self.Versions = meta, versions
		self.Incarnation++
		m.store(&self, "")
	}
}

// Amend takes the metadata and versions of a member that is alive at the same address, which hearsay's
// protocol has brought. They are at least as new as its claim with that incarnation, so a later claim wins and an
// earlier one no longer does. They are passed on only in the place of a claim that this node has missed.
func (m *legacyMachine) Amend(news legacyMember) {
	known := m.members[news.Name]
	if known == nil || known.State != legacyAlive || unmapped(known.Addr) != unmapped(news.Addr) {
		return
	}
	amended := *known
	amended.Meta, amended.Versions, amended.Incarnation = news.Meta, news.Versions, news.Incarnation
	switch {
	case news.Incarnation < known.Incarnation:
	case news.Incarnation > known.Incarnation:
		m.store(&amended, "")
	case known.Versions != news.Versions || !bytes.Equal(known.Meta, news.Meta):
		m.keep(&amended)
	}
}

// Bury ends the suspicion of a member that the other detector has found dead. That is not passed on.
func (m *legacyMachine) Bury(now time.Time, name string) {
	if known := m.members[name]; known != nil && known.State.Live() {
		dead := *known
		dead.State, dead.Since = legacyDead, now
		m.keep(&dead)
	}
}

// Leave tells the cluster that this node has left. [legacyMachine.Spreading] says when that is done.
func (m *legacyMachine) Leave(now time.Time) {
	self := *m.Self()
	self.State, self.Since = legacyLeft, now
	if m.nameTaken { // a leave has no address, so it would take out the holder of the name
		m.keep(&self)
		return
	}
	m.store(&self, m.self)
}

// refute answers a claim about this node with a higher incarnation. To be accused counts against
// the node's health, since it may have been slow.
func (m *legacyMachine) refute(self legacyMember, incarnation uint32) {
	highest := max(self.Incarnation, incarnation)
	if self.State == legacyLeft || highest == math.MaxUint32 { // nothing is higher
		return
	}
	m.refuted, m.nameTaken = incarnation, false
	self.Incarnation = highest + 1
	m.store(&self, "")
	m.addHealth(1)
	m.emit(legacyEvent{Kind: legacyRefuted, Member: &self})
}

func (m *legacyMachine) onAlive(now time.Time, claim legacyMember) {
	if v := claim.Versions; v[0] == 0 || v[0] > v[1] || !claim.Addr.IsValid() {
		return
	}
	if claim.Addr.Port() == 0 { // version 1 has one port for the whole cluster
		claim.Addr = netip.AddrPortFrom(claim.Addr.Addr(), m.Self().Addr.Port())
	}
	claim.State, claim.Since = legacyAlive, now
	switch known := m.members[claim.Name]; {
	case known == nil:
		if len(m.members) < legacyMembersMax {
			m.insert(claim.Name)
			m.store(&claim, "")
		}
	case m.isPredecessor(&claim):
		m.succeed(now, claim)
	case unmapped(known.Addr) != unmapped(claim.Addr):
		if claim.Name != m.self && m.reclaimable(now, known, &claim) {
			m.store(&claim, "")
		} else {
			m.emit(legacyEvent{Kind: legacyConflict, Member: known, Other: &claim})
		}
	case claim.Name == m.self:
		m.onOwnAlive(&claim)
	case claim.Incarnation > known.Incarnation:
		if known.State == legacyAlive {
			claim.Since = known.Since
		}
		m.store(&claim, "")
	}
}

// onOwnAlive takes a claim about this node, which may stem from an earlier process.
func (m *legacyMachine) onOwnAlive(claim *legacyMember) {
	m.nameTaken = false
	self := *m.Self()
	same := claim.Addr == self.Addr && claim.Versions == self.Versions && bytes.Equal(claim.Meta, self.Meta)
	if claim.Incarnation > self.Incarnation || claim.Incarnation == self.Incarnation && !same {
		self.Addr = claim.Addr // in the form that the cluster knows
		m.refute(self, claim.Incarnation)
	}
}

// reclaimable reports whether a node at another address may take the name of a member.
func (m *legacyMachine) reclaimable(now time.Time, known, claim *legacyMember) bool {
	if m.Released != nil && m.Released(now, claim) {
		return true
	}
	after := m.Settings.DeadNodeReclaimTime
	return known.State == legacyLeft || known.State == legacyDead && after > 0 && now.Sub(known.Since) > after
}

// insert gives a new member a random place in the order of probes.
func (m *legacyMachine) insert(name string) {
	m.order = append(m.order, name)
	i, last := m.random.IntN(len(m.order)), len(m.order)-1
	m.order[i], m.order[last] = m.order[last], m.order[i]
}

// accused returns a copy of the live member that an accusation is about, with the accusation's
// incarnation. It returns nil if the accusation is outdated, or was about this node.
//
// This node also refutes an outdated accusation, once. The accuser may have missed its restart, and with that its
// [firstIncarnation], whereas a node of memberlist often restarts with the incarnation that it had.
func (m *legacyMachine) accused(claim *legacyMember) *legacyMember {
	known := m.members[claim.Name]
	if claim.Name == m.self {
		if claim.Incarnation > m.refuted {
			m.refute(*known, claim.Incarnation)
		}
		return nil
	}
	if known == nil || !known.State.Live() || claim.Incarnation < known.Incarnation {
		return nil
	}
	changed := *known
	changed.Incarnation = claim.Incarnation
	return &changed
}

func (m *legacyMachine) onSuspect(now time.Time, claim legacyMember, by string) {
	switch o := m.accused(&claim); {
	case o == nil:
	case o.State == legacyAlive:
		o.State, o.Since = legacySuspect, now
		m.store(o, by)
		m.suspicions = append(m.suspicions, &legacySuspicion{m.Settings.suspicionTimer(now, len(m.members)), o.Name, []string{by}})
	default:
		s := m.suspicions[slices.IndexFunc(m.suspicions, func(s *legacySuspicion) bool { return s.name == o.Name })]
		if len(s.accusers) <= s.wanted && !slices.Contains(s.accusers, by) {
			s.accusers = append(s.accusers, by)
			m.rumors.add(o.Name, legacyEncodeClaim(o, by))
		}
	}
}

func (m *legacyMachine) onDead(now time.Time, claim legacyMember, by string) {
	if o := m.accused(&claim); o != nil {
		o.State, o.Since = legacyDead, now
		if by == o.Name {
			o.State = legacyLeft
		}
		m.store(o, by)
	}
}

// legacySuspicion is the time that a suspect has to refute. There is one for each member in that state.
type legacySuspicion struct {
	suspicionTimer
	name     string
	accusers []string // the first one, and those that have confirmed
}

func (s *legacySuspicion) deadline() time.Time { return s.end(len(s.accusers) - 1) }

// suspicionTimer says when a suspicion ends, for both protocols.
type suspicionTimer struct {
	start       time.Time
	least, most time.Duration
	wanted      int // confirmations that bring the time down to least
}

// suspicionTimer returns the timer for a cluster of some size, whose logarithm stretches it.
func (c *legacySettings) suspicionTimer(start time.Time, members int) suspicionTimer {
	t := suspicionTimer{start: start}
	t.least = time.Duration(float64(c.SuspicionMult) * max(1, math.Log10(float64(members))) * float64(c.ProbeInterval))
	t.most = time.Duration(c.SuspicionMaxTimeoutMult) * t.least
	if wanted := c.SuspicionMult - 2; wanted > 0 && wanted <= members-2 {
		t.wanted = wanted
	}
	return t
}

// end falls with the logarithm of the confirmations (Lifeguard §IV-B).
func (t suspicionTimer) end(confirmations int) time.Time {
	if t.wanted == 0 {
		return t.start.Add(t.least)
	}
	share := math.Log(float64(confirmations+1)) / math.Log(float64(t.wanted+1))
	return t.start.Add(max(t.least, t.most-time.Duration(share*float64(t.most-t.least))))
}

func (m *legacyMachine) tickSuspicions(now time.Time) {
	for _, s := range slices.Clone(m.suspicions) {
		if now.Before(s.deadline()) {
			continue
		}
		if len(s.accusers) <= s.wanted {
			m.emit(legacyEvent{Kind: legacyUnconfirmed, Member: m.members[s.name]})
		}
		m.onDead(now, *m.members[s.name], m.self)
	}
}

// legacyCheckVersions returns an error unless the current versions of all members lie within the ranges
// of all that are alive. A push/pull that fails it is not merged.
func legacyCheckVersions(members []legacyMember) error {
	for i, what := range []string{"protocol", "delegate protocol"} {
		lowest, highest := byte(0), byte(math.MaxUint8)
		for _, o := range members {
			if o.State == legacyAlive {
				lowest, highest = max(lowest, o.Versions[3*i]), min(highest, o.Versions[3*i+1])
			}
		}
		for _, o := range members {
			if current := o.Versions[3*i+2]; current < lowest || current > highest {
				return fmt.Errorf("node %q has the incompatible %s version %d: the members allow %d to %d", o.Name, what, current, lowest, highest)
			}
		}
	}
	return nil
}
