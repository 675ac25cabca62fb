package memberlist

import (
	"errors"
	"fmt"
	"time"
)

// updates paces the changes of this node's metadata. memberlist sends the latest one in its rounds of gossip, so a
// burst costs little more than one change. hearsay sends each to all members, and so must be given fewer.
// [Memberlist.mu] guards it.
type updates struct {
	next  *update   // the change that waits, if one does
	last  time.Time // when the one before it was announced
	heard int       // updates of other members since then
	owed  bool      // memberlist's protocol has not carried it; see announceLegacy
}

// update is the outcome of the calls of UpdateNode that are announced as one.
type update struct {
	done chan struct{}
	err  error // nil once it has been sent; [Memberlist.mu] guards it
}

var errUnsent = errors.New("not sent before the timeout or Shutdown")

// updateOverhead is about what hearsay sends to each member for an update, beside the metadata.
const updateOverhead = 330

// UpdateNode asks Delegate.NodeMeta again and tells the cluster. Of calls that follow one another
// closely, members may see only the last. After an error for the timeout, the update is still sent.
//
// With hearsay's protocol, frequent updates are delayed so that they cause about as much traffic as with
// memberlist. With [DefaultLANConfig], an update waits at most 1.2 s among 5 nodes, and 3.2 s among 100.
// If all nodes make a small change at once, the traffic is about a quarter higher than with memberlist.
func (m *Memberlist) UpdateNode(timeout time.Duration) error {
	ctx, cancel := m.within(timeout)
	defer cancel()
	self, err := m.describe()
	if err != nil {
		return fmt.Errorf("update node: %w", err)
	}
	was := view(m, func() *Node { return m.self })
	self.Addr, self.Port = was.Addr, was.Port
	if m.left.Load() || !m.accepts(self.clone()) {
		return nil
	}
	var next *update
	m.change(func(time.Time) {
		if !m.self.equal(self) && !m.left.Load() {
			m.tell(change{kind: NodeUpdate, node: self})
		}
		m.self = self
		if m.updates.next == nil {
			m.updates.next = &update{done: make(chan struct{}), err: errUnsent}
			go m.sendUpdate(m.updates.next)
		}
		next = m.updates.next
	})
	m.notifier.settle(ctx)
	get(ctx, next.done)
	if err := view(m, func() error { return next.err }); err != nil {
		return fmt.Errorf("update node: %w", err)
	}
	return nil
}

// sendUpdate announces this node when that is due, and is done when the members should have it. Half a round
// is how long an update waits in memberlist, on average.
func (m *Memberlist) sendUpdate(u *update) {
	defer close(u.done)
	round := min(m.config.GossipInterval, m.probePeriod)
	alone := m.size() == 1
	for wait := round / 2; wait > 0 && !alone; wait = time.Until(m.updateDue(round)) {
		if !sleep(m.ctx, wait) {
			return
		}
	}
	m.change(func(time.Time) { m.updates.next = nil })
	err := m.announce()
	gossiped := m.Protocol() == ProtocolMemberlist
	if gossiped && !m.spread(m.ctx, false) {
		return
	}
	m.change(func(time.Time) { u.err = err })
	if !gossiped && !alone {
		sleep(m.ctx, round/2) // programs rely on the update being ahead of their next message
	}
}

// updateDue returns when the next update may be sent: after the rounds in which memberlist repeats the last one, and
// those whose packets would hold the updates that members have sent meanwhile. Packets count as half full, which pays
// for the last update of a burst and for repairs. But memberlist gossips the newest update first, however many wait.
// So the wait is bounded by about the time in which that reaches nine members of ten while all packets are full.
func (m *Memberlist) updateDue(round time.Duration) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	others := max(m.roster.shown, 1)
	bytes := min(m.updates.heard, others) * (len(m.self.Meta) + updateOverhead)
	transmits := legacyTransmits(m.settings.RetransmitMult, others+1)
	packets := min(transmits+2*bytes/max(m.config.UDPBufferSize, 1), 4*transmits)
	fanout := max(min(m.config.GossipNodes, others), 1)
	rounds := (packets + fanout - 1) / fanout
	return m.updates.last.Add(time.Duration(rounds) * round)
}

// announce tells the cluster the metadata and versions of this node.
func (m *Memberlist) announce() error {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	if m.left.Load() {
		return nil
	}
	var record, base []byte
	m.change(func(now time.Time) {
		record = encodeRecord(m.self)
		m.updates.last, m.updates.heard = now, 0
		if m.dual {
			base = encodeBase(m.old.Self().Incarnation)
			m.announceLegacy()
		}
	})
	if m.dual { // first, since it also holds for the former record
		if err := m.node.Meta().Set(m.ctx, baseKey, base); err != nil {
			return err
		}
	}
	return m.node.Meta().Set(m.ctx, recordKey, record)
}

// announceLegacy gives this node's metadata to memberlist's protocol. That sends it only if some member
// does not copy it from hearsay's, be it one that joins later. The lock is held.
func (m *Memberlist) announceLegacy() {
	copied := m.protocol() == byHearsay
	m.updates.owed = copied
	claim := m.ownClaim(m.self)
	if copied {
		claim.Incarnation = m.old.Self().Incarnation
		m.old.Amend(claim)
		return
	}
	m.old.Announce(claim.Meta, claim.Versions)
	signal(m.gossiper.urgent)
}

// copyToLegacy gives the record of a member to memberlist's protocol, which tells it to nodes that join. The lock is held.
func (m *Memberlist) copyToLegacy(name string) {
	p := m.processes.holders[name]
	if !m.dual || p == nil || p.self || p.base == 0 || m.roster.says(byLegacy, name).only {
		return
	}
	claim := claimOf(p.node)
	claim.Versions[1], claim.Incarnation = dualVersion, p.base
	m.old.Amend(claim)
}
