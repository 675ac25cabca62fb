package core

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// aging is the parts of a Machine that find out how old its data is.
type aging struct {
	ledger     *freshness.Ledger
	ledgerNode ledgerNode
	compare    comparisons
	expected   expected
}

// Freshness returns what this node knows of the age of its data.
func (m *Machine) Freshness() freshness.Status {
	s := m.ledger.Status()
	s.Disordered = m.facts.Disordered()
	return s
}

// MetaOverdue reports whether a member has published metadata that this node cannot get.
func (m *Machine) MetaOverdue(id member.NodeID) bool { return m.ledger.Overdue(id) }

// ledgerNode gives the ledger of freshness what it needs of the other parts; see [freshness.Node].
// compare.go tells the ledger what peers answer.
type ledgerNode struct {
	m *Machine
	*expected

	members int // in the table, as of the last step
	// refusing are the addresses whose hosts have refused streams since this node last heard anybody.
	refusing []netip.AddrPort
	last     bool   // see isLast; as of the last step
	asks     int    // for metadata, so far
	turn     uint32 // see anybody
}

// onEvents tells the ledger if the members have changed in this step.
func (n *ledgerNode) onEvents(now Time) {
	m := n.m
	changed := m.swim.Len() != n.members // members that died long ago are added without an event
	for i := range m.out.Events {
		e := &m.out.Events[i]
		changed = changed || e.Claim.State.Valid()
		accuses := (e.Kind == effect.MemberAccused || e.Kind == effect.MemberSuspected) && e.By == m.cfg.ID
		if accuses && m.swim.Health() > 0 && !m.swim.Busy(now, e.ID) && !m.swim.Isolated(now) {
			m.ledger.OnProbeFailed(now)
		}
	}
	if last := n.isLast(now); last != n.last {
		n.last, changed = last, true
	}
	if n.former != nil && now >= n.until {
		n.former, changed = nil, true
	}
	if changed {
		n.members = m.swim.Len()
		n.met = n.met || m.swim.Live() > 1
		m.ledger.OnMembers(now)
	}
}

// retireFormer stops waiting for a member of an earlier epoch, and reports whether it was one.
func (m *Machine) retireFormer(now Time, name member.Name) bool {
	if !m.expected.retire(name) {
		return false
	}
	m.ledger.OnMembers(now)
	return true
}

// onUnreachable notes that a stream has failed.
func (n *ledgerNode) onUnreachable(now Time, in *Unreachable) {
	n.refusing = slices.DeleteFunc(n.refusing, func(a netip.AddrPort) bool { return a == in.Addr })
	if in.Refused {
		n.refusing = append(n.refusing, in.Addr)
	}
	if n.unreachable(in) {
		n.m.ledger.OnMembers(now)
	}
}

// isLast reports whether this node hears nobody, and the hosts of all other live members refuse streams, as
// they did not while they were heard. No member is left to confirm those crashes, so the verdicts take half a
// minute or more.
func (n *ledgerNode) isLast(now Time) bool {
	table := n.m.swim
	if len(n.refusing) == 0 || len(n.refusing) < table.Live()-1 || !table.Isolated(now) {
		return false
	}
	if n.m.ledger.Status().Cause == freshness.NeverSynced { // it may know only some of the members
		return false
	}
	for i := 1; i < table.Len(); i++ {
		v := table.Member(i)
		if !v.Claim.State.Gone() && (v.Shielded || n.m.routes.Refuses(v.ID) || !slices.Contains(n.refusing, v.Addr)) {
			return false
		}
	}
	return true
}

func (n *ledgerNode) Absent(dst []freshness.Absence) ([]freshness.Absence, int) {
	table, last := n.m.swim, n.last
	alive := table.Live()
	if table.IsGone(n.m.cfg.ID) {
		alive++
	}
	table.EachAbsent(func(v View) {
		if v.Claim.State == member.Suspect {
			alive--
		}
		ended := v.Standing == member.Ended || last && slices.Contains(n.refusing, v.Addr)
		if v.Standing != member.Replaced { // a host that was replaced counts once
			dst = append(dst, freshness.Absence{ID: v.ID, Since: v.Since, Explained: ended})
		}
	})
	for ; last && alive > 1; alive-- {
		dst = append(dst, freshness.Absence{Since: member.Never, Explained: true})
	}
	return dst, alive
}

func (n *ledgerNode) Sample(most int) (ids []member.NodeID) {
	for range n.m.swim.Live() - 1 {
		if c, ok := n.anybody(); ok && n.IsAlive(c.ID) && !slices.Contains(ids, c.ID) {
			ids = append(ids, c.ID)
		}
		if len(ids) == most {
			break
		}
	}
	return ids
}

func (n *ledgerNode) Ping(now Time, id member.NodeID, stream bool) {
	if n.m.swim.Isolated(now) {
		return
	}
	lane := n.m.routes.Lane(id)
	if stream {
		lane = Stream
	}
	n.m.swim.Ping(id, lane)
}

func (n *ledgerNode) IsAlive(id member.NodeID) bool {
	_, state, _ := n.m.swim.Reach(id)
	return state == member.Alive
}

func (n *ledgerNode) Loading(now Time) bool {
	_, writes := n.m.facts.Coming(now)
	return writes > 0 || n.m.facts.Holding() || n.m.sync.incoming.Busy(now)
}

func (n *ledgerNode) HasMetadata(owner member.NodeID, v freshness.Version) bool {
	m := n.m
	if m.metadata.Compare(&wire.Stamp{ID: owner, Generation: v.Generation, Version: v.Version}) <= 0 {
		return true
	}
	if _, rejected := m.admission.epochOf(owner); rejected || owner == m.cfg.ID {
		return true
	}
	if _, epoch, current := m.swim.Owner(owner); current {
		return v.Generation < metadata.FirstGeneration(epoch) // it is from before a restart
	}
	epoch, _ := m.swim.EpochOf(owner)
	return m.swim.IsGone(owner) && v.Generation < metadata.FirstGeneration(epoch+1) // it has left, and not come back
}

func (n *ledgerNode) HasFacts(vector []byte) bool {
	var v wire.Vector
	return v.Decode(vector) == nil && n.m.facts.ShowsAll(v)
}

func (n *ledgerNode) MissingFact(vector []byte) (wire.Ref, uint64, bool) {
	var v wire.Vector
	if v.Decode(vector) != nil {
		return 0, 0, false
	}
	return n.m.facts.FirstMissing(v)
}

// AskMetadata asks the owner and other members in turn. Once the metadata is overdue, it compares
// with the owner, whose answer confirms that there is more.
func (n *ledgerNode) AskMetadata(now Time, owner member.NodeID, overdue bool) {
	m := n.m
	addr, state, known := m.swim.Reach(owner)
	if !known || m.swim.Busy(now, owner) || m.swim.Isolated(now) {
		return
	}
	to := effect.Contact{ID: owner, Addr: addr}
	n.asks++
	if state != member.Alive || !overdue && n.asks%2 == 0 {
		to, known = n.anybody()
	}
	switch {
	case !known:
	case overdue:
		m.swim.Ping(to.ID, m.routes.Lane(to.ID)) // its ack is small
		m.sync.start(now, Peer{ID: to.ID, Addr: to.Addr})
	default:
		m.metaSync.ask(now, Peer{ID: to.ID, Addr: to.Addr}, owner)
	}
}

func (n *ledgerNode) AskFacts(now Time, peer member.NodeID) {
	m := n.m
	if m.swim.Busy(now, peer) || m.swim.Isolated(now) || n.Loading(now) {
		return
	}
	addr, _ := m.swim.Addr(peer)
	m.swim.Ping(peer, m.routes.Lane(peer))
	m.facts.OnDifference(now, Peer{ID: peer, Addr: addr})
}

// anybody returns another member each time. The step is a prime above the size of any cluster, so all
// have their turn.
func (n *ledgerNode) anybody() (effect.Contact, bool) {
	n.turn += 131_101
	return n.m.swim.InTurn(n.turn)
}

func (n *ledgerNode) AskAnybody(now Time) {
	m := n.m
	if c, ok := n.anybody(); ok && n.IsAlive(c.ID) && !m.swim.Busy(now, c.ID) && !m.swim.Isolated(now) {
		m.swim.Ping(c.ID, m.routes.Lane(c.ID))
	}
}
