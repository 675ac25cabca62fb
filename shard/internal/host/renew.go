package host

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// An item gets its expiry when it is proposed, but nobody can read it until it is committed. That takes over half a minute if all
// followers have crashed, so a write could succeed with a value that has expired. The owner therefore renews such a write: it proposes the
// same value with a fresh TTL once the commit is late, then whenever half of the TTL has passed, and once more after the commit. The caller
// gets the response to the last one.
//
// It does so only while a follower is silent. If the followers are merely behind, renewals would double their load, and keep them behind.
//
// A renewal has the deduplication record of its write, so retries and joins still see one write. It never replaces another change of the key.

const (
	// Only writes with a TTL in this range are renewed. A shorter one would cost more than a change each second. A longer one loses at
	// most a tenth before its call times out.
	renewedTTLMin, renewedTTLMax = 2 * time.Second, lateShare * message.CallTimeout
	// A commit is late if it has taken one part in lateShare of the TTL, and at least lateMin or else half of the TTL.
	lateShare, lateMin = 10, 2 * time.Second
)

// timedWrite is a write with a TTL that waits for its commit. The shard's mu guards it.
type timedWrite struct {
	*server
	key          string
	session, seq uint64
	result       string // of an operation, or empty
	arrived      tick
	reply        message.Reply

	ttl       time.Duration
	dot       replica.Dot // of the value that it has proposed last
	timer     *time.Timer // for the next renewal; nil if the commit has needed no wait
	isRenewed bool
	isOver    bool // the first proposal has its response
}

// put sets the key of a call, and responds when that is committed.
func (v *server) put(c parked, edit message.Edit, result string, now uint64) {
	item := v.newItem(c.Key, edit, now)
	ttl := cmp.Or(edit.Expiry, message.After(v.host.cfg.TTL)).TTL()
	if ttl < renewedTTLMin || ttl > renewedTTLMax {
		v.primary.Put(c.Call, item, result, now)
		return
	}
	version, _ := item.Record().Cut()
	w := &timedWrite{
		server: v, key: c.Key, session: c.Session, seq: c.Seq, result: result, arrived: c.Arrived, reply: c.Reply,
		ttl: ttl, dot: version.Dot,
	}
	c.Reply = w.finish
	v.primary.Put(c.Call, item, result, now)
	if !w.isOver {
		w.timer = time.AfterFunc(w.lateAfter(), w.keepAlive)
	}
}

func (w *timedWrite) lateAfter() time.Duration { return min(max(w.ttl/lateShare, lateMin), w.ttl/2) }

// keepAlive renews the write while a follower is silent, unless the shard takes no further writes. It takes the shard's lock.
func (w *timedWrite) keepAlive() {
	w.host.noteAwake()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOver {
		return
	}
	late := w.lateAfter()
	if !w.primary.MayWaitFor(func(follower replication.Peer) bool { return follower.(*peer).silence() >= late }) {
		w.timer.Reset(late / 2)
		return
	}
	ignore := func(message.Response) {}
	isAdmitted := w.primary.Admit(w.call(w.seq+1, ignore)) == replication.Admitted // its own number would be taken for a retry
	if isAdmitted && w.renew(ignore) {
		w.timer.Reset(w.ttl / 2)
	}
}

// finish takes the response to the first proposal.
func (w *timedWrite) finish(r message.Response) {
	w.isOver = true
	if w.timer != nil {
		w.timer.Stop()
	}
	if r.Status != message.OK || !w.isRenewed {
		w.reply(r)
		return
	}
	go w.renewAndRespond(r) // the primary takes no proposal while it releases its responses
}

// renewAndRespond renews the write for the last time. r is the response if it cannot. It takes the shard's lock.
func (w *timedWrite) renewAndRespond(r message.Response) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.renew(w.reply) {
		w.reply(r)
	}
}

// renew proposes the value again if the key still has it, and reports whether it has.
func (w *timedWrite) renew(reply message.Reply) bool {
	if w.hasEnded() {
		return false
	}
	now := message.Now()
	present, _ := w.Copy().Get(w.key).Unexpired(now).Cut()
	if present.Dot != w.dot {
		return false
	}
	item := w.newItem(w.key, message.Edit{Value: []byte(present.Value), Expiry: message.After(w.ttl)}, now)
	next, _ := item.Record().Cut()
	w.dot, w.isRenewed = next.Dot, true
	w.primary.Put(w.call(w.seq, reply), item, w.result, now)
	return true
}

func (w *timedWrite) call(seq uint64, reply message.Reply) replication.Call {
	return replication.Call{Request: &message.Request{Op: message.Put, Key: w.key, Session: w.session, Seq: seq}, Reply: reply, Arrived: w.arrived}
}
