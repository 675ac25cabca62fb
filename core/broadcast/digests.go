package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

const (
	// heardFanout is how many members get each digest. With two, the probability that a member gets
	// none of the digests of a round is e^-2. There is a round every 20 ms.
	heardFanout = 2
	// exchangeEvery is the least time between two comparisons of everything that was heard.
	// exchangeSettle is how long a comparison waits after the last new broadcast.
	exchangeEvery  = time.Second
	exchangeSettle = 300 * time.Millisecond
)

// digests tells peers which broadcasts this node has heard, and compares their digests with that.
type digests struct {
	*common
	links   *links
	intake  *intake
	heard   *heard
	repairs *repairs
	away    *absences

	news     []*origin   // origins for the next digest
	due      member.Time // when to send that
	lastNews member.Time // when announce was called last

	joining      bool // a contact is sending this node what it knows of the cluster
	informed     bool // this node has joined, and a contact has told it which broadcasts were published before
	recalled     bool // this node knows which broadcasts it had heard before it was restarted
	lastExchange member.Time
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
	dg.due = min(dg.due, now.Add(dg.cfg.Timing.HeardDelay))
}

// withdraw removes an origin whose epoch has ended from the next digest. o.announced stays as it is,
// so that the origin is not added again for a relay that is still queued.
func (dg *digests) withdraw(o *origin) { dg.news = without(dg.news, o) }

// tick sends a digest of the origins with new broadcasts, if it is due.
func (dg *digests) tick(now member.Time) {
	if now < dg.due {
		return
	}
	dg.due = member.Never
	d, n := dg.links.msg.digest.begin(), 0
	for n < len(dg.news) && d.size() < dg.cfg.PayloadMax/2 {
		dg.news[n].announced = false
		d.add(dg.news[n])
		n++
	}
	dg.news = append(dg.news[:0], dg.news[n:]...)
	if len(dg.news) > 0 {
		dg.due = now.Add(dg.cfg.Timing.HeardDelay)
	}
	for i := dg.randomPeers(heardFanout) - 1; i >= 0; i-- {
		dg.links.tell(dg.links.linkTo(dg.picked[i]), d.message(wire.Heard{}))
		dg.stats.HeardSent++
	}
}

// addBaseline is [Machine.AddBaseline].
func (dg *digests) addBaseline() {
	d := dg.links.msg.digest.begin()
	for _, o := range dg.heard.origins {
		if !o.forgotten && (o.base > 0 || len(o.above) > 0) {
			d.add(o)
		}
	}
	if d.size() > 0 {
		dg.cfg.Out.Add(d.message(wire.Heard{Baseline: true}))
	}
}

// appendHeard is [Machine.AppendHeard].
func (dg *digests) appendHeard(b []byte, ask bool) []byte {
	d := dg.links.msg.digest.begin()
	for _, o := range dg.heard.origins {
		if o.kept > 0 {
			d.add(o)
		}
	}
	return wire.Append(b, d.message(wire.Heard{Ask: ask}))
}

// SetJoining says whether a contact is sending this node what it knows of the cluster. A baseline
// is accepted only during that time.
func (m *Machine) SetJoining(joining bool) { m.digests.setJoining(joining) }

func (dg *digests) setJoining(joining bool) { dg.joining = joining }

// joined is [Machine.Joined].
func (dg *digests) joined(now member.Time, contact member.NodeID) {
	if dg.recalled && !dg.informed {
		dg.away.catchUp(now, contact) // it asks for what was published since this node has stopped
		dg.heard.removeStrangers()
	}
	dg.informed = true
}

// root is [Machine.Root].
func (dg *digests) root() (uint64, bool) {
	root, any := uint64(0), false
	for _, o := range dg.heard.origins {
		if o.kept > 0 {
			root ^= wire.HashHeard(o.id, o.epoch, o.base, o.first, o.above)
			any = true
		}
	}
	return root, any
}

// onRoot compares the hash of everything that a peer has heard with that of this node. If they
// differ, it sends the peer a digest of everything, and asks for the peer's (Demers 1987 section
// 1.3).
func (dg *digests) onRoot(now member.Time, l *link, r *wire.HeardRoot) {
	mine, _ := dg.root()
	since := now.Sub(dg.lastExchange)
	if r.Root == mine || since < exchangeEvery {
		return
	}
	if now.Sub(dg.lastNews) < exchangeSettle && since < 2*exchangeEvery {
		return // broadcasts are still on their way
	}
	dg.lastExchange = now
	dg.tellAll(now, l, true)
}

// tellAll sends a peer a digest of all origins of which broadcasts are kept. A peer that was away
// also gets the last numbers of other origins, and of epochs that have ended since.
func (dg *digests) tellAll(now member.Time, l *link, ask bool) {
	since, away := dg.away.absentSince(now, l.peer.ID)
	d := dg.links.msg.digest.begin()
	send := func(ask bool) {
		dg.links.tell(l, d.message(wire.Heard{Ask: ask}))
		dg.stats.HeardSent++
	}
	makeRoom := func() {
		if d.size() > dg.cfg.PayloadMax*3/4 {
			send(false)
			d.begin()
		}
	}
	for _, o := range dg.heard.origins {
		if o.kept > 0 || away && o.cameAt > since {
			makeRoom()
			d.add(o)
		}
	}
	for i := 0; away && i < len(dg.heard.ended.list); i++ {
		if e := &dg.heard.ended.list[i]; e.cameAt > since {
			makeRoom()
			d.addLast(e.id, e.epoch, e.last)
		}
	}
	send(ask)
}

// onHeard takes the digest of a peer. It notes which broadcasts are missing here, and answers with
// a digest if the peer has asked for one.
func (dg *digests) onHeard(now member.Time, l *link, h *wire.Heard) {
	if h.Baseline && !dg.joining {
		dg.drops[dropBaseline]++
		return
	}
	if h.Baseline && dg.recalled {
		dg.away.countMissed(now)
	}
	for e := (wire.HeardEntry{}); h.Next(&e); {
		o := dg.heard.originOf(now, e.Origin, e.Epoch)
		switch {
		case o == nil || o.id == dg.cfg.ID:
		case h.Baseline && !dg.informed && !dg.recalled:
			dg.takeBaseline(now, o, &e)
		default:
			dg.compare(now, l, o, &e)
		}
	}
	if h.Ask {
		// lastExchange stays, since the peer asked: this node may still have to ask another
		// one. If the peer joined lately, it keeps fewer broadcasts than others do.
		dg.tellAll(now, l, false)
	}
}

// takeBaseline marks the broadcasts as heard that were published before this node joined. They are
// not asked for, and do not count as missed.
func (dg *digests) takeBaseline(now member.Time, o *origin, e *wire.HeardEntry) {
	if o.base > 0 || o.kept > 0 {
		return // this node has broadcasts of the origin already
	}
	o.startWith(e, now)
	if !o.complete() {
		dg.repairs.expect(now, o, o.top)
	}
}

// compare finds the broadcasts that a peer has and this node lacks, and remembers the peer as a
// source.
func (dg *digests) compare(now member.Time, l *link, o *origin, e *wire.HeardEntry) {
	if e.Origin == l.peer.ID {
		// The origin no longer keeps these broadcasts, and others drop them as early. A peer that
		// is not the origin may lack them only because it joined later.
		dg.intake.excuse(now, o, e.Floor)
		if e.Floor > o.base {
			dg.intake.giveUp(now, o, e.Floor)
		}
	}
	from := max(o.base, e.Floor)
	if dg.away.wasAway(now) { // broadcasts that the peer no longer keeps were missed
		from = o.base
		if e.Floor > o.base+aheadMax {
			dg.intake.giveUp(now, o, e.Floor)
		}
	}
	top := e.Base
	hole := false
	if run, ok := o.nextHole(from, e.Base); ok && run.After < e.Base {
		hole = true
	}
	for run := (wire.Run{}); e.Above.Next(&run); {
		if _, ok := o.nextHole(max(run.After, o.base), run.To); ok {
			hole = true
		}
		top = run.To
	}
	if !hole {
		return
	}
	top = min(top, o.base+aheadMax)
	o.raiseTop(top)
	dropped := uint64(0)
	if dg.away.wasAway(now) {
		dropped = e.Floor
	}
	dg.repairs.offered(now, o, ad{l, e.Floor, top}, dropped)
}
