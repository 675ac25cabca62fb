package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/gap"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// repairs asks peers for missing broadcasts, and sends them those that they ask for.
type repairs struct {
	*common
	links  *links
	window *window
	intake *intake
	heard  *heard
	tree   *tree // for a delegate that a pull shows to be silent

	origins   []*origin   // those of which broadcasts are missing
	due       member.Time // when the first of these origins is due
	chunksDue member.Time // when to ask for chunks of the first unfinished broadcast
	backlog   pacing.Backlog

	runs    []byte    // scratch
	sources []*link   // scratch
	request wire.Pull // reused
}

// repair says which broadcasts of one origin are missing, and who may have them.
type repair struct {
	due      member.Time // when to call tickOrigin
	ages     gap.Ages
	sources  gap.Sources[*link]
	pulls    gap.Pulls
	retry    member.Time  // earliest time of the next pull; one is under way until then
	live     member.Time  // when the origin was last found live; see awaits
	offer    effect.Timer // the origin has lately said that it keeps them
	glutted  effect.Timer // no pulls are sent; see onAnswer
	reminded effect.Timer // see remind
	noRoom   bool         // the last new broadcast in chunks was refused, since there was no room

	// dropped is the last number that a peer says it no longer keeps; 0 if there is none.
	// Broadcasts up to it are given up at dropAt, if they have not come from another peer by then.
	dropped uint64
	dropAt  member.Time
}

// offer says which missing broadcasts the peer of a link has.
type offer = gap.Offer[*link]

const (
	// pullRuns bounds the runs of one pull, so that it fits into a datagram.
	pullRuns = 64
	// pullFew is how many it asks for while a queue stands: those of one datagram or two.
	pullFew = 8
	// The pauses between fruitless pulls grow up to pullEvery.
	// If the origin is not live, they grow up to pullSeldom: probably no other
	// member has the missing broadcasts, but the origin may only be cut off, and have them when it
	// comes back.
	pullEvery  = time.Second
	pullSeldom = 10 * time.Second
	// pullDelayMax bounds the wait for broadcasts that may still be on their way.
	pullDelayMax = time.Second
	// dropPatience is how long this node waits for missing broadcasts after a peer has said that it
	// no longer keeps them, since another peer may still have them. It is longer than an [absence.Meeting].
	dropPatience = 3 * time.Second
)

// tick sends the pulls that are due.
func (rp *repairs) tick(now member.Time) {
	if now < rp.due {
		return
	}
	rp.due = member.Never
	for i := 0; i < len(rp.origins); {
		o := rp.origins[i]
		if now >= o.repair.due {
			rp.tickOrigin(now, o)
		}
		if o.repair == nil {
			continue // it is no longer in the list
		}
		rp.due = min(rp.due, o.repair.due)
		i++
	}
}

// tickOrigin gives up the broadcasts of an origin that no member keeps any more. It asks for the
// others, if they should have come by now.
func (rp *repairs) tickOrigin(now member.Time, o *origin) {
	r := o.repair
	delay := rp.pullDelay()
	ripe := uint64(0)
	for top, since := range r.ages.All() {
		if !rp.awaits(now, o, since) {
			rp.intake.giveUp(now, o, top) // no member keeps them any more
		}
		if now.Sub(since) >= delay {
			ripe = top
		}
	}
	if ripe > o.Base() && o.repair != nil && rp.cfg.Superseded != nil && rp.cfg.Superseded(now) {
		rp.intake.giveUp(now, o, ripe)
	}
	if r.dropped > 0 && now >= r.dropAt {
		r.dropAt = now.Add(dropPatience)
		if !rp.mayStillCome(o) {
			rp.intake.giveUp(now, o, r.dropped)
			r.dropped = 0
		}
	}
	if o.repair == nil {
		return
	}
	r.ages.Trim(o.Base())
	if r.ages.Empty() {
		rp.expect(now, o, o.Top())
	}
	rp.remind(now, o)
	switch {
	case ripe <= o.Base():
		r.due = max(r.ages.Oldest().Add(delay), now.Add(time.Millisecond))
	case now < r.retry:
		r.due = r.retry
	case r.glutted.Running(now), r.noRoom && rp.intake.crowded(), rp.intake.digests.joining && rp.intake.digests.awaitsBaseline(now):
		r.due = now.Add(delay)
	case !rp.cfg.Congestion.Budget.Spend(now, congestion.Repair):
		r.due = now.Add(delay)
	default:
		rp.pull(now, o, ripe)
		r.due = r.retry
	}
	if r.dropped > 0 {
		r.due = min(r.due, r.dropAt)
	}
}

// mayStillCome reports whether it is worth waiting for broadcasts that a peer no longer keeps. So it
// is if their origin is live, since it answers a pull with them or with its own floor. It is also
// if another peer has offered them, and only the record of the origin is missing here.
func (rp *repairs) mayStillCome(o *origin) bool {
	r := o.repair
	if r == nil {
		return false
	}
	if epoch, known := rp.epochOf(o.id); known && epoch >= o.epoch {
		return rp.liveOrigin(o) != nil
	}
	return slices.ContainsFunc(r.sources.Offers(), func(a offer) bool { return a.Floor < min(a.Top, r.dropped) })
}

// pull asks one peer for the missing broadcasts up to a number. It takes turns among the peers that
// have advertised them, the origin, and the peer that sent the last broadcast of the origin.
func (rp *repairs) pull(now member.Time, o *origin, ripe uint64) {
	r := o.repair
	tries := r.pulls.Begin()
	var last [2]offer
	n := 0
	longest := pullSeldom
	if p := rp.liveOrigin(o); p != nil {
		last[n] = offer{From: rp.links.linkTo(*p), Top: ripe}
		n++
		longest = pullEvery
	}
	if o.source != nil && rp.livePeer(o.source.peer.ID) != nil {
		last[n] = offer{From: o.source, Top: ripe}
		n++
	}
	// Members of other zones may advertise a broadcast of which they have only a notice.
	if p := rp.layout().Neighbor(rp.cfg.Rand); p != nil && tries%2 == 0 && rp.ask(o, rp.links.linkTo(*p), 0, ripe) {
		r.retry = now.Add(r.pulls.Patience(rp.links.timeout(), longest))
		return
	}
	for range len(r.sources.Offers()) + n {
		a := r.sources.Next(last[:n])
		if to := min(ripe, a.Top); rp.ask(o, a.From, max(a.Floor, a.After), to) || rp.ask(o, a.From, a.Floor, to) {
			r.retry = now.Add(r.pulls.Patience(rp.links.timeoutOf(a.From, wire.LaneSmall), longest))
			return
		}
	}
	r.retry = now.Add(r.pulls.Patience(rp.links.timeout(), longest))
}

// liveOrigin returns the member that has published the broadcasts of an origin; nil if it is not
// live, or is in another epoch.
func (rp *repairs) liveOrigin(o *origin) *effect.Contact {
	if epoch, _ := rp.epochOf(o.id); epoch != o.epoch {
		return nil
	}
	return rp.livePeer(o.id)
}

// ask sends a pull for the missing broadcasts in (after, to]. It returns false if there are none.
func (rp *repairs) ask(o *origin, peer *link, after, to uint64) bool {
	encoded := rp.runs[:0]
	most := min(max(rp.cfg.Congestion.Throttle.RepairWindow(rp.now, gap.PullMax), pullFew), o.repair.pulls.Limit())
	last, runs, left := uint64(0), 0, uint64(most)
	for at := max(o.Base(), after); runs < pullRuns && left > 0; {
		hole, ok := o.NextHole(at, to)
		if !ok {
			break
		}
		if b := rp.window.find(o, hole.After+1); b != nil { // some of its chunks are here; pullChunks asks for the others
			at = hole.After + 1
			continue
		}
		hole.To = min(hole.To, hole.After+left)
		hole.To = rp.beforePartial(o, hole)
		at = hole.To
		encoded = wire.AppendRun(encoded, last, hole)
		last = hole.To
		left -= hole.To - hole.After
		runs++
	}
	rp.runs = encoded
	if runs == 0 {
		return false
	}
	rp.request = wire.Pull{Origin: o.id, Epoch: o.epoch, Runs: wire.NewRuns(encoded, 0)}
	rp.links.tell(peer, &rp.request)
	rp.stats.Pulls++
	o.repair.pulls.OnSent(most - int(left))
	return true
}

// beforePartial returns the end of a hole, or the number before its first broadcast of which some
// chunks are here.
func (rp *repairs) beforePartial(o *origin, hole wire.Run) uint64 {
	to := hole.To
	for _, b := range rp.intake.partials {
		if b.origin == o && b.seq > hole.After && b.seq <= to {
			to = b.seq - 1
		}
	}
	return to
}

// tickChunks asks for the missing chunks of broadcasts for which none has come for some time.
func (rp *repairs) tickChunks(now member.Time) {
	if now < rp.chunksDue {
		return
	}
	rp.chunksDue = member.Never
	for _, b := range rp.intake.partials {
		if !b.parts.overtaken {
			b.parts.until = rp.backlog.Until()
		}
		b.parts.due = max(b.parts.due, b.parts.until)
		if r := b.origin.repair; r != nil {
			b.parts.due = max(b.parts.due, r.glutted.End())
		}
		if now >= b.parts.due {
			rp.pullChunks(now, b)
		}
		rp.chunksDue = min(rp.chunksDue, b.parts.due)
	}
}

// pullChunks asks one peer for missing chunks of a broadcast. It takes turns among the peers that have
// advertised the broadcast, random ones, the origin, and the peer that sent the last chunk, which may have no other.
// Most members have a chunk that one delegate has failed to pass on, and all of them would ask the origin at once.
func (rp *repairs) pullChunks(now member.Time, b *broadcast) {
	p, o := b.parts, b.origin
	sources := rp.sources[:0]
	if r := o.repair; r != nil {
		for _, a := range r.sources.Offers() {
			if a.Top >= b.seq && a.Floor < b.seq && a.From.peer.ID != o.id {
				sources = append(sources, a.From)
			}
		}
	}
	if rp.cfg.Members.Count() > topology.StarMax {
		rp.randomPeers(2)
		for _, peer := range rp.picked {
			sources = append(sources, rp.links.linkTo(peer))
		}
	}
	if peer := rp.liveOrigin(o); peer != nil {
		sources = append(sources, rp.links.linkTo(*peer))
	}
	if p.source != nil && rp.livePeer(p.source.peer.ID) != nil {
		sources = append(sources, p.source)
	}
	rp.sources = sources
	p.due = now.Add(congestion.Backoff{First: rp.stallWait(), Max: 8 * rp.stallWait()}.After(p.fruitless - len(sources)))
	p.fruitless++
	if len(sources) == 0 {
		return
	}
	rp.runs, p.asked = p.AppendMissing(rp.runs[:0], repairChunks)
	rp.request = wire.Pull{Origin: o.id, Epoch: o.epoch, Chunks: true, Seq: b.seq, Runs: wire.NewRuns(rp.runs, 0)}
	rp.links.tell(sources[p.turn%len(sources)], &rp.request)
	p.turn++
	rp.stats.Pulls++
}
