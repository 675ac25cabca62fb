package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/absence"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// heardFanout is how many members get each digest. With two, the probability that a member gets
	// none of the digests of a round is e^-2. There is a round at most every 20 ms.
	heardFanout = 2
	// restTrips is the pause between two digests while nobody pulls, in round trips. On a long route more
	// digests would mostly list what is still on its way, or is being retransmitted.
	restTrips = 3
	// restMin is the shortest such pause. Without it, a steady stream on a LAN costs as many digests as relays and acks
	// together. A member that the tree has missed learns of a broadcast up to this much later, unless the next one shows the gap.
	restMin = 250 * time.Millisecond
	// pullShare is how long a pull counts for each member, since a node gets only its share of all pulls.
	pullShare = 300 * time.Millisecond
	// exchangeEvery is the least time between two comparisons of everything that was heard.
	// exchangeSettle is how long a comparison waits after the last new broadcast.
	exchangeEvery  = time.Second
	exchangeSettle = 300 * time.Millisecond
	// newFor is how long a node counts as new after it has first met a member. It is as long as a
	// join may take. What a new node hears of broadcasts that are no longer kept is history.
	newFor = 10 * time.Second
)

// digests tells peers which broadcasts this node has heard, and compares their digests with that.
type digests struct {
	*common
	links   *links
	intake  *intake
	heard   *heard
	repairs *repairs
	away    *absence.Tracker

	news     []*origin    // origins for the next digest
	due      member.Time  // when to send that
	rest     effect.Timer // after the last one; see restTrips
	pulled   effect.Timer // runs after a pull
	lastNews member.Time  // when announce was called last

	joining      bool // a contact is sending this node what it knows of the cluster
	informed     bool // this node has joined, and a contact has told it which broadcasts were published before
	recalled     bool // this node knows which broadcasts it had heard before it was restarted
	early        bool // this node has published before it met a member
	differed     bool // the last root of a peer was not that of this node
	lastExchange member.Time
	met          member.Time // when this node first met a member; member.Never before that
	// partial has the epoch of each member in Config.Heard, if an earlier release has written that;
	// see mayHaveHeard.
	partial    map[member.NodeID]member.Epoch
	unreported map[dedup.Life]uint64 // see reportGaps
}

// announce adds an origin to the next digest, since one of its broadcasts has come, or other
// members have to get one by repair.
func (dg *digests) announce(now member.Time, o *origin) {
	dg.lastNews = now
	if dg.cfg.Timing.HeardDelay < 0 {
		return
	}
	if !o.announced {
		o.announced = true
		dg.news = append(dg.news, o)
	}
	// Behind a queue, an earlier digest would only list what is still on its way.
	queued := min(dg.cfg.Congestion.Delays.QueueDelay(now), exchangeEvery)
	if o.source != nil && dg.cfg.Congestion.Detours.Detoured(o.source.peer.ID, now) { // streams leave few gaps
		queued = max(queued, bulkTimeoutMin)
	}
	dg.due = min(dg.due, max(now.Add(max(dg.cfg.Timing.HeardDelay, queued)), dg.rest.End()))
}

// withdraw removes an origin whose epoch has ended from the next digest. o.announced stays as it is,
// so that the origin is not added again for a relay that is still queued.
func (dg *digests) withdraw(o *origin) { dg.news = without(dg.news, o) }

// isNew reports whether this node has only just come to the cluster, and knows nothing from before.
func (dg *digests) isNew(now member.Time) bool {
	return !dg.recalled && (dg.met == member.Never || now.Sub(dg.met) < newFor)
}

// awaitsBaseline reports whether this node has yet to learn which broadcasts were published before it came.
func (dg *digests) awaitsBaseline(now member.Time) bool { return !dg.informed && dg.isNew(now) }

// Arrived takes note that a member is live in an epoch: it has joined or restarted, or has refuted
// that it is suspect or dead. joined is set if this node has not known it as a live member, or it had
// left.
func (dg *digests) Arrived(now member.Time, id member.NodeID, epoch member.Epoch, joined bool) {
	if id == dg.cfg.ID {
		return
	}
	dg.met = min(dg.met, now)
	dg.heard.onEpoch(now, id, epoch)
	dg.reportGaps(now)
	// A member that joins may have been behind a partition all along, or may be back from a leave.
	live := dg.cfg.Members.Count()
	if lost := dg.away.Returned(now, id, live); !lost && joined && dg.heard.any() {
		dg.away.MayMeet(now, id, absence.Ever, live)
	}
}

// tick sends the digests that are due: those for members that have arrived, and one of the origins
// with new broadcasts.
func (dg *digests) tick(now member.Time) {
	for m, due := dg.away.Next(now); due; m, due = dg.away.Next(now) {
		if p := dg.livePeer(m.ID); p != nil {
			dg.tellAll(now, dg.links.linkTo(*p), m.Since, true)
		}
	}
	if now < dg.due {
		return
	}
	if dg.cfg.Congestion.Gauge.State(now) >= congestion.Delayed { // meanwhile comparisons of roots find the gaps
		dg.due = now.Add(exchangeEvery)
		return
	}
	dg.due = member.Never
	d, n := dg.links.msg.digest.Begin(), 0
	for n < len(dg.news) && d.Size() < dg.cfg.PayloadMax/2 {
		dg.news[n].announced = false
		dg.news[n].addTo(d)
		n++
	}
	dg.news = append(dg.news[:0], dg.news[n:]...)
	if len(dg.news) > 0 {
		dg.due = now.Add(dg.cfg.Timing.HeardDelay)
	}
	trip := dg.cfg.Congestion.Delays.Overall().Mean
	for i := dg.randomPeers(heardFanout) - 1; i >= 0; i-- {
		trip = min(trip, dg.cfg.Congestion.Peers.Shortest(dg.picked[i].ID))
		dg.links.tell(dg.links.linkTo(dg.picked[i]), d.Message(wire.Heard{}))
		dg.stats.HeardSent++
	}
	if !dg.pulled.Running(now) {
		dg.rest.Start(now, min(max(restTrips*trip, restMin), exchangeEvery))
	}
}

// onPull ends the pauses between digests for a while, since a member depends on them.
func (dg *digests) onPull(now member.Time) {
	dg.pulled.Start(now, time.Duration(dg.cfg.Members.Count())*pullShare)
	if dg.rest.Running(now) && dg.due == dg.rest.End() { // only the pause holds the next digest back
		dg.due = min(dg.due, now.Add(dg.cfg.Timing.HeardDelay))
	}
	dg.rest.Stop()
}

// AddBaseline adds a digest of the broadcasts that this node has heard to the open packet. It is
// for a joining node, which then does not ask for these broadcasts.
func (dg *digests) AddBaseline() {
	d := dg.links.msg.digest.Begin()
	for _, o := range dg.heard.origins {
		if o.Base() > 0 || o.MayHaveAbove() {
			o.addTo(d)
		}
	}
	for i := range dg.heard.ended.Len() {
		dg.addEnding(d, dg.heard.ended.At(i))
	}
	if d.Size() > 0 {
		dg.cfg.Out.Add(d.Message(wire.Heard{Baseline: true}))
	}
}

// addEnding adds an epoch that has ended to a digest. Of its own epochs this node says that it keeps
// nothing only when others cannot keep their broadcasts any more.
func (dg *digests) addEnding(d *dedup.Digest, e dedup.Ending) {
	entry := wire.HeardEntry{Origin: e.ID, Epoch: e.Epoch, Floor: e.Last, Base: e.Last}
	if e.ID == dg.cfg.ID && dg.now.Sub(e.CameAt) < dg.cfg.Timing.Window {
		entry.Floor = 0
	}
	d.AddEntry(&entry)
}

// SetJoining says whether a contact is sending this node what it knows of the cluster. A baseline
// is accepted only during that time.
func (dg *digests) SetJoining(joining bool) { dg.joining = joining }

// Joined must be called when a contact has sent everything that it knows. Origins that the
// contact did not mention had published nothing. From then on this node asks for broadcasts that
// other members have and it lacks.
func (dg *digests) Joined(now member.Time, contact member.NodeID) {
	if dg.recalled && !dg.informed {
		dg.away.WasAwaySince(now, now)
		dg.away.Meet(now, contact, absence.Ever) // it may not know the last broadcasts of this node
		dg.heard.retireStrangers(now)
	}
	dg.informed = true
}

// Root returns a hash of all broadcasts that were heard. It returns false if there is nothing
// to compare, so that pings need not carry it.
func (dg *digests) Root() (uint64, bool) {
	root, any := uint64(0), false
	for _, o := range dg.heard.origins {
		if o.recent(dg.now) {
			root ^= o.Hash(o.life())
			any = true
		}
	}
	return root, any
}

// onRoot compares the hash of everything that a peer has heard with that of this node. If they
// differ, it sends the peer a digest of everything, and asks for the peer's (Demers 1987 section
// 1.3).
func (dg *digests) onRoot(now member.Time, l *link, r *wire.HeardRoot) {
	mine, _ := dg.Root()
	since := now.Sub(dg.lastExchange)
	again := dg.differed
	dg.differed = r.Root != mine
	if !dg.differed || since < exchangeEvery {
		return
	}
	if !again && dg.layout().IsFar(l.peer.ID) {
		return // a broadcast that is on its way makes the roots differ once
	}
	rest := min(dg.cfg.Congestion.Gauge.Rest(now), dg.cfg.Timing.Window/8)
	if now.Sub(dg.lastNews) < max(exchangeSettle, rest/2) && since < 2*max(exchangeEvery, rest) {
		return // broadcasts are still on their way
	}
	dg.lastExchange = now
	dg.tellAll(now, l, dg.away.AbsentSince(now, l.peer.ID), true)
}

// tellAll sends a peer a digest of all recent origins, and the last numbers of all other origins
// and ended epochs of which this node has learnt something after a time.
func (dg *digests) tellAll(now member.Time, l *link, since member.Time, ask bool) {
	d := dg.links.msg.digest.Begin()
	send := func(ask bool) {
		dg.links.tell(l, d.Message(wire.Heard{Ask: ask}))
		dg.stats.HeardSent++
	}
	makeRoom := func() {
		if d.Size() > dg.cfg.PayloadMax*3/4 {
			send(false)
			d.Begin()
		}
	}
	for _, o := range dg.heard.origins {
		if o.recent(now) || o.Top() > 0 && o.cameAt > since {
			makeRoom()
			o.addTo(d)
		}
	}
	for i := 0; since != member.Never && i < dg.heard.ended.Len(); i++ {
		if e := dg.heard.ended.At(i); e.CameAt > since {
			makeRoom()
			dg.addEnding(d, e)
		}
	}
	send(ask)
}

// onHeard takes the digest of a peer. It notes which broadcasts are missing here, and answers with
// a digest if the peer has asked for one.
func (dg *digests) onHeard(now member.Time, l *link, h *wire.Heard) {
	if h.Baseline && !dg.joining {
		dg.drops[drop.Baseline]++
		return
	}
	awaitsBaseline := dg.awaitsBaseline(now)
	for e := (wire.HeardEntry{}); h.Next(&e); {
		if o := dg.heard.index[e.Origin]; o != nil && o.epoch == e.Epoch && e.Base < o.Base() {
			dg.intake.window.onAwaited(now, l, dg.intake.window.find(o, e.Base+1))
		}
		if e.Origin == dg.cfg.ID {
			dg.heard.listedOwn(now, &e)
			continue
		}
		if _, known := dg.epochOf(e.Origin); !known && awaitsBaseline && dg.joining && !h.Baseline {
			continue // the record is on its way, and the baseline with it
		}
		switch o := dg.heard.listed(now, &e); {
		case o == nil:
		case h.Baseline && awaitsBaseline || dg.mayHaveHeard(now, &e):
			dg.takeBaseline(now, o, &e)
		default:
			dg.compare(now, l, o, &e)
		}
	}
	if h.Ask {
		// lastExchange stays, since the peer asked: this node may still have to ask another
		// one. If the peer joined lately, it keeps fewer broadcasts than others do.
		dg.tellAll(now, l, dg.away.AbsentSince(now, l.peer.ID), false)
	}
}

// takeBaseline marks the broadcasts as heard that were published before this node joined. They are
// not asked for, and do not count as missed.
func (dg *digests) takeBaseline(now member.Time, o *origin, e *wire.HeardEntry) {
	if o.Base() > 0 || o.kept > 0 {
		// This node has broadcasts of the origin already, and goes on from the first of them.
		dg.intake.giveUp(now, o, min(e.Base, o.excused))
		return
	}
	o.startWith(e, now)
	dg.repairs.end(o)
	dg.repairs.expect(now, o, o.Top())
}

// compare finds the broadcasts that a peer has and this node lacks, and remembers the peer as a
// source.
func (dg *digests) compare(now member.Time, l *link, o *origin, e *wire.HeardEntry) {
	dg.intake.excuse(now, o, e.Floor)
	// What the origin no longer keeps, others drop as early. Any other peer may lack broadcasts only
	// because it joined later.
	present := dg.heard.index[o.id] == o
	if e.Floor > o.Base() && present && e.Origin == l.peer.ID || e.Floor > o.Base()+dedup.AheadMax {
		dg.intake.giveUp(now, o, e.Floor)
	}
	top := e.Base
	first, found := o.NextHole(o.Base(), e.Base)
	for run := (wire.Run{}); e.Above.Next(&run); {
		if !found {
			first, found = o.NextHole(max(run.After, o.Base()), run.To)
		}
		top = run.To
	}
	if !found {
		return
	}
	top = min(top, o.Base()+dedup.AheadMax)
	o.RaiseTop(top)
	dg.repairs.offered(now, o, offer{From: l, Floor: e.Floor, After: first.After, Top: top})
}
