package broadcast

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// owed has the messages of this node that members are waiting for. When many nodes send, only the origin of a message is sure
// to keep it, and only until its later ones take half of its window. So that half is a send buffer, as in TCP: while a
// member waits for its oldest message, it has no room for another.
//
// Slow members must not hold back the others. So a message is owed only if it has lately met an overload, only
// for slowTimes as long as many members lag, and not to a peer behind a narrow link of its own.
type owed struct {
	total      uint32        // what all broadcasts of this node have taken in the window; it wraps around
	overloaded member.Time   // when a link or the room for unfinished broadcasts was last seen to be full
	messages   []owedMessage // by number
}

type owedMessage struct {
	seq     uint64
	offset  uint32
	awaited effect.Timer
}

func (o *owed) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(o.messages, seq, func(m owedMessage, seq uint64) int { return cmp.Compare(m.seq, seq) })
}

// append puts a new broadcast of this node at the end of the buffer.
func (o *owed) append(b *broadcast) {
	o.total += uint32(broadcastCost + b.size)
	b.offset = o.total
}

// remove notes that all members have a message, or that it is no longer kept.
func (o *owed) remove(seq uint64) {
	if i, found := o.find(seq); found {
		o.messages = slices.Delete(o.messages, i, i+1)
	}
}

func (o *owed) deadline() member.Time {
	if len(o.messages) == 0 {
		return member.Never
	}
	return o.messages[0].awaited.End()
}

func (o *owed) tick(now member.Time) {
	if now >= o.deadline() {
		o.messages = slices.DeleteFunc(o.messages, func(m owedMessage) bool { return !m.awaited.Running(now) })
	}
}

// owe notes that a member lacks a broadcast. That counts for twice its age: the slower a transfer, the rarer are its signs.
func (w *window) owe(now member.Time, l *link, b *broadcast) {
	if w.cfg.Batched || !w.isOwn(b) || l.isNarrow(now) {
		return
	}
	o := &w.owed
	if w.cfg.Congestion.State(now) >= congestion.Delayed {
		o.overloaded = now
	}
	if o.overloaded < max(b.born, now.Add(-w.cfg.Timing.Window)) {
		return
	}
	age := now.Sub(b.born)
	if age >= l.lag.at(now) {
		l.lag.age = age
		l.lag.counts.Start(now, w.cfg.Timing.Window/2)
	}
	wait := min(2*age, w.cfg.Timing.Window/4, slowTimes*w.links.commonLag(now)-age)
	if wait <= 0 {
		return
	}
	i, found := o.find(b.seq)
	if !found {
		o.messages = slices.Insert(o.messages, i, owedMessage{seq: b.seq, offset: b.offset})
	}
	o.messages[i].awaited.Start(now, wait)
}

// lag is the age of the oldest message of this node that a peer has lately lacked.
type lag struct {
	age    time.Duration
	counts effect.Timer
}

func (l lag) at(now member.Time) time.Duration {
	if l.counts.Running(now) {
		return l.age
	}
	return 0
}

// commonLag returns the longest lag that over a quarter of the peers have, and not just one of several.
func (ls *links) commonLag(now member.Time) time.Duration {
	lags := make([]time.Duration, 0, starMax)
	for _, l := range ls.all {
		if d := l.lag.at(now); d > 0 {
			lags = append(lags, d)
		}
	}
	peers := ls.others()
	many := max(peers/4+1, min(2, peers))
	if len(lags) < many {
		return 0
	}
	slices.Sort(lags)
	return lags[len(lags)-many]
}

// displaces reports whether a further message of some size would push one out of the buffer that is owed. Large
// messages leave an eighth of the buffer to small ones.
func (w *window) displaces(size int) bool {
	o, buffer := &w.owed, w.cfg.Limits.WindowBytes/2
	if size > w.cfg.PayloadMax {
		buffer -= buffer / 8
	}
	return len(o.messages) > 0 && int(o.total-o.messages[0].offset)+size+contentOverhead >= buffer
}

// remind tells an origin which of its broadcasts this node lacks, while so many are under way that it may soon drop them. Pulls
// do not show that: they go to other members, too, or wait for room.
func (rp *repairs) remind(now member.Time, o *origin) {
	r, peer := o.repair, rp.liveOrigin(o)
	if rp.cfg.Batched || peer == nil || r.reminded.Running(now) || !rp.intake.swamped() {
		return
	}
	r.reminded.Start(now, min(now.Sub(r.marks[0].at)/2, rp.cfg.Timing.Window/12))
	d := rp.links.msg.digest.begin()
	d.add(o)
	rp.links.tell(rp.links.linkTo(*peer), d.message(wire.Heard{}))
}
