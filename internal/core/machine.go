package core

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/coordinate"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/opinion"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/admission"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/antientropy"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/clocks"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/confirm"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/evidence"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/fetch"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/join"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/loading"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/metasync"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes"
	"github.com/hearsay-gossip/hearsay/internal/core/route"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Time is a time of the node's monotonic clock. The driver passes it to each step.
type Time = member.Time

// View is one member as others may see it.
type View = swim.View

// Machine is the protocol of one node. Not for concurrent use.
type Machine struct {
	cfg Config

	// The machines, each with a state of its own; see the package comment.
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	messages *broadcast.Machine
	space    *coordinate.Space
	opinions *opinion.Machine
	routes   *route.Router
	control  *congestion.Control
	ledger   *freshness.Ledger
	copies   *copies.Writer
	holder   *copies.Holder
	search   catchup.Search
	incoming flow.Receiver // the transfers of members to this node

	// The parts that connect them; see wiring.go.
	admission *admission.Gate
	joiner    *join.Joiner
	contact   *join.Contact
	sync      *antientropy.Exchanger
	metaSync  *metasync.Syncer
	writes    *writes.Broadcaster
	confirm   *confirm.Tracker
	fetch     *fetch.Fetcher
	loader    *loading.Loader
	evidence  *evidence.Collector
	clocks    *clocks.Clocks

	gossip     gossip
	zones      zones
	roster     roster
	electorate electorate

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
	seq := wire.Seq(cfg.Rand.Uint32())
	m.startMachines(now)
	m.startParts(now, seq)
	if err := m.facts.Damage(); err != nil {
		return nil, err
	}
	m.swimDeadline = m.swim.Deadline()
	m.finish(now)
	return m, nil
}

// Step tells the machine one thing, and returns the packets and events that follow from it. They
// are valid until the next step. now must not go backwards. A Tick that comes too early, or for
// no reason, is harmless.
func (m *Machine) Step(now Time, in Input) *Output {
	m.out.Begin(now)
	m.metadata.Begin(now)
	m.admission.Begin()
	gap := now.Sub(m.swimDeadline)
	if gap > m.pauseMin() {
		m.swim.OnPause(now, gap)
		m.routes.OnPause(now)
		m.ledger.OnPause(now)
		m.control.Host.OnPause(now)
	}
	m.control.Host.OnWait(now, gap)
	if _, corrects := in.(*Clock); !corrects {
		m.facts.Expire(now) // the Tick for that may wait behind other input
	}
	m.messages.Expire(now)
	switch in := in.(type) {
	case *Receive:
		m.evidence.OnHeard()
		m.control.Host.OnPacketWait(now, in.Waited)
		if in.From.Lane == Datagram {
			m.control.Host.OnDatagram(now)
		}
		m.unwrap(now, in)
	case *Outdated:
		m.swim.TellOutdated(now, in.From)
	case *Unread:
		m.control.Host.OnUnread(now, in.Waited)
		if in.Waited > 0 {
			m.control.Host.OnDatagram(now)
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
		m.loader.OnJoining(m.joiner.Insists())
	case *Fetch:
		m.fetch.Want(in.From, false)
	case FoundingSaved:
		m.loader.OnFoundingSaved(now)
	case *CatchUp:
		m.loader.Begin(now, loading.Options(*in))
	case *LackedKey:
		m.loader.SetLacksKey(now, in.Lacked)
	case *Bootstrap:
		if m.loader.Bootstrap(now) {
			in.Busy = true
		}
	case PeersGone:
		m.loader.Confirm(now)
	case *ContactSeeds:
		for _, addr := range in.Addrs {
			m.swim.ContactSeed(addr, in.Lane)
		}
	case *Progress:
		m.onProgress(now, in)
	case *Unreachable:
		m.onUnreachable(now, in)
	case *Former:
		m.loader.Expect(now, in.Names, now.Add(m.silenceMax()))
	case *Seeds:
		m.swim.SetSeeds(in.Addrs)
		m.loader.SetSeeds(now, catchup.Seeds(*in))
	case *Addresses:
		m.swim.SetAddrs(in.Addrs)
	case *Report:
		m.opinions.Report(now, in.Peer, in.Outcome, in.Context[:min(len(in.Context), wire.OpinionContextMax)])
	case *Publish:
		in.Self = m.messages.Matches(&in.Filter)
		msg := broadcast.Message{Topic: in.Topic, Payload: in.Payload, Ordered: in.Ordered, Filter: in.Filter, Insist: in.Insist}
		in.Seq, in.Live, in.Err = m.messages.Publish(now, &msg)
		in.Payload = msg.Payload
	case *Send:
		if in.Once {
			in.Err = m.messages.SendOnce(now, in.To, in.Topic, in.Payload)
			break
		}
		in.Seq, in.Arrived, in.Err = m.messages.SendCall(now, in.To, in.Call, in.Topic, in.Payload)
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
		m.writes.ExpectMetadata(in.More)
		in.Err = m.metadata.Put(now, in.Key, in.Value)
	case *Delete:
		m.writes.ExpectMetadata(in.More)
		in.Err = m.metadata.Delete(now, in.Key)
	case *Write:
		in.Dot, in.Err = m.facts.Put(now, in.Change)
	case *Erase:
		in.Dot, in.Err = m.erase(now, in)
	case *CheckReach:
		m.checkReach(now, (*confirm.Check)(in))
	case *AwaitWriters:
		m.confirm.Flush(now, (*confirm.Flush)(in))
	case *Confirm:
		m.copies.Release()
		m.confirm.Add(now, (*confirm.Wait)(in))
	case *Replicate:
		m.replicate(now, in)
	case *Abandon:
		m.copies.Remove((*copies.Wait)(in.Wait))
	case *Saved:
		m.holder.End(now, in.Failed)
	case *Clock:
		m.writes.OnPause() // the monotonic clock may have stood still
		m.clocks.Set(now, in.Wall)
	case PrepareLeave:
		m.control.Drains.OnLeave(now)
		m.messages.AskForDigests(now)
		m.messages.Flush(now)
	case *Leave:
		m.control.Drains.OnLeave(now)
		m.messages.Flush(now) // nothing repeats a message that is sent once
		in.Asked = m.swim.Leave(now)
	case Stop:
		m.writes.Stop(now)
	case *Retire:
		in.OK = m.swim.Retire(now, in.ID) || m.loader.Retire(now, in.Name, in.IsLast)
	}
	m.finish(now)
	return &m.output
}

// replicate begins a wait for copies, and the wait for readers beside it. While the latter lasts, the members that
// receipts have not counted are asked.
func (m *Machine) replicate(now Time, in *Replicate) {
	wait := (*copies.Wait)(in)
	m.copies.Add(now, wait)
	needsOthers := in.Outcome == copies.Pending && in.Members != 1
	if needsOthers || in.ThenConfirmed != nil {
		readers := new(confirm.Wait)
		readers.Then = func() { m.copies.OnConfirmed(wait, readers.Lacking) }
		m.confirm.Add(now, readers)
	}
}

// silenceMax returns for how long a node counts of which nothing is heard.
func (m *Machine) silenceMax() time.Duration {
	return cmp.Or(m.cfg.Timing.ForgetDeadAfter, m.cfg.Timing.DeadRetention)
}

// pauseMin returns how late a step must be to show that this node was not running. A shorter delay may
// come from a busy scheduler, and local health allows for it.
func (m *Machine) pauseMin() time.Duration { return max(m.cfg.Timing.ProbePeriod, time.Second) }

// tick lets all do what has come due. Their order is that of the packets, and so a part of each trace.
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
	m.roster.trim(now)
	m.electorate.trim(now)
	m.control.Host.OnUnread(now, 0)
}

// Deadline returns when the machine next wants a Tick. It is in the past while messages wait to
// be sent. A driver should hand in all input that has arrived before that Tick, so that what
// follows from it can share packets.
func (m *Machine) Deadline() Time {
	ofMachines := min(m.swimDeadline, m.gossip.deadline(), m.messages.Deadline(), m.facts.Deadline(), m.copies.Deadline(),
		m.opinions.Deadline(), m.routes.Deadline(), m.ledger.Deadline())
	ofParts := min(m.joiner.Deadline(), m.contact.Deadline(), m.sync.Deadline(), m.writes.Deadline(), m.confirm.Deadline(), m.loader.Deadline())
	return min(ofMachines, ofParts, m.control.Scouts.Deadline(), m.control.Drains.Deadline())
}

func (m *Machine) erase(now Time, in *Erase) (wire.Dot, error) {
	switch {
	case in.Before != 0:
		return m.facts.EraseOlder(now, in.Key, in.Before), nil
	case in.Anyway:
		return m.facts.EraseAnyway(now, in.Key)
	}
	return m.facts.Erase(now, in.Key)
}

// setWall gives the time of the cluster to the parts that date writes, or take turns with other members.
func (m *Machine) setWall(now Time, wall int64) {
	m.facts.SetWall(now, wall)
	m.swim.SetWall(now, wall)
	m.control.Drains.SetWall(now, wall)
}
