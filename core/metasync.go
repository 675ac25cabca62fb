package core

import (
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// metaSync handles what members publish about themselves, and asks for what is missing. It accepts
// only writes that a member has made since it last started. The member table has the epoch of that
// start, and the key that must have signed the writes.
//
// The metadata of a member travels with its record wherever the record may be new to the receiver,
// so that no application sees a member without its metadata. If the metadata does not fit, or the
// sender itself still waits for it, the sender announces it, and the receiver asks for it at once.
// See introduce.go.
type metaSync struct {
	swim       *swim.Machine
	metadata   *metadata.Store
	out        *effect.Out
	drops      *drops
	payloadMax int
	period     time.Duration // of probes
	ledger     *freshness.Ledger
	fetch      *fetch
	control    *congestion.Control
	putOff     func(Time) bool // see sync.putOff

	announced map[member.NodeID]announcement // metadata that exists, and may not have arrived yet
	unsigned  unsignedStates

	// Reused.
	advert wire.Advert
	want   wire.Want
	key    [wire.PublicKeySize]byte // of an owner
}

// announcement says that a member has published more than this node has.
type announcement struct {
	generation wire.Generation
	version    wire.Version
	heard      Time
}

// announcementMax is how long an announcement counts. If the metadata has not arrived by then, the
// only node that had it may be gone.
const announcementMax = 10 * time.Second

// owner returns the key that must have signed metadata of a generation. It returns nil if the
// metadata must be ignored, since its owner is unknown, has left, or has restarted since then.
func (d *metaSync) owner(id member.NodeID, g wire.Generation) *[wire.PublicKeySize]byte {
	key, epoch, ok := d.swim.Owner(id)
	switch {
	case !ok:
		d.drops[dropNoOwner]++
		return nil
	case g < metadata.FirstGeneration(epoch):
		d.drops[dropVoid]++
		return nil
	}
	d.key = key
	return &d.key
}

// onRumor handles a write of a member that came as a rumor.
func (d *metaSync) onRumor(now Time, from Peer, f *wire.MetaWrite) {
	if publicKey := d.owner(f.Owner, f.Generation); publicKey != nil {
		d.onOutcome(now, from, f, d.metadata.OnRumor(publicKey, f))
	}
}

// onBroadcast handles a write of a member that came in a broadcast of that member.
func (d *metaSync) onBroadcast(now Time, from Peer, f *wire.MetaWrite) {
	if publicKey := d.owner(f.Owner, f.Generation); publicKey != nil {
		d.onOutcome(now, from, f, d.metadata.OnBroadcast(publicKey, f))
	}
}

// onOutcome acts on the outcome of a write. If earlier writes are missing, it asks for them. If the
// write shows that this node's epoch is outdated, it moves the node to a later one.
func (d *metaSync) onOutcome(now Time, from Peer, f *wire.MetaWrite, outcome metadata.Outcome) {
	switch outcome {
	case metadata.Applied:
		d.noteUnsigned(f.Owner)
	case metadata.Gap:
		d.ledger.Lacks(now, f.Owner, freshness.Version{Generation: f.Generation, Version: f.Entry.Version})
		d.ask(now, from, f.Owner)
	case metadata.Outdated:
		d.swim.Outrank(now, metadata.EpochOf(f.Generation))
	}
}

func (d *metaSync) onAdvert(now Time, from Peer, a *wire.Advert) {
	if d.owner(a.Owner, a.Generation) != nil && d.metadata.OnAdvert(a) == metadata.Gap {
		d.note(now, a.Owner, a.Generation, a.Version)
		d.ask(now, from, a.Owner)
	}
}

func (d *metaSync) onDelta(now Time, delta *wire.Delta) {
	if publicKey := d.owner(delta.Owner, delta.Generation); publicKey != nil {
		d.onMerged(now, delta, d.metadata.OnDelta(publicKey, delta))
	}
}

// onState handles a delta with the signature of the state. If entries turn out to be missing here, it asks for all.
func (d *metaSync) onState(now Time, from Peer, s *wire.State) {
	if publicKey := d.owner(s.Owner, s.Generation); publicKey != nil {
		outcome := d.metadata.OnState(publicKey, s)
		switch {
		case outcome == metadata.Incomplete:
			d.askAbove(now, from, s.Owner, s.Generation, 0)
		case outcome == metadata.Gap && s.From < s.To: // a batch, after one that was missed
			d.note(now, s.Owner, s.Generation, s.To)
			d.ask(now, from, s.Owner)
		}
		d.onMerged(now, &s.Delta, outcome)
	}
}

// onMerged acts on the outcome of a delta.
func (d *metaSync) onMerged(now Time, delta *wire.Delta, outcome metadata.Outcome) {
	switch outcome {
	case metadata.Outdated:
		d.swim.Outrank(now, metadata.EpochOf(delta.Generation))
	case metadata.Refused:
		delete(d.fetch.missing, delta.Owner)
	case metadata.Applied:
		if delta.To < delta.Latest { // the rest follows in other frames
			d.note(now, delta.Owner, delta.Generation, delta.Latest)
		}
	}
	d.noteUnsigned(delta.Owner)
}

// ask asks a peer for the writes of a member that are missing here.
func (d *metaSync) ask(now Time, from Peer, owner member.NodeID) {
	g, v := d.metadata.Wanted(owner)
	d.askAbove(now, from, owner, g, v)
}

func (d *metaSync) askAbove(now Time, from Peer, owner member.NodeID, g wire.Generation, v wire.Version) {
	if d.putOff(now) || !d.metadata.MayAsk(now, owner) {
		return
	}
	if d.control.Thrifty(now) && !d.control.Spend(now, congestion.Repair) { // otherwise it is how a large value travels
		return
	}
	d.sendWant(from, owner, g, v)
}

func (d *metaSync) sendWant(to Peer, owner member.NodeID, g wire.Generation, v wire.Version) {
	d.want = wire.Want{ID: owner, Metadata: true, Generation: g, From: v}
	d.out.Open(to.ID, to.Addr, to.Lane)
	d.out.Add(&d.want)
}

// note records that a member has published metadata up to a version, unless a later version was
// announced before.
func (d *metaSync) note(now Time, id member.NodeID, g wire.Generation, v wire.Version) {
	d.ledger.Lacks(now, id, freshness.Version{Generation: g, Version: v})
	a := d.announced[id]
	if g > a.generation || g == a.generation && v > a.version {
		if d.announced == nil {
			d.announced = make(map[member.NodeID]announcement)
		}
		d.announced[id] = announcement{generation: g, version: v, heard: now}
	}
}

// pending reports whether metadata of a member was announced and has not arrived yet.
func (d *metaSync) pending(id member.NodeID) bool {
	a, announced := d.announced[id]
	if !announced {
		return false
	}
	generation, version := d.metadata.Stamp(id)
	_, epoch, current := d.swim.Owner(id)
	if !current || d.swim.IsGone(id) || a.generation < metadata.FirstGeneration(epoch) ||
		generation > a.generation || generation == a.generation && version >= a.version {
		delete(d.announced, id)
		return false
	}
	return true
}

// tick asks for signatures that are missing, and drops old announcements.
func (d *metaSync) tick(now Time) {
	d.askSignatures(now)
	maps.DeleteFunc(d.announced, func(_ member.NodeID, a announcement) bool { return now.Sub(a.heard) >= announcementMax })
}

// forget drops the metadata of members that have left or were forgotten in this step, and what
// members that have restarted had published before.
func (d *metaSync) forget() {
	self := d.swim.IDOf(0)
	for i := range d.out.Events {
		e := &d.out.Events[i]
		if e.ID == self {
			continue
		}
		switch e.Kind {
		case effect.MemberLeft, effect.MemberForgotten:
			delete(d.announced, e.ID)
			d.metadata.Drop(e.ID)
		case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted, effect.MemberDied:
			d.metadata.Restart(e.ID, e.Claim.Epoch)
			d.noteUnsigned(e.ID)
		}
	}
}
