package metasync

import (
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Syncer] needs of other parts.
type Node interface {
	// PutOff reports whether a transfer of members is arriving, so that nothing should be asked for now. If so,
	// an exchange follows the transfer.
	PutOff(now member.Time) bool
	// OnRefused notes that metadata of a member has arrived and was refused, so that nothing should wait for it.
	OnRefused(owner member.NodeID)
}

// Config has what a [Syncer] needs. All fields are required.
type Config struct {
	Node       Node
	Swim       *swim.Machine
	Metadata   *metadata.Store
	Ledger     *freshness.Ledger
	Control    Congestion
	Out        *effect.Out
	PayloadMax int
	Period     time.Duration // of probes
}

// Syncer handles what members publish about themselves, and asks for what is missing.
type Syncer struct {
	node       Node
	swim       *swim.Machine
	metadata   *metadata.Store
	ledger     *freshness.Ledger
	control    Congestion
	out        *effect.Out
	payloadMax int
	period     time.Duration

	announced map[member.NodeID]announcement // metadata that exists, and may not have arrived yet
	unsigned  unsignedStates
	drops     Drops

	remains      map[member.NodeID]*wire.Remains // of members that have left
	remainsTaken uint64

	// Reused.
	advert wire.Advert
	want   wire.Want
	key    [wire.PublicKeySize]byte // of an owner
}

// Drops counts the messages that a [Syncer] has dropped.
type Drops struct {
	NoOwner uint64 // the owner is unknown, or has left
	Void    uint64 // the owner has restarted since
}

// New returns a syncer to which nothing was announced.
func New(cfg Config) *Syncer {
	return &Syncer{
		node: cfg.Node, swim: cfg.Swim, metadata: cfg.Metadata, ledger: cfg.Ledger, control: cfg.Control, out: cfg.Out,
		payloadMax: cfg.PayloadMax, period: cfg.Period,
	}
}

// Drops returns what was dropped so far.
func (d *Syncer) Drops() Drops { return d.drops }

// announcement says that a member has published more than this node has.
type announcement struct {
	generation wire.Generation
	version    wire.Version
	expiry     effect.Timer
}

// isAtLeast reports whether the announcement names a version, or a later one.
func (a announcement) isAtLeast(g wire.Generation, v wire.Version) bool {
	return a.generation > g || (a.generation == g && a.version >= v)
}

// AnnouncementMax is how long an announcement counts. If the metadata has not arrived by then, the
// only node that had it may be gone.
const AnnouncementMax = 10 * time.Second

// owner returns the key that must have signed metadata of a generation. It returns nil if the
// metadata must be ignored, since its owner is unknown, has left, or has restarted since then.
func (d *Syncer) owner(id member.NodeID, g wire.Generation) *[wire.PublicKeySize]byte {
	key, epoch, ok := d.swim.Owner(id)
	switch {
	case !ok:
		d.drops.NoOwner++
		return nil
	case g < metadata.FirstGeneration(epoch):
		d.drops.Void++
		return nil
	}
	d.key = key
	return &d.key
}

// OnRumor handles a write of a member that came as a rumor.
func (d *Syncer) OnRumor(now member.Time, from effect.Peer, f *wire.MetaWrite) {
	if publicKey := d.owner(f.Owner, f.Generation); publicKey != nil {
		d.onOutcome(now, from, f, d.metadata.OnRumor(publicKey, f))
	}
}

// OnBroadcast handles a write of a member that came in a broadcast of that member.
func (d *Syncer) OnBroadcast(now member.Time, from effect.Peer, f *wire.MetaWrite) {
	if publicKey := d.owner(f.Owner, f.Generation); publicKey != nil {
		d.onOutcome(now, from, f, d.metadata.OnBroadcast(publicKey, f))
	}
}

// onOutcome acts on the outcome of a write. If earlier writes are missing, it asks for them. If the
// write shows that this node's epoch is outdated, it moves the node to a later one.
func (d *Syncer) onOutcome(now member.Time, from effect.Peer, f *wire.MetaWrite, outcome metadata.Outcome) {
	switch outcome {
	case metadata.Applied:
		d.noteUnsigned(f.Owner)
	case metadata.Gap:
		d.ledger.Lacks(now, f.Owner, freshness.Version{Generation: f.Generation, Version: f.Entry.Version})
		d.Ask(now, from, f.Owner)
	case metadata.Outdated:
		d.swim.Outrank(now, metadata.EpochOf(f.Generation))
	}
}

// OnAdvert handles the announcement of a write, or of a whole state.
func (d *Syncer) OnAdvert(now member.Time, from effect.Peer, a *wire.Advert) {
	if d.owner(a.Owner, a.Generation) != nil && d.metadata.OnAdvert(a) == metadata.Gap {
		d.note(now, a.Owner, a.Generation, a.Version)
		d.Ask(now, from, a.Owner)
	}
}

// OnOwnersAdvert handles the announcement that a member broadcasts when it has joined. It does not wait for the
// answer to an earlier question, since that may have gone to a member which lacks the metadata, too.
func (d *Syncer) OnOwnersAdvert(now member.Time, owner effect.Peer, a *wire.Advert) {
	if d.Pending(a.Owner) {
		d.metadata.AskAgain(a.Owner)
	}
	d.OnAdvert(now, owner, a)
}

// OnDelta handles a range of the writes of a member.
func (d *Syncer) OnDelta(now member.Time, from effect.Peer, delta *wire.Delta) {
	if publicKey := d.owner(delta.Owner, delta.Generation); publicKey != nil {
		d.onMerged(now, delta, d.metadata.Merge(publicKey, delta, nil, hopsOf(from, delta)))
	}
}

// hopsOf returns how far a delta has come. That is known only if its owner has sent it.
func hopsOf(from effect.Peer, delta *wire.Delta) uint8 {
	if from.ID == delta.Owner {
		return 1
	}
	return 0
}

// OnState handles a delta with the signature of the state. If entries turn out to be missing here, it asks for all.
func (d *Syncer) OnState(now member.Time, from effect.Peer, s *wire.State) {
	d.OnRelayedState(now, from, s, hopsOf(from, &s.Delta))
}

// OnRelayedState is OnState for one that is known to have taken some hops.
func (d *Syncer) OnRelayedState(now member.Time, from effect.Peer, s *wire.State, hops uint8) {
	if publicKey := d.owner(s.Owner, s.Generation); publicKey != nil {
		outcome := d.metadata.Merge(publicKey, &s.Delta, &s.Signature, hops)
		switch {
		case outcome == metadata.Incomplete:
			d.askAbove(now, from, s.Owner, s.Generation, 0)
		case outcome == metadata.Gap && s.From < s.To: // a batch, after one that was missed
			d.note(now, s.Owner, s.Generation, s.To)
			d.Ask(now, from, s.Owner)
		}
		d.onMerged(now, &s.Delta, outcome)
	}
}

// onMerged acts on the outcome of a delta.
func (d *Syncer) onMerged(now member.Time, delta *wire.Delta, outcome metadata.Outcome) {
	switch outcome {
	case metadata.Outdated:
		d.swim.Outrank(now, metadata.EpochOf(delta.Generation))
	case metadata.Refused:
		d.node.OnRefused(delta.Owner)
	case metadata.Applied:
		if delta.To < delta.Latest { // the rest follows in other frames
			d.note(now, delta.Owner, delta.Generation, delta.Latest)
		}
	}
	d.noteUnsigned(delta.Owner)
}

// Ask asks a peer for the writes of a member that are missing here.
func (d *Syncer) Ask(now member.Time, from effect.Peer, owner member.NodeID) {
	g, v := d.metadata.Wanted(owner)
	d.askAbove(now, from, owner, g, v)
}

func (d *Syncer) askAbove(now member.Time, from effect.Peer, owner member.NodeID, g wire.Generation, v wire.Version) {
	if d.node.PutOff(now) || !d.metadata.MayAsk(now, owner) {
		return
	}
	if d.control.State(now) >= congestion.Delayed && !d.control.Spend(now, congestion.Repair) { // otherwise it is how a large value travels
		return
	}
	// The answer may wait in a queue, and each advert until then would draw another copy into it. A rest is four round trips.
	d.metadata.AskAfter(owner, now.Add(min(d.control.Rest(now)/4, AnnouncementMax)))
	d.sendWant(from, owner, g, v)
}

func (d *Syncer) sendWant(to effect.Peer, owner member.NodeID, g wire.Generation, v wire.Version) {
	d.want = wire.Want{ID: owner, Metadata: true, Generation: g, From: v}
	d.out.Open(to.ID, to.Addr, to.Lane)
	d.out.Add(&d.want)
}

// note records that a member has published metadata up to a version, unless a later version was
// announced before.
func (d *Syncer) note(now member.Time, id member.NodeID, g wire.Generation, v wire.Version) {
	d.ledger.Lacks(now, id, freshness.Version{Generation: g, Version: v})
	if d.announced[id].isAtLeast(g, v) {
		return
	}
	if d.announced == nil {
		d.announced = make(map[member.NodeID]announcement)
	}
	a := announcement{generation: g, version: v}
	a.expiry.Start(now, AnnouncementMax)
	d.announced[id] = a
}

// Announced returns the latest version of a member's metadata that was announced. It counts only while
// [Syncer.Pending] says so.
func (d *Syncer) Announced(id member.NodeID) freshness.Version {
	a := d.announced[id]
	return freshness.Version{Generation: a.generation, Version: a.version}
}

// CopyAnnounced puts [Syncer.Announced] into a map, for each member that has an announcement.
func (d *Syncer) CopyAnnounced(into map[member.NodeID]freshness.Version) {
	for id := range d.announced { //purity:ok each is copied by itself
		into[id] = d.Announced(id)
	}
}

// Pending reports whether metadata of a member was announced and has not arrived yet.
func (d *Syncer) Pending(id member.NodeID) bool {
	a, announced := d.announced[id]
	if !announced {
		return false
	}
	var held announcement
	held.generation, held.version = d.metadata.Stamp(id)
	_, epoch, current := d.swim.Owner(id)
	isVoid := !current || d.swim.IsGone(id) || a.generation < metadata.FirstGeneration(epoch)
	if isVoid || held.isAtLeast(a.generation, a.version) {
		delete(d.announced, id)
		return false
	}
	return true
}

// Tick asks for signatures that are missing, and drops old announcements.
func (d *Syncer) Tick(now member.Time) {
	d.askSignatures(now)
	maps.DeleteFunc(d.announced, func(_ member.NodeID, a announcement) bool { return a.expiry.Due(now) })
}

// DropOutdated drops the metadata of members that have left or were forgotten in this step, and what
// members that have restarted had published before.
func (d *Syncer) DropOutdated() {
	self := d.swim.IDOf(0)
	for i := range d.out.Events {
		e := &d.out.Events[i]
		if e.ID == self {
			continue
		}
		if r := d.remains[e.ID]; r != nil && !d.isCurrent(r) {
			delete(d.remains, e.ID)
		}
		switch e.Kind {
		case effect.MemberLeft, effect.MemberForgotten:
			if e.Kind == effect.MemberLeft {
				d.keepRemains(e.ID, e.Claim.Epoch)
			}
			delete(d.announced, e.ID)
			d.metadata.Drop(e.ID)
		case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted, effect.MemberDied:
			d.metadata.Restart(e.ID, e.Claim.Epoch)
			d.noteUnsigned(e.ID)
		}
	}
}
