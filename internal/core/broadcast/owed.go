package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// owe notes that a member lacks a broadcast. That counts for twice its age: the slower a transfer, the rarer are its signs.
//
// Slow members must not hold back the others. So a message is owed only if it has lately met an overload, only
// for pacing.SlowTimes as long as many members lag, and not to a peer behind a narrow link of its own.
// The price is that a large burst leaves the link partly idle while the last members catch up. In return, moderately
// slow members get the whole burst.
func (w *window) owe(now member.Time, l *link, b *broadcast) {
	if w.cfg.Batched || !w.isOwn(b) || l.isNarrow(now) {
		return
	}
	o := &w.owed
	if w.cfg.Congestion.Gauge.State(now) >= congestion.Delayed {
		o.OnOverload(now)
	}
	if !o.OverloadedSince(max(b.born, now.Add(-w.cfg.Timing.Window))) {
		return
	}
	age := now.Sub(b.born)
	if age >= l.lag.at(now) {
		l.lag.age = age
		l.lag.counts.Start(now, w.cfg.Timing.Window/2)
	}
	wait := min(2*age, w.cfg.Timing.Window/4, pacing.SlowTimes*w.links.commonLag(now)-age)
	if wait > 0 {
		o.Await(now, b.seq, b.offset, wait)
	}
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
	lags := make([]time.Duration, 0, topology.StarMax)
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
	buffer := w.cfg.Limits.WindowBytes / 2
	if size > w.cfg.PayloadMax {
		buffer -= buffer / 8
	}
	return w.owed.Displaces(size+contentOverhead, buffer)
}

// remind tells an origin which of its broadcasts this node lacks, while so many are under way that it may soon drop them. Pulls
// do not show that: they go to other members, too, or wait for room.
func (rp *repairs) remind(now member.Time, o *origin) {
	r, peer := o.repair, rp.liveOrigin(o)
	if rp.cfg.Batched || peer == nil || r.reminded.Running(now) || !rp.intake.swamped() {
		return
	}
	r.reminded.Start(now, min(now.Sub(r.ages.Oldest())/2, rp.cfg.Timing.Window/12))
	d := rp.links.msg.digest.Begin()
	o.addTo(d)
	rp.links.tell(rp.links.linkTo(*peer), d.Message(wire.Heard{}))
}
