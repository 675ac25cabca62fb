package swim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// rollCall pings many members at once. SWIM finds failures quickly because the members share the probing. A few survivors
// would have to probe all others in turn, at the pace of their poor local health. So a node calls the roll if a suspicion has found
// too few witnesses in half of SuspicionMax, and hardly anybody was heard meanwhile. Those that do not answer get the other half
// to refute.
//
// A small group that is cut off may thus suspect all healthy members. If such a suspicion ends just before its
// refutation arrives, a node of the group briefly lists that member as dead.
type rollCall struct {
	since  member.Time     // members that were heard after this time are present
	called []member.NodeID // in this batch
	pings  int             // that each of them has got
	round  effect.Timer    // stopped unless a roll call is under way
	rest   effect.Timer    // before the members are counted again
}

const (
	// rollBatch bounds the pings in a period. A thousand members take half a minute on a LAN.
	rollBatch = 128
	// rollPings is how many pings a member gets, a period apart.
	rollPings = 4
	// rollFew is the most members that a node may have heard. More share the probing well enough, and would all ping each other.
	rollFew = 8
)

// beginRollCall begins a roll call if few members were heard since one became a suspect.
func (j *judge) beginRollCall(now member.Time, suspect *entry) {
	r := &j.rollCall
	if !r.round.Stopped() || r.rest.Running(now) {
		return
	}
	r.rest.Start(now, j.cfg.Timing.Suspicion)
	r.since = min(suspect.since, now.Add(-j.cfg.Timing.Suspicion))
	r.round.Set(now + 1)
}

// tickRollCall pings the members of a batch, or suspects them and begins the next batch.
func (j *judge) tickRollCall(now member.Time) {
	r := &j.rollCall
	if !r.round.Due(now) {
		return
	}
	if !j.isDeserted(now) {
		*r = rollCall{rest: r.rest}
		return
	}
	if r.pings == rollPings {
		j.eachCalled(func(e *entry) { j.suspectAbsent(now, e) })
		r.called, r.pings = nil, 0
	}
	for _, e := range j.table.live {
		if r.pings == 0 && len(r.called) < rollBatch && j.isAbsent(e) {
			r.called = append(r.called, e.ID())
		}
	}
	if len(r.called) == 0 {
		*r = rollCall{rest: r.rest}
		return
	}
	seq := j.send.nextSeq()
	j.eachCalled(func(e *entry) {
		j.send.open(e, j.cfg.laneTo(e.ID()))
		j.send.ping(seq)
	})
	r.pings++
	r.round.Start(now, j.cfg.Timing.ProbePeriod)
}

// isDeserted reports whether few members are present, and no load or bad link of this node explains that.
func (j *judge) isDeserted(now member.Time) bool {
	present := 0
	for _, e := range j.table.live {
		if e.heard >= j.rollCall.since {
			present++
		}
	}
	excused := j.impaired() || j.forming.underway(now) || j.cfg.Congestion.State(now) >= congestion.Delayed
	return present <= rollFew && !excused
}

func (j *judge) isAbsent(e *entry) bool {
	return e != j.table.self && e.state == member.Alive && e.heard < j.rollCall.since
}

// eachCalled calls visit for the members of the batch that are still absent.
func (j *judge) eachCalled(visit func(*entry)) {
	for _, id := range j.rollCall.called {
		if e, known := j.table.find(id); known && j.isAbsent(e) {
			visit(e)
		}
	}
}

// suspectAbsent makes a member a suspect for which half of SuspicionMax is over.
func (j *judge) suspectAbsent(now member.Time, e *entry) {
	j.accept(now, e, j.table.self.ID())
	j.prolongSearch(now)
	if s := &e.suspicion; s.open() {
		s.started = min(s.started, j.evidence.connectedTime(now).Add(-j.cfg.Timing.SuspicionMax/2))
	}
}

// search follows a roll call. This node may be the one that is cut off, and soon has nobody left to probe whose answer would
// show that the cut has ended. So it pings an absent member in each period, for as long as its probes would have gone on.
type search struct {
	next  effect.Timer // stopped unless a search is under way
	until member.Time
}

// prolongSearch adds the time that the probe of one member takes in the worst local health.
func (j *judge) prolongSearch(now member.Time) {
	t := &j.cfg.Timing
	j.search.until = max(j.search.until, now.Add(t.SuspicionMax)).Add(t.ProbePeriod * time.Duration(t.HealthMax+1))
	j.search.next.Start(now, draw.Within(j.cfg.Rand, t.ProbePeriod))
}

func (j *judge) tickSearch(now member.Time) {
	if !j.search.next.Due(now) {
		return
	}
	j.search.next.Start(now, j.cfg.Timing.ProbePeriod)
	if now >= j.search.until {
		j.search = search{}
	}
	if e := j.table.entries[draw.Below(j.cfg.Rand, j.table.Len())]; e.state == member.Suspect || e.state == member.Dead {
		j.send.probe(e, j.send.nextSeq(), effect.Datagram)
	}
}

// endSearch is called when this node learns that it was cut off. It lets a batch of the dead refute at once.
func (j *judge) endSearch(now member.Time) {
	if j.search.next.Stopped() {
		return
	}
	j.search = search{}
	left := rollBatch
	for _, e := range j.table.gone {
		if e.state == member.Dead && left > 0 {
			left--
			j.send.open(e, effect.Datagram)
			j.send.introduce(j.table.self)
			j.send.accuse(e.verdict(now))
		}
	}
}
