// Package rollback detects that this node reuses sequence numbers, as after a resume from a memory snapshot.
//
// The node then begins a new epoch, and skips a number there for each message in doubt, so that members report those
// messages as missed. Sending them again could deliver a message twice, since it may have been in transit at the
// moment of the snapshot.
//
// The node cannot observe its own restore, so to rule out reuse it would have to ask all members before every
// message. Reuse therefore goes unnoticed if both messages have the same content, if all reachable members lack the
// first message, or if the node reaches no member while the second message is recent.
// Members may also report a message as missed that they did receive.
package rollback

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Detector collects the evidence of one epoch. Lost acks and joins also cause duplicates, so an ack that reports a duplicate
// is only a reason to ask for a digest. There are two proofs: a digest lists a number that this node has not used, or a
// member refuses the number of a recent message. A proof is never taken back. The zero value has no evidence.
type Detector struct {
	proven  bool
	fresh   uint64       // the last broadcast of this node that was new to some member
	suspect uint64       // the first one that a member has refused, or that none has acknowledged; 0: there is none
	listed  uint64       // the digest of some member has listed all broadcasts of this node up to this number
	rest    effect.Timer // after a question
}

// askEvery is the shortest time between two requests for a digest.
const askEvery = time.Second

// Proven reports whether this node was rolled back.
func (d *Detector) Proven() bool { return d.proven }

// OnAck takes the ack for a broadcast of this node. recent says that the broadcast cannot have expired at any member.
// OnAck reports whether the caller should ask that peer for a digest.
func (d *Detector) OnAck(now member.Time, seq uint64, kind wire.AckKind, recent bool) (ask bool) {
	if d.suspect == seq && !d.proven {
		d.suspect = 0
	}
	switch {
	case kind == wire.AckTaken, kind == wire.AckCounted:
		d.fresh = max(d.fresh, seq)
	case kind == wire.AckRefused && recent:
		d.proven = true
		d.Doubt(seq)
	default:
		return seq > d.fresh && d.MayAsk(now)
	}
	return false
}

// OnDigest takes the base and the highest number that a peer's digest lists for this node. last is the last number
// that this node has used.
func (d *Detector) OnDigest(base, top, last uint64) {
	d.proven = d.proven || top > last
	d.listed = max(d.listed, base)
}

// Listed returns the highest base that a digest has listed for this node.
func (d *Detector) Listed() uint64 { return d.listed }

// OnDirectReused records that a member has refused the number of a direct message.
func (d *Detector) OnDirectReused() { d.proven = true }

// MayAsk reports whether enough time has passed since the last request for a digest.
func (d *Detector) MayAsk(now member.Time) bool { return !d.rest.Running(now) }

// OnAsked records a request for a digest.
func (d *Detector) OnAsked(now member.Time) { d.rest.Start(now, askEvery) }

// Doubt records that members may have discarded a broadcast as a duplicate.
func (d *Detector) Doubt(seq uint64) { d.suspect = min(cmp.Or(d.suspect, seq), seq) }

// InDoubt returns how many of the broadcasts up to the last one members may have dropped as duplicates.
func (d *Detector) InDoubt(last uint64) uint64 {
	if d.suspect != 0 {
		return last - min(d.fresh, d.suspect-1)
	}
	return last - d.fresh
}

// Suspect returns the broadcast that should be sent again to test its number. It returns false if no test is needed.
func (d *Detector) Suspect() (seq uint64, ok bool) { return d.suspect, d.suspect != 0 && !d.proven }

// DropSuspect gives up the test, since the broadcast is too old for a refusal to prove anything.
func (d *Detector) DropSuspect() { d.suspect = 0 }

// Exempt records that the broadcasts up to a number were sent to nobody, and so were not discarded as duplicates.
func (d *Detector) Exempt(seq uint64) { d.fresh = seq }
