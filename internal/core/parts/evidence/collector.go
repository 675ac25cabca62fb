package evidence

import (
	"iter"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/route"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Collector] needs of other parts.
type Node interface {
	// Root returns the hash of the members and their metadata.
	Root() wire.Root
	// Exchange begins anti-entropy with a peer. MayExchange reports whether there is room for that out of turn.
	Exchange(now member.Time, with effect.Peer)
	MayExchange(now member.Time) bool
	// AskMetadata asks a peer for the metadata of an owner that is missing.
	AskMetadata(now member.Time, peer effect.Peer, owner member.NodeID)
	// IsRejected reports whether this node keeps a node out of its table.
	IsRejected(id member.NodeID) bool
	// AwaitsVector reports whether a fetch would take the next vector for its own.
	AwaitsVector(now member.Time) bool
	// SavedState returns how far this node has come with its first sync.
	SavedState() catchup.State
}

// Config has what a [Collector] needs. All fields are required.
type Config struct {
	Node     Node
	ID       member.NodeID
	Swim     *swim.Machine
	Metadata *metadata.Store
	Facts    *facts.Store
	Routes   *route.Router
	Control  Congestion
	Search   *catchup.Search
	Incoming *flow.Receiver // the transfers of members to this node
	Out      *effect.Out
	Timing   swim.Timing
}

// Collector turns the answers of peers into evidence for its ledger.
type Collector struct {
	node     Node
	id       member.NodeID
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	routes   *route.Router
	control  Congestion
	search   *catchup.Search
	incoming *flow.Receiver
	out      *effect.Out
	period   time.Duration // of probes

	census *census.Census
	ledger *freshness.Ledger

	// pinged has the times of the last pings, by their numbers modulo its length.
	pinged  [64]member.Time
	lastSeq wire.Seq
	root    wire.Root // of this node at the last ping

	base     uint32        // of the values of echoes, so that another process of this node uses others
	asked    member.Time   // when the last vector was asked for
	pinger   member.NodeID // the sender of the last ping
	differed member.NodeID // the last peer whose ping had another root, until its digest comes

	members     int                   // in the table, as of the last step
	earlierRuns map[member.NodeID]run // see noteRestart
	// refusing are the addresses whose hosts have refused streams since this node last heard anybody.
	refusing map[netip.AddrPort]bool
	last     bool   // see isLast; as of the last step
	asks     int    // for metadata, so far
	turn     uint32 // see anybody

	// Reused.
	context   wire.Context
	roots     wire.Roots
	want      wire.Vector
	echo      wire.Echo
	unsure    wire.Unsure
	published wire.Published
}

// New returns a collector, with a census and a ledger of its own.
func New(now member.Time, cfg Config) *Collector {
	c := &Collector{
		node: cfg.Node, id: cfg.ID, swim: cfg.Swim, metadata: cfg.Metadata, facts: cfg.Facts, routes: cfg.Routes, control: cfg.Control,
		search: cfg.Search, incoming: cfg.Incoming, out: cfg.Out, period: cfg.Timing.ProbePeriod,
		lastSeq: cfg.Swim.LastSeq(), base: uint32(cfg.Swim.LastSeq()), // which is random
	}
	c.census = census.New(ledgerNode{c}, c.period, cfg.Timing.SuspicionMax)
	c.ledger = freshness.New(now, freshness.Config{ID: c.id, Node: ledgerNode{c}, Census: c.census, Out: c.out, Period: c.period})
	return c
}

// Count returns the last count of the census, which the ledger drives.
func (c *Collector) Count() census.Count { return c.census.Last() }

// Ledger returns the ledger. The caller gives it its ticks.
func (c *Collector) Ledger() *freshness.Ledger { return c.ledger }

// OnEvents tells the ledger if the members have changed in this step.
func (c *Collector) OnEvents(now member.Time) {
	changed := c.swim.Len() != c.members // members that died long ago are added without an event
	for i := range c.out.Events {
		e := &c.out.Events[i]
		if e.Claim.State.Valid() {
			changed = true
			c.noteRestart(now, e)
		}
		accuses := (e.Kind == effect.MemberAccused || e.Kind == effect.MemberSuspected) && e.By == c.id
		if accuses && c.swim.Health() > 0 && !c.swim.Busy(now, e.ID) && !c.swim.Isolated(now) && c.control.State(now) < congestion.Overloaded {
			c.ledger.OnProbeFailed(now)
		}
	}
	if last := c.isLast(now); last != c.last {
		c.last, changed = last, true
	}
	if c.search.OnStep(now, c.swim.Live()) || changed {
		c.members = c.swim.Len()
		c.ledger.OnMembers(now)
	}
}

// OnHeard notes that a payload has arrived, so that this node is not the last one.
func (c *Collector) OnHeard() { c.refusing = nil }

// OnUnreachable notes that a stream has failed, and whether the host has refused it.
func (c *Collector) OnUnreachable(addr netip.AddrPort, refused bool) {
	delete(c.refusing, addr)
	if refused {
		if c.refusing == nil {
			c.refusing = make(map[netip.AddrPort]bool)
		}
		c.refusing[addr] = true
	}
}

// isLast reports whether this node hears nobody, and the hosts of all other live members refuse streams, as
// they did not while they were heard. No member is left to confirm those crashes, so the verdicts take half a
// minute or more.
func (c *Collector) isLast(now member.Time) bool {
	table := c.swim
	if len(c.refusing) == 0 || len(c.refusing) < table.Live()-1 || !table.Isolated(now) {
		return false
	}
	if c.ledger.Status().Cause == freshness.NeverSynced { // it may know only some of the members
		return false
	}
	for i := 1; i < table.Len(); i++ {
		v := table.Member(i)
		if v.Claim.State.Gone() {
			continue
		}
		if v.Shielded || c.routes.Refuses(v.ID) || !c.refusing[v.Addr] {
			return false
		}
	}
	return true
}

// Known yields all members of the table, as the census sees them.
func (c *Collector) Known() iter.Seq[census.Member] {
	return func(yield func(census.Member) bool) {
		for i := range c.swim.Len() {
			if !yield(counted(new(c.swim.Member(i)))) {
				return
			}
		}
	}
}

// HasMetadata reports whether a version is here, or no longer counts.
func (c *Collector) HasMetadata(owner member.NodeID, v freshness.Version) bool {
	if c.metadata.Compare(&wire.Stamp{ID: owner, Generation: v.Generation, Version: v.Version}) <= 0 {
		return true
	}
	if c.node.IsRejected(owner) || owner == c.id {
		return true
	}
	if _, epoch, current := c.swim.Owner(owner); current {
		return v.Generation < metadata.FirstGeneration(epoch) // it is from before a restart
	}
	epoch, _ := c.swim.EpochOf(owner)
	return c.swim.IsGone(owner) && v.Generation < metadata.FirstGeneration(epoch+1) // it has left, and not come back
}

func (c *Collector) isAlive(id member.NodeID) bool {
	_, state, _ := c.swim.Reach(id)
	return state == member.Alive
}
