package core

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/coordinate"
	"github.com/hearsay-gossip/hearsay/core/copies"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/core/opinion"
	"github.com/hearsay-gossip/hearsay/core/parts/admission"
	"github.com/hearsay-gossip/hearsay/core/parts/antientropy"
	"github.com/hearsay-gossip/hearsay/core/parts/clocks"
	"github.com/hearsay-gossip/hearsay/core/parts/confirm"
	"github.com/hearsay-gossip/hearsay/core/parts/evidence"
	"github.com/hearsay-gossip/hearsay/core/parts/fetch"
	"github.com/hearsay-gossip/hearsay/core/parts/join"
	"github.com/hearsay-gossip/hearsay/core/parts/metasync"
	"github.com/hearsay-gossip/hearsay/core/parts/writes"
	"github.com/hearsay-gossip/hearsay/core/route"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Time is a time of the node's monotonic clock. The driver passes it to each step.
type Time = member.Time

// View is one member as others may see it.
type View = swim.View

// Machine is the protocol of one node. Not for concurrent use.
type Machine struct {
	cfg Config

	// The sub-machines; see the package comment.
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	messages *broadcast.Machine
	space    *coordinate.Space
	opinions *opinion.Machine
	routes   *route.Router
	control  *congestion.Control
	copies   *copies.Writer
	holder   *copies.Holder
	ledger   *freshness.Ledger

	// What connects them. Each part has a file.
	gossip    gossip
	sync      *antientropy.Exchanger
	metaSync  *metasync.Syncer
	admission *admission.Gate
	joiner    *join.Joiner
	contact   *join.Contact
	incoming  flow.Receiver
	fetch     *fetch.Fetcher
	evidence  *evidence.Collector
	catchUp   *catchingUp
	writes    *writes.Broadcaster
	confirm   *confirm.Tracker
	clocks    *clocks.Clocks
	zones     *zones

	out    effect.Out
	output Output
	// swimDeadline is when the failure detector wanted the next Tick, as of the last step. If the
	// next step comes much later, this node was not running in between.
	swimDeadline Time
	drops        drops

	// Reused messages. A new one would be allocated whenever it is passed as a [wire.Message].
	in  wire.Scanner
	msg outbound
}

// New returns a machine that knows only itself. It returns all that is wrong
// with the configuration, joined.
func New(now Time, cfg Config) (*Machine, error) {
	if cfg.MembersMax == 0 {
		cfg.MembersMax = MembersMaxDefault
	}
	if cfg.PayloadMax == 0 {
		cfg.PayloadMax = wire.PayloadMax
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	m := &Machine{cfg: cfg}
	m.start(now)
	if err := m.facts.Damage(); err != nil {
		return nil, err
	}
	m.swimDeadline = m.swim.Deadline()
	m.finish(now)
	return m, nil
}

// start makes the sub-machines and what connects them.
func (m *Machine) start(now Time) {
	cfg := &m.cfg
	seq := wire.Seq(cfg.Rand.Uint32())
	m.zones = &zones{of: make(map[member.NodeID]broadcast.Place)}
	m.space = coordinate.New(cfg.ID)
	m.control = congestion.New(now, congestion.Config{Period: cfg.Timing.ProbePeriod, Timeout: cfg.Timing.ProbeTimeout})
	m.metadata = metadata.New(metadata.Config{
		ID: cfg.ID, Epoch: cfg.Epoch, Anchor: cfg.Anchor, Cluster: cfg.Cluster, Keys: cfg.Keys, Out: &m.out,
		Broadcast: m.broadcastMetadata,
	})
	m.swim = swim.New(now, swim.Config{
		ID: cfg.ID, PublicKey: cfg.PublicKey, Name: cfg.Name, Epoch: cfg.Epoch, Cluster: cfg.Cluster,
		Addrs: cfg.Addrs, Anchor: cfg.Anchor, Timing: cfg.Timing.Timing, PairWaits: cfg.PairWaits, MembersMax: cfg.MembersMax,
		Keys: cfg.Keys, Rand: cfg.Rand, Out: &m.out, Root: m.root,
		Wall: cfg.Wall, RTT: m.space.RTT, Zone: m.Zone, Held: cfg.Held, Intern: cfg.Intern, Congestion: m.control,
	})
	m.routes = route.New(route.Config{Members: m.swim, Congestion: m.control, Out: &m.out, Rand: cfg.Rand, Period: cfg.Timing.ProbePeriod, PayloadMax: cfg.PayloadMax})
	m.catchUp = &catchingUp{due: member.Never}
	m.admission = admission.New(admission.Config{
		Node: forAdmission{m}, Swim: m.swim, Metadata: m.metadata, Rumors: &m.gossip.rumors, Out: &m.out, Rule: cfg.Admit,
	})
	members := &roster{swim: m.swim, zones: m.zones, rejected: m.admission.EpochOf}
	electorate := &electorate{swim: m.swim, count: m.Census}
	electorate.seeds.Start(now, m.silenceMax())
	if cfg.Broadcasts.RTOStart == 0 {
		cfg.Broadcasts.RTOStart = cfg.Timing.ProbeTimeout
	}
	m.messages = broadcast.New(now, broadcast.Config{
		ID: cfg.ID, Epoch: cfg.Epoch, Name: cfg.Name, Members: members, Congestion: m.control, Out: &m.out, Rand: cfg.Rand,
		Meta:  func(key string) ([]byte, bool) { return m.metadata.Lookup(cfg.ID, key) },
		Named: members.Named, Place: m.zones.place, Unanswered: m.routes.Doubt, Cut: m.routes.Cut, Congested: m.routes.Congested,
		Timing: cfg.Broadcasts, Limits: cfg.BroadcastLimits, PayloadMax: cfg.PayloadMax, Heard: cfg.Heard,
	})
	flows := func(id member.NodeID) bool { return m.swim.Supports(id, wire.FeatureFlow) }
	m.facts = facts.New(now, facts.Config{
		ID: cfg.ID, Epoch: cfg.Epoch, Anchor: cfg.Anchor, Cluster: cfg.Cluster, Out: &m.out, Members: electorate,
		Broadcast: func(now Time, e *facts.Entry) bool { return m.writes.AddShared(now, e) }, Alive: electorate.alive, Start: electorate.start, Flows: flows,
		Arriving: func(now Time) bool { return m.writes.Arriving(now) }, Thrifty: m.control.Thrifty, Wary: m.control.Wary, Rest: m.control.Rest, Source: m.source, Wall: cfg.Wall, PayloadMax: cfg.PayloadMax, State: cfg.Shared, Limits: cfg.SharedLimits,
	})
	m.evidence = evidence.New(now, evidence.Config{
		Node: forEvidence{m}, ID: cfg.ID, Swim: m.swim, Metadata: m.metadata, Facts: m.facts, Routes: m.routes, Control: m.control,
		Search: &m.catchUp.search, Incoming: &m.incoming, Out: &m.out, Timing: cfg.Timing.Timing,
	})
	m.ledger = m.evidence.Ledger()
	m.opinions = opinion.New(cfg.ID, &detector{swim: m.swim}, &m.out)

	m.gossip = gossip{swim: m.swim, out: &m.out, interval: cfg.Timing.GossipInterval, fanout: cfg.Timing.Fanout}
	m.incoming.Out = &m.out
	m.metaSync = metasync.New(metasync.Config{
		Node: forMetaSync{m}, Swim: m.swim, Metadata: m.metadata, Ledger: m.ledger, Control: m.control, Out: &m.out,
		PayloadMax: cfg.PayloadMax, Period: cfg.Timing.ProbePeriod,
	})
	m.out.AddMetadata = m.metaSync.Add
	m.sync = antientropy.New(antientropy.Config{
		Node: forAntiEntropy{m}, Rejected: m.admission, Swim: m.swim, Metadata: m.metadata, Rumors: &m.gossip.rumors,
		Ledger: m.ledger, Control: m.control, Incoming: &m.incoming, Out: &m.out, Interval: cfg.Timing.SyncInterval,
	})
	m.joiner, m.contact = join.New(join.Config{
		Node: forJoin{m}, Reply: m.sync.Reply(), Swim: m.swim, Metadata: m.metadata, Facts: m.facts, Messages: m.messages,
		Rumors: &m.gossip.rumors, Incoming: &m.incoming, Out: &m.out, Seq: seq,
	})
	m.fetch = fetch.New(fetch.Config{
		Node: forFetch{m}, ID: cfg.ID, Swim: m.swim, Metadata: m.metadata, Facts: m.facts, Ledger: m.ledger, Incoming: &m.incoming, Out: &m.out,
	})
	m.clocks = clocks.New(clocks.Config{Swim: m.swim, Out: &m.out, Wall: cfg.Wall, Apply: m.facts.SetWall})
	m.writes = writes.New(now, writes.Config{
		Node: forWrites{m}, Swim: m.swim, Facts: m.facts, Metadata: m.metadata,
		Broadcast: broadcast.Config{
			ID: cfg.ID, Epoch: cfg.Epoch, Members: members, Congestion: m.control, Rand: cfg.Rand, Timing: cfg.Broadcasts,
			Place: m.zones.place, Unanswered: m.routes.Doubt, Congested: m.routes.Congested, PayloadMax: cfg.PayloadMax,
		},
	})
	m.confirm = confirm.New(confirm.Config{
		ID: cfg.ID, Swim: m.swim, Facts: m.facts, Control: m.control, Out: &m.out, Broadcasts: m.writes.Broadcasts(), Topic: writes.Topic,
	})
	m.copies, m.holder = copies.New(copies.Config{
		ID: cfg.ID, Disk: cfg.Disk, Members: m.swim, Writes: writeProgress{m.facts, m.confirm}, Congestion: m.control, Out: &m.out,
		Unanswered: m.routes.Doubt, Cut: m.routes.Cut,
	})
}

// root returns the hash of all that is known of members and their metadata.
func (m *Machine) root() wire.Root { return m.sync.Root() }

// Step tells the machine one thing, and returns the packets and events that follow from it. They
// are valid until the next step. now must not go backwards. A Tick that comes too early, or for
// no reason, is harmless.
func (m *Machine) Step(now Time, in Input) *Output {
	m.out.Begin(now)
	m.metadata.Begin(now)
	m.admission.Begin()
	gap := now.Sub(m.swimDeadline)
	m.control.OnWait(now, gap)
	if gap > m.pauseMin() {
		m.swim.OnPause(now, gap)
		m.routes.OnPause(now)
		m.ledger.OnPause(now)
		m.control.OnPause(now)
	}
	if _, corrects := in.(*Clock); !corrects {
		m.facts.Expire(now) // the Tick for that may wait behind other input
	}
	switch in := in.(type) {
	case *Receive:
		m.evidence.OnHeard()
		m.control.OnWait(now, in.Waited)
		if in.From.Lane == Datagram {
			m.control.OnDatagram(now)
		}
		m.unwrap(now, in)
	case *Outdated:
		m.swim.TellOutdated(now, in.From)
	case *Unread:
		if m.control.OnWait(now, in.Waited); in.Waited > 0 {
			m.control.OnDatagram(now)
		}
	case Tick:
		m.tick(now)
	case *Reconsider:
		m.admission.Reconsider(now, in.ID)
	case Flush:
		m.messages.Flush(now)
		m.writes.Publish(now)
		m.writes.Flush(now)
		m.copies.Review(now)
	case *Join:
		m.joiner.Start(now, in.Addrs, in.Insist)
	case *Fetch:
		m.fetch.Want(in.From)
	case Speak:
		m.catchUp.speak(now)
	case *CatchUp:
		m.catchUp.begin(now, m.cfg.ID, in)
	case *LackedKey:
		m.catchUp.lacksKey = in.Lacked
		m.catchUp.hurry(now)
	case *Bootstrap:
		m.bootstrap(now, in)
	case *Unreachable:
		m.onUnreachable(now, in)
	case *Former:
		m.catchUp.search.Expect(in.Names, now.Add(m.silenceMax()))
		m.ledger.OnMembers(now)
	case *Seeds:
		m.swim.SetSeeds(in.Addrs)
		m.catchUp.hurry(now)
		if m.catchUp.search.SetSeeds(catchup.Seeds(*in)) {
			m.ledger.OnMembers(now)
		}
	case *Addresses:
		m.swim.SetAddrs(in.Addrs)
	case *Report:
		m.opinions.Report(now, in.Peer, in.Outcome, in.Context[:min(len(in.Context), wire.OpinionContextMax)])
	case *Publish:
		in.Self = m.messages.Matches(&in.Filter)
		msg := broadcast.Message{Topic: in.Topic, Payload: in.Payload, Ordered: in.Ordered, Filter: in.Filter}
		in.Seq, in.Live, in.Err = m.messages.Publish(now, &msg)
		in.Payload = msg.Payload
	case *Send:
		if in.Once {
			in.Err = m.messages.SendOnce(now, in.To, in.Topic, in.Payload)
			break
		}
		in.Seq, in.Arrived, in.Err = m.messages.Send(now, in.To, in.Topic, in.Payload)
	case *Withdraw:
		m.messages.Withdraw(now, in.To, in.Seq)
	case *Ask:
		in.Seq, in.Live, in.Err = m.messages.Ask(now, broadcast.Query{
			Topic: in.Topic, Payload: in.Payload, Filter: in.Filter, Timeout: in.Timeout, WantAck: in.WantAck,
		})
		in.Ended = m.messages.Ended()
	case *EndQuery:
		m.messages.EndQuery(in.Epoch, in.Seq)
	case *Answer:
		in.Err = m.messages.Answer(now, in.Asker, in.Epoch, in.Seq, in.Payload)
	case *Put:
		in.Err = m.metadata.Put(now, in.Key, in.Value)
	case *Delete:
		in.Err = m.metadata.Delete(now, in.Key)
	case *Write:
		in.Dot, in.Err = m.facts.Put(now, in.Change)
	case *Erase:
		erase := m.facts.Erase
		if in.Anyway {
			erase = m.facts.EraseAnyway
		}
		in.Dot, in.Err = erase(now, in.Key)
	case *Confirm:
		m.confirm.Add(now, (*confirm.Wait)(in))
	case *Replicate:
		m.replicate(now, in)
	case *Abandon:
		m.copies.Remove((*copies.Wait)(in.Wait))
	case *Saved:
		m.holder.End(now, in.Failed)
	case *Clock:
		m.clocks.Set(now, in.Wall)
		m.swim.SetWall(now, in.Wall)
	case *Leave:
		m.messages.Flush(now) // nothing repeats a message that is sent once
		in.Asked = m.swim.Leave(now)
	case *Retire:
		in.OK = m.swim.Retire(now, in.ID) || m.retireFormer(now, in.Name)
	}
	m.finish(now)
	return &m.output
}

// silenceMax returns for how long a node counts of which nothing is heard.
func (m *Machine) silenceMax() time.Duration {
	return cmp.Or(m.cfg.Timing.ForgetDeadAfter, m.cfg.Timing.DeadRetention)
}

// pauseMin returns how late a step must be to show that this node was not running. A shorter delay may
// come from a busy scheduler, and local health allows for it.
func (m *Machine) pauseMin() time.Duration { return max(m.cfg.Timing.ProbePeriod, time.Second) }

func (m *Machine) tick(now Time) {
	for _, addr := range m.routes.Stalled(now) {
		m.endTransfers(addr)
	}
	m.swim.Tick(now)
	m.joiner.Tick(now)
	m.contact.Tick(now)
	m.sync.Tick(now)
	m.metaSync.Tick(now)
	m.admission.Tick(now)
	m.messages.Tick(now)
	m.confirm.Inquire(now)
	m.writes.Publish(now)
	m.confirm.Tick(now)
	m.writes.Tick(now)
	m.copies.Tick(now)
	m.facts.Tick(now)
	m.opinions.Tick(now)
	m.routes.Tick(now)
	m.ledger.Tick(now)
}

// Deadline returns when the machine next wants a Tick. It is in the past while messages wait to
// be sent. A driver should hand in all input that has arrived before that Tick, so that what
// follows from it can share packets.
func (m *Machine) Deadline() Time {
	return min(m.swimDeadline, m.gossip.deadline(), m.sync.Deadline(), m.joiner.Deadline(), m.contact.Deadline(),
		m.messages.Deadline(), m.writes.Deadline(), m.confirm.Deadline(), m.copies.Deadline(),
		m.facts.Deadline(), m.opinions.Deadline(), m.routes.Deadline(), m.ledger.Deadline(), m.catchUp.due)
}
