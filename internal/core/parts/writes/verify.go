package writes

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// verifier shows the store that the dots of this node's writes were new; see internal/core/facts/rollback.go. As a rule that costs nothing: if
// each broadcast so far was new to some member, no rollback has undone one. Otherwise the writes are read back.
type verifier struct {
	fresh      uint64       // the broadcasts up to this one need no further proof
	ahead      []uint64     // later ones that were new to some member, in order
	batches    []sentBatch  // whose writes are not verified, in order
	suspicious bool         // there is a sign of a rollback, so only a read-back counts
	metadata   uint64       // the last broadcast of metadata, until a member has acknowledged it
	renewed    effect.Timer // since the metadata was last published anew; a lost ack can cause that, too
	// watched is a batch that most members have yet to count. Any broadcast is new to a member that has restarted, so the others may object.
	watched sentBatch
	agreed  uint64 // the last broadcast that most members have counted

	claimed uint64        // the last write that a member seems to have
	witness member.NodeID // whom to ask next
	due     effect.Timer  // of the next read-back
	tries   int
}

// sentBatch is the number of a broadcast, and the range of its writes.
type sentBatch struct{ broadcast, after, upTo uint64 }

const (
	// followedMax bounds both lists. What drops out is verified with a later batch, or by a read-back.
	followedMax      = 512
	renewPause       = time.Minute
	readBackPauseMax = 16 * time.Second
	// readBackSlack is the time that a member gets to process a read-back.
	readBackSlack = 25 * time.Millisecond
	// A read-back asks for readBackBytes of writes. On a full link it asks for readBackBytesMin, which fits into a datagram.
	readBackBytes    = 16 << 10
	readBackBytesMin = 1 << 10
)

func (v *verifier) onSent(b sentBatch) {
	if v.watched.broadcast == 0 {
		v.watched = b
	}
	if len(v.batches) == followedMax {
		v.batches = v.batches[:followedMax-1]
	}
	v.batches = append(v.batches, b)
}

// onFresh notes that a broadcast was new to some member.
func (v *verifier) onFresh(broadcast uint64) {
	if at, found := slices.BinarySearch(v.ahead, broadcast); !found && broadcast > v.fresh {
		v.ahead = slices.Insert(v.ahead, at, broadcast)
	}
	if len(v.ahead) > followedMax {
		v.ahead = slices.Delete(v.ahead, 0, 1)
	}
}

// advance takes the last write that the store has verified, and returns the last one that is verified now.
func (v *verifier) advance(verified uint64) uint64 {
	batches, ahead := v.batches, v.ahead
	for ; len(batches) > 0 && batches[0].upTo <= verified; batches = batches[1:] {
		v.fresh, v.suspicious = max(v.fresh, batches[0].broadcast), false
	}
	for ; len(ahead) > 0 && ahead[0] <= v.fresh+1 && !v.suspicious; ahead = ahead[1:] {
		v.fresh = max(v.fresh, ahead[0])
	}
	for ; len(batches) > 0 && batches[0].broadcast <= v.fresh; batches = batches[1:] {
		verified = batches[0].upTo
	}
	v.batches, v.ahead = append(v.batches[:0], batches...), append(v.ahead[:0], ahead...)
	return verified
}

// OnPause notes that this node may not have run for a while, as if it had been resumed from a snapshot.
func (w *Broadcaster) OnPause() { w.verifier.suspicious = true }

// OnClaim notes that a member says that it has the writes of this node up to one.
func (w *Broadcaster) OnClaim(id member.NodeID, upTo uint64) {
	if v := &w.verifier; upTo > v.claimed {
		v.claimed, v.witness = upTo, id
	}
}

// onAck implements [broadcast.Config.Acked].
func (w *Broadcaster) onAck(now member.Time, from member.NodeID, broadcast uint64, fresh bool) {
	w.sender.OnAck(now, broadcast, fresh)
	v := &w.verifier
	if fresh {
		v.onFresh(broadcast)
	}
	if len(v.batches) > 0 && v.batches[0].broadcast == broadcast {
		w.OnClaim(from, v.batches[0].upTo)
	}
	if !fresh && broadcast > v.agreed {
		w.OnClaim(from, v.watched.upTo)
		w.distrust(now)
	}
	if broadcast == v.metadata {
		v.metadata = 0
		// Its versions may be reused, too. But behind a queue, it has more likely come after it was given up.
		if !fresh && !v.renewed.Running(now) && w.control.State(now) < congestion.Delayed {
			v.renewed.Start(now, renewPause)
			w.metadata.Renew()
		}
	}
}

// onReceipt takes the receipt of a broadcast. It may count members whose acks were lost.
func (w *Broadcaster) onReceipt(now member.Time, e *effect.Event) {
	v := &w.verifier
	if e.Count > 1 {
		v.onFresh(e.Seq)
		if len(v.batches) > 0 && v.batches[0].broadcast == e.Seq {
			v.claimed = max(v.claimed, v.batches[0].upTo)
		}
	}
	byMost := e.Confirmed || 2*(e.Count-1) > e.Total-1
	if byMost {
		v.agreed = max(v.agreed, e.Seq)
	}
	switch {
	case e.Seq != v.watched.broadcast:
	case byMost, e.Done && e.Count == 1, e.Done && e.Count == e.Total-1: // a single silent member is no sign
		v.watched = sentBatch{}
	case e.Done:
		w.distrust(now)
	}
}

// distrust has the watched batch or the next one read back, unless a queue explains why members have not counted a broadcast.
func (w *Broadcaster) distrust(now member.Time) {
	v := &w.verifier
	watched := v.watched
	v.watched = sentBatch{}
	if w.control.State(now) >= congestion.Delayed {
		return
	}
	v.suspicious = true
	if watched.broadcast != 0 {
		w.facts.Doubt(watched.after)
		v.claimed = max(v.claimed, watched.upTo)
	}
}

// verify tells the store what the acks have shown, and schedules a read-back if a claim goes beyond that.
func (w *Broadcaster) verify(now member.Time) {
	v := &w.verifier
	if w.swim.Len() == 1 { // nobody can have other writes
		v.fresh = w.broadcasts.Last()
		w.facts.Verify(now, w.facts.Next().Seq-1)
	}
	w.facts.Verify(now, v.advance(w.facts.Verified()))
	switch {
	case v.claimed <= w.facts.Verified() && !w.facts.DoubtsEarlierEpoch():
		v.due.Stop()
		v.tries = 0
	case !v.due.Stopped():
	case v.suspicious:
		v.due.Set(now)
	default: // the missing ack may be on its way
		v.due.Start(now, w.pause())
	}
}

// readBack asks a member for the writes in doubt, if that is due. Each try goes to the next member.
func (w *Broadcaster) readBack(now member.Time) {
	v := &w.verifier
	if !v.due.Due(now) {
		return
	}
	v.due.Start(now, congestion.Backoff{First: 2*w.pause() + readBackSlack, Max: readBackPauseMax}.After(v.tries))
	v.tries++
	var live []member.NodeID
	for id := range w.swim.Others() {
		live = append(live, id)
	}
	if len(live) == 0 {
		return
	}
	at, _ := slices.BinarySearchFunc(live, v.witness, member.NodeID.Compare)
	v.witness = live[(at+1)%len(live)]
	bytes := readBackBytes
	if w.Backlogged() { // the link is full
		bytes = readBackBytesMin
	}
	w.facts.ReadBack(w.peer(live[at%len(live)]), bytes)
}
