package swim

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// watch judges a silent member when timeouts prove nothing, since the cluster is forming or this node lacks CPU time. It counts
// rounds in place of seconds. In a round this node pings the member, and then another one, the control. The round ends when a later
// ping than the member's was answered, and a period has passed. So it lasts as long as the load makes answers take, and the
// pings slow down with it. Anything from the member ends the watch.
//
// Detection then takes about a dozen rounds. A cluster of two has no control, and so cannot use a watch.
type watch struct {
	target   *entry
	since    member.Time
	rounds   int         // that have ended
	public   int         // how many of them ended while the target was a suspect
	seq      wire.Seq    // the answer to any later ping ends the round
	began    member.Time // of the round
	controls int         // pinged in this round
	answered bool
	next     member.Time // when the round ends if it is answered, and otherwise when to ping a control
}

const (
	// watchesMax bounds the watches of a node, each of which sends two pings in a period at most.
	watchesMax = 8
	// handshakeRounds do not count if the target has to answer on a connection, which may be new.
	handshakeRounds = 2
	// After dialRounds the target is pinged on a stream, too, since UDP to it may be blocked.
	dialRounds = 2
	// After accuseRounds this node accuses the target, and confirms the accusations of others. It asks the witnesses that often.
	accuseRounds = 3
	// refuteRounds lets a rumor and its refutation take several hops each.
	refuteRounds = 5
	// aloneRounds takes the place of both if too few witnesses answer.
	aloneRounds = 15
)

// busy reports whether a timeout of this node proves nothing.
func (j *judge) busy(now member.Time) bool {
	return j.forming.underway(now) || j.cfg.Congestion.State(now) == congestion.Starved
}

// watch begins to watch a member that was just pinged. Most are only late, so it sends nothing for a round trip.
func (j *judge) watch(now member.Time, e *entry) {
	if !j.mayWatch(now, e) || j.watchOf(e) != nil || len(j.watches) == watchesMax {
		return
	}
	w := &watch{target: e, since: now, seq: j.send.seq, began: now}
	if j.cfg.laneTo(e.ID()) == effect.Stream {
		w.rounds = -handshakeRounds
	}
	j.awaitControl(now, w)
	j.watches = append(j.watches, w)
}

// mayWatch reports whether a watch of a member could prove something. Its pings need handshakes without UDP, and in a large
// cluster that is forming, where few members have met. If CPU time is short, those of all watches together would silence live members.
func (j *judge) mayWatch(now member.Time, e *entry) bool {
	needsHandshakes := j.cfg.laneTo(e.ID()) == effect.Stream || (j.table.Live() > rushMin && j.forming.underway(now))
	affordable := !needsHandshakes || !j.starved.Running(now)
	return affordable && e != j.table.self && !e.state.Gone() && !e.isLate(now) && !j.impaired()
}

// ShortOfCPU reports whether this node has lately waited so long for the CPU that it should avoid handshakes.
func (m *Machine) ShortOfCPU(now member.Time) bool { return m.judge.starved.Running(now) }

func (j *judge) watchOf(e *entry) *watch {
	for _, w := range j.watches {
		if w.target == e {
			return w
		}
	}
	return nil
}

func (j *judge) unwatch(e *entry) {
	j.watches = slices.DeleteFunc(j.watches, func(w *watch) bool { return w.target == e })
}

// onHeard ends the watch of a member. The busiest one, such as the seed of a crowd, may be many rounds behind all controls. So if
// it was missed for long, it counts as late: this node then denies its silence as a witness, and tells its accusers.
func (j *judge) onHeard(now member.Time, e *entry) {
	if w := j.watchOf(e); w != nil && w.rounds >= dialRounds {
		j.answers.excuse(now, e, 2*now.Sub(max(w.since, j.answers.resumed)))
	}
	if e.state == member.Suspect && e.suspicion.confirmed && j.busy(now) {
		j.answers.excuse(now, e, j.cfg.Timing.Suspicion+2*j.knownFor(now, e))
	}
	j.unwatch(e)
}

// isSilent reports whether a member has been silent while others answered.
func (j *judge) isSilent(e *entry) bool {
	w := j.watchOf(e)
	return w != nil && w.rounds >= accuseRounds
}

// onControl takes the answer of any member to a ping.
func (j *judge) onControl(now member.Time, from member.NodeID, seq wire.Seq) {
	j.control = from
	for _, w := range j.watches {
		if !w.answered && int32(seq-w.seq) > 0 {
			w.answered = true
			w.next = max(now, w.began.Add(max(j.cfg.Timing.ProbePeriod, j.cfg.Congestion.CPUDelay(now)/2)))
		}
	}
}

func (j *judge) tickWatches(now member.Time) {
	if j.cfg.Congestion.CPUDelay(now) >= j.cfg.Timing.ProbeTimeout {
		j.starved.Start(now, j.cfg.Timing.SuspicionMax)
	}
	for _, w := range slices.Clone(j.watches) {
		switch {
		case now < w.next:
		case !j.mayWatch(now, w.target):
			j.unwatch(w.target)
		case w.answered:
			j.endRound(now, w)
		default:
			j.pingControl(now, w)
		}
	}
}

// endRound acts on one more round of silence, and begins the next one unless that was the last.
func (j *judge) endRound(now member.Time, w *watch) {
	e := w.target
	w.rounds++
	switch {
	case w.rounds < accuseRounds:
	case e.state == member.Suspect, w.rounds >= aloneRounds && j.mayJudgeAlone(now):
		w.public++
		j.accept(now, e, j.table.self.ID())
	case !slices.Contains(e.suspicion.accusers, j.table.self.ID()):
		j.doubt(now, e)
	case w.rounds%accuseRounds == 0:
		j.askWitnesses(now, e)
	}
	if e.state == member.Suspect && j.hadTimeToRefute(now, w) {
		j.becomeGone(now, e, deadIn(e.claim()), e.accuser(), 0)
	}
	if !e.state.Gone() {
		j.beginRound(now, w)
	}
}

func (j *judge) hadTimeToRefute(now member.Time, w *watch) bool {
	t, suspected := among(j.cfg.Timing, j.table.Live()), elapsed(now, w.target.since)
	if j.corroborated(w.target) {
		return w.public >= refuteRounds && suspected >= t.Suspicion
	}
	return w.public >= aloneRounds && suspected >= t.SuspicionMax && j.mayJudgeAlone(now)
}

func (j *judge) mayJudgeAlone(now member.Time) bool {
	return !j.cfg.Congestion.IsOverloaded(now)
}

// pauseWatches makes a round that may end in a verdict wait for a new answer, since a refutation may be unread.
func (j *judge) pauseWatches() {
	for _, w := range j.watches {
		if w.answered && w.public >= refuteRounds-1 {
			w.answered = false
			w.seq = j.send.seq
		}
	}
}

func (j *judge) beginRound(now member.Time, w *watch) {
	e, lane := w.target, j.cfg.laneTo(w.target.ID())
	if w.rounds == dialRounds {
		lane = effect.Stream
	}
	*w = watch{target: e, since: w.since, rounds: w.rounds, public: w.public, seq: j.send.nextSeq(), began: now}
	j.send.probe(e, w.seq, lane)
	j.pingControl(now, w)
}

// pingControl pings a random member. Without UDP it first tries the one that has answered last, whose connection is open.
func (j *judge) pingControl(now member.Time, w *watch) {
	fit := func(e *entry) bool { return e.state == member.Alive && j.watchOf(e) == nil }
	ping := func(e *entry) {
		j.send.open(e, j.cfg.laneTo(e.ID()))
		j.send.ping(j.send.nextSeq())
	}
	last, known := j.table.find(j.control)
	if known && fit(last) && w.controls == 0 && j.cfg.laneTo(j.control) == effect.Stream {
		ping(last)
	} else {
		j.table.eachRandom(1, fit, ping)
	}
	w.controls++
	j.awaitControl(now, w)
}

func (j *judge) awaitControl(now member.Time, w *watch) {
	c, t := j.cfg.Congestion, &j.cfg.Timing
	trip := t.ProbePeriod + max(c.Standing(now), c.CPUDelay(now))
	w.next = now.Add(congestion.Backoff{First: trip, Max: t.SuspicionMax}.After(w.controls))
}
