package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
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
	backlog   backlog

	runs    []byte    // scratch
	sources []*link   // scratch
	request wire.Pull // reused
}

// repair says which broadcasts of one origin are missing, and who may have them.
type repair struct {
	due      member.Time // when to call tickOrigin
	marks    [6]mark     // the first count are in use, in ascending order
	count    int
	ads      [4]ad // the first adCount are in use: peers that have missing broadcasts
	adCount  int
	turn     int          // which peer to ask next
	retry    member.Time  // earliest time of the next pull; one is under way until then
	asked    int          // broadcasts that were asked for and have not come
	brought  int          // broadcasts that have come since the last pull
	most     int          // that a pull may ask for; see resize
	tries    int          // pulls in a row without any broadcast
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

// mark says when this node first knew that broadcasts up to top exist. They may still be on their
// way.
type mark struct {
	top uint64
	at  member.Time
}

// ad is a peer's advertisement: it has broadcasts in (floor, top] that this node lacks. The first that it
// has listed follows after. Those before may be lost for good, and would fill every pull.
type ad struct {
	from              *link
	floor, after, top uint64
}

const (
	// pullBroadcasts and pullRuns bound what one pull asks for. The answer then takes some 30
	// datagrams, and the pull itself one.
	pullBroadcasts = 256
	pullRuns       = 64
	// pullFew is how many it asks for while a queue stands: those of one datagram or two.
	pullFew = 8
	// pullLeast is how many it asks for when one answer after the other is lost; see resize.
	pullLeast = 2
	// quickTries is how many peers are asked one round trip apart. After that the pauses grow,
	// up to pullEvery. If the origin is not live, they grow up to pullSeldom: probably no other
	// member has the missing broadcasts, but the origin may only be cut off, and have them when it
	// comes back.
	quickTries = 6
	pullEvery  = time.Second
	pullSeldom = 10 * time.Second
	// pullDelayMax bounds the wait for broadcasts that may still be on their way.
	pullDelayMax = time.Second
	// markStep is the time within which new numbers share a mark.
	markStep = 10 * time.Millisecond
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
	for _, k := range r.marks[:r.count] {
		if !rp.awaits(now, o, k.at) {
			rp.intake.giveUp(now, o, k.top) // no member keeps them any more
		}
		if now.Sub(k.at) >= delay {
			ripe = k.top
		}
	}
	if ripe > o.base && o.repair != nil && rp.cfg.Superseded != nil && rp.cfg.Superseded(now) {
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
	r.dropMarks(o.base)
	if r.count == 0 {
		rp.expect(now, o, o.top)
	}
	rp.remind(now, o)
	switch {
	case ripe <= o.base:
		r.due = max(r.marks[0].at.Add(delay), now.Add(time.Millisecond))
	case now < r.retry:
		r.due = r.retry
	case r.glutted.Running(now), r.noRoom && rp.intake.crowded(), rp.intake.digests.joining && rp.intake.digests.awaitsBaseline(now):
		r.due = now.Add(delay)
	case !rp.cfg.Congestion.Spend(now, congestion.Repair):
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
	return slices.ContainsFunc(r.ads[:r.adCount], func(a ad) bool { return a.floor < min(a.top, r.dropped) })
}

// pull asks one peer for the missing broadcasts up to a number. It takes turns among the peers that
// have advertised them, the origin, and the peer that sent the last broadcast of the origin.
func (rp *repairs) pull(now member.Time, o *origin, ripe uint64) {
	r := o.repair
	r.tries++
	r.resize()
	var last [2]ad
	n := 0
	longest := pullSeldom
	if p := rp.liveOrigin(o); p != nil {
		last[n] = ad{rp.links.linkTo(*p), 0, 0, ripe}
		n++
		longest = pullEvery
	}
	if o.source != nil && rp.livePeer(o.source.peer.ID) != nil {
		last[n] = ad{o.source, 0, 0, ripe}
		n++
	}
	// Members of other zones may advertise a broadcast of which they have only a notice.
	if p := rp.neighbor(); p != nil && r.tries%2 == 0 && rp.ask(o, rp.links.linkTo(*p), 0, ripe) {
		r.retry = now.Add(r.patience(rp.links.timeout(), longest))
		return
	}
	for range r.adCount + n {
		i := r.turn % (r.adCount + n)
		r.turn++
		a := last[max(i-r.adCount, 0)]
		if i < r.adCount {
			a = r.ads[i]
		}
		if to := min(ripe, a.top); rp.ask(o, a.from, max(a.floor, a.after), to) || rp.ask(o, a.from, a.floor, to) {
			r.retry = now.Add(r.patience(rp.links.timeoutOf(a.from, wire.LaneSmall), longest))
			return
		}
	}
	r.retry = now.Add(r.patience(rp.links.timeout(), longest))
}

// resize sets how many broadcasts the next pull may ask for. Answers have no acks and no window, so the asker must follow what
// its link carries. It asks for half as many if most of the last answer is missing, and otherwise for twice as many. Random
// loss of up to a third seldom takes most of an answer, or the pull itself several times in a row.
func (r *repair) resize() {
	switch {
	case r.most == 0:
		r.most = pullBroadcasts
	case r.asked > r.brought:
		r.most = max(r.most/2, pullLeast)
	default:
		r.most = min(2*r.most, pullBroadcasts)
	}
	r.asked, r.brought = 0, 0
}

// liveOrigin returns the member that has published the broadcasts of an origin; nil if it is not
// live, or is in another epoch.
func (rp *repairs) liveOrigin(o *origin) *effect.Contact {
	if epoch, _ := rp.epochOf(o.id); epoch != o.epoch {
		return nil
	}
	return rp.livePeer(o.id)
}

// patience returns how long to wait for the answer to a pull: one round trip at first, so that
// the next peer is asked soon, and longer after several pulls without any broadcast.
func (r *repair) patience(timeout, longest time.Duration) time.Duration {
	return congestion.Backoff{First: timeout, Max: longest}.After(r.tries - quickTries)
}

// ask sends a pull for the missing broadcasts in (after, to]. It returns false if there are none.
func (rp *repairs) ask(o *origin, peer *link, after, to uint64) bool {
	encoded := rp.runs[:0]
	most := min(max(rp.cfg.Congestion.RepairWindow(rp.now, pullBroadcasts), pullFew), o.repair.most)
	last, runs, left := uint64(0), 0, uint64(most)
	for at := max(o.base, after); runs < pullRuns && left > 0; {
		hole, ok := o.nextHole(at, to)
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
	o.repair.asked = most - int(left)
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
			b.parts.until = rp.backlog.until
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
		for _, a := range r.ads[:r.adCount] {
			if a.top >= b.seq && a.floor < b.seq && a.from.peer.ID != o.id {
				sources = append(sources, a.from)
			}
		}
	}
	if rp.cfg.Members.Count() > starMax {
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
	encoded, last, left := rp.runs[:0], uint64(0), repairChunks
	for i := 0; i < len(p.got) && left > 0; i++ {
		if p.got[i] {
			continue
		}
		end := i
		for end < len(p.got) && !p.got[end] && left > 0 {
			end++
			left--
		}
		run := wire.Run{After: uint64(i), To: uint64(end)}
		encoded, last = wire.AppendRun(encoded, last, run), run.To
		i = end
	}
	rp.runs = encoded
	p.asked = repairChunks - left
	rp.request = wire.Pull{Origin: o.id, Epoch: o.epoch, Chunks: true, Seq: b.seq, Runs: wire.NewRuns(encoded, 0)}
	rp.links.tell(sources[p.turn%len(sources)], &rp.request)
	p.turn++
	rp.stats.Pulls++
}
