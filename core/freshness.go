package core

import (
	"iter"
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/census"
	"github.com/hearsay-gossip/hearsay/core/congestion"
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
	census     *census.Census
	catchUp    *catchingUp
}

// Freshness returns what this node knows of the age of its data.
func (m *Machine) Freshness() freshness.Status {
	s := m.ledger.Status()
	s.Disordered = m.facts.Disordered()
	if m.catchUp.status.Err != nil {
		return s.Unloaded()
	}
	return s
}

// Census returns the last count of the members, which is at most a quarter of a probe period old.
func (m *Machine) Census() census.Count { return m.census.Last() }

// MetaOverdue reports whether a member has published metadata that this node cannot get.
func (m *Machine) MetaOverdue(id member.NodeID) bool { return m.ledger.Overdue(id) }

// ledgerNode gives the census and the ledger of freshness what they need of the other parts; see [census.Node]
// and [freshness.Node]. compare.go tells the ledger what peers answer.
type ledgerNode struct {
	m *Machine

	members int // in the table, as of the last step
	// refusing are the addresses whose hosts have refused streams since this node last heard anybody.
	refusing map[netip.AddrPort]bool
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
	if m.catchUp.search.OnStep(now, m.swim.Live()) || changed {
		n.members = m.swim.Len()
		m.ledger.OnMembers(now)
	}
}

// retireFormer stops waiting for a member of an earlier epoch, and reports whether it was one.
func (m *Machine) retireFormer(now Time, name member.Name) bool {
	if !m.catchUp.search.Retire(name) {
		return false
	}
	m.catchUp.hurry(now)
	m.ledger.OnMembers(now)
	return true
}

// onUnreachable notes that a stream has failed.
func (n *ledgerNode) onUnreachable(now Time, in *Unreachable) {
	delete(n.refusing, in.Addr)
	if in.Refused {
		if n.refusing == nil {
			n.refusing = make(map[netip.AddrPort]bool)
		}
		n.refusing[in.Addr] = true
	}
	n.m.catchUp.hurry(now)
	if n.m.catchUp.search.OnUnreachable(in.Addr, in.Refused) {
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
		if !v.Claim.State.Gone() && (v.Shielded || n.m.routes.Refuses(v.ID) || !n.refusing[v.Addr]) {
			return false
		}
	}
	return true
}

func counted(v *View) census.Member {
	retired := v.Claim.State == member.Left && v.Record.Claim().State != member.Left
	return census.Member{ID: v.ID, Name: v.Name, Addr: v.Addr, Standing: v.Standing, Since: v.Since, Retired: retired}
}

func (n *ledgerNode) Known() iter.Seq[census.Member] {
	return func(yield func(census.Member) bool) {
		for i := range n.m.swim.Len() {
			if !yield(counted(new(n.m.swim.Member(i)))) {
				return
			}
		}
	}
}

func (n *ledgerNode) Expected() (unmet []member.Name, unanswered bool) {
	c := n.m.catchUp
	return c.search.Unmet(n.Known()), c.search.Unanswered(c.status.Saved.State)
}

func (n *ledgerNode) OnSurePeer() bool { return n.m.catchUp.search.OnSurePeer() }

// Absent counts members whose hosts refuse the last node for its side, since it reaches those hosts.
func (n *ledgerNode) Absent() (absent []census.Member, present int, hasPeers bool) {
	table := n.m.swim
	absent, present = make([]census.Member, 0, table.Len()-table.Live()), table.Live()
	if table.IsGone(n.m.cfg.ID) {
		present++
	}
	table.EachAbsent(func(v View) {
		if v.Claim.State == member.Suspect {
			present--
		}
		if n.last && v.Standing == member.Silent && n.refusing[v.Addr] {
			present++
			return
		}
		absent = append(absent, counted(&v))
	})
	return absent, present, present > 1 && !n.last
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

func (n *ledgerNode) Ping(now Time, id member.NodeID, stream bool) (afforded bool) {
	switch m := n.m; {
	case m.swim.Isolated(now):
	case stream && m.control.Spend(now, congestion.Handshake):
		m.swim.Ping(id, Stream)
	case m.control.Spend(now, congestion.Repair):
		m.swim.Ping(id, m.routes.Lane(id))
	default:
		return false
	}
	return true
}

func (n *ledgerNode) IsAlive(id member.NodeID) bool {
	_, state, _ := n.m.swim.Reach(id)
	return state == member.Alive
}

func (n *ledgerNode) Loading(now Time, kind freshness.Kind) bool {
	if kind == freshness.Metadata {
		return n.m.incoming.Busy(now)
	}
	_, writes := n.m.facts.Coming(now)
	return writes > 0 || n.m.facts.Holding()
}

func (n *ledgerNode) HasMetadata(owner member.NodeID, v freshness.Version) bool {
	m := n.m
	if m.metadata.Compare(&wire.Stamp{ID: owner, Generation: v.Generation, Version: v.Version}) <= 0 {
		return true
	}
	if _, rejected := m.admission.EpochOf(owner); rejected || owner == m.cfg.ID {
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
	return v.Decode(vector) == nil && n.m.facts.KnowsAll(v)
}

func (n *ledgerNode) ShowFacts(now Time) { n.m.facts.OnLevel(now) }

func (n *ledgerNode) MissingFacts(vector []byte) iter.Seq2[wire.Ref, wire.Run] {
	var v wire.Vector
	_ = v.Decode(vector) // it was decoded when it arrived
	return n.m.facts.Gaps(v)
}

// AskMetadata asks the owner and other members in turn. Once the metadata is overdue, it compares
// with the owner, whose answer confirms that there is more.
func (n *ledgerNode) AskMetadata(now Time, owner member.NodeID, overdue bool) {
	m := n.m
	addr, state, known := m.swim.Reach(owner)
	if !known || m.swim.Isolated(now) || !m.mayAsk(now, owner) {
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
		m.sync.Start(now, Peer{ID: to.ID, Addr: to.Addr})
	default:
		m.metaSync.Ask(now, Peer{ID: to.ID, Addr: to.Addr}, owner)
	}
}

func (n *ledgerNode) AskFacts(now Time, peer member.NodeID) {
	m := n.m
	if m.swim.Isolated(now) || !m.mayAsk(now, peer) {
		return
	}
	addr, _ := m.swim.Addr(peer)
	m.swim.Ping(peer, m.routes.Lane(peer))
	m.facts.OnDifference(now, Peer{ID: peer, Addr: addr})
}

func (n *ledgerNode) AskBeside(now Time, peer member.NodeID, vector []byte) {
	var v wire.Vector
	if addr, known := n.m.swim.Addr(peer); known && v.Decode(vector) == nil {
		n.m.facts.AskBeside(now, Peer{ID: peer, Addr: addr}, v)
	}
}

// anybody returns another member each time. The step is a prime above the size of any cluster, so all
// have their turn.
func (n *ledgerNode) anybody() (effect.Contact, bool) {
	n.turn += 131_101
	return n.m.swim.InTurn(n.turn)
}

func (n *ledgerNode) AskAnybody(now Time) {
	if c, ok := n.anybody(); ok {
		n.ask(now, c.ID)
	}
}

func (n *ledgerNode) AskLastHeard(now Time) { n.ask(now, n.m.compare.pinger) }

func (n *ledgerNode) ask(now Time, id member.NodeID) {
	if n.IsAlive(id) && !n.m.swim.Busy(now, id) {
		n.Ping(now, id, false)
	}
}
