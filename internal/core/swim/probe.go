package swim

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// stage is how far a probe has gone. Each stage lasts for the timeout of the target, see
// timeoutOf, and the last one for twice as long. The later ones last longer while there are queues, and all do while one stands.
//
// SWIM asks helpers after one ping. With a second ping, one probe in a hundred needs them at 5 % loss, instead of one
// in ten.
type stage uint8

const (
	idle     stage = iota
	direct         // first ping sent
	repeated       // second ping sent, and a third on a stream, so that one lost packet causes no suspicion
	indirect       // helpers asked
	answered       // over, with or without an answer; waits for the period to end
)

// probe is the one probe under way.
type probe struct {
	stage  stage
	target *entry
	epoch  member.Epoch  // of the target, when the probe began
	seq    wire.Seq      // of the first ping, and of what is asked of helpers
	sent   member.Time   // of the first ping
	again  wire.Seq      // of the second ping, so that it is known which is answered; seq until then
	resent member.Time   // of the second ping
	dialed member.Time   // of the ping on a stream
	due    member.Time   // when the stage times out if there are no queues
	next   member.Time   // when to look at it again
	heldUp time.Duration // how much longer than their timeouts the stages have waited
	defers bool          // the ping on a stream waits for the next stage
	asked  int           // how many helpers were asked
	nacks  int           // how many of them sent a nack
	late   bool          // this node was starved, or its timer late, so the fault may be its own
	early  bool          // the cluster was forming, so silence proves nothing
	acked  bool          // the target itself has answered a ping
}

func (p *probe) waiting() bool { return p.stage != idle && p.stage != answered }

func (p *probe) enter(s stage, due member.Time) { p.stage, p.due, p.next = s, due, due }

// prober probes one member after the other, and tells the judge which of them do not answer.
type prober struct {
	cfg      *Config
	table    *table
	send     *sender
	health   *health
	schedule *schedule
	answers  *answers
	forming  *forming
	judge    *judge

	probe   probe
	knocked probe        // the last one that was starved or failed behind a queue, and whose target's host may still refuse
	scouted probe        // the last scout; its answer may come when another probe has begun
	next    member.Time  // when the next probe begins
	urgent  *entry       // the next target, if it is probed out of turn
	backlog effect.Timer // runs while streams that stand in for UDP have slow frames
	spiked  effect.Timer // runs after a ping that was repeated has turned out to be only late
	chosen  []*entry     // the last result of helpers, reused
}

// tick moves the probe under way on, and starts the next one when the period is over (SWIM
// section 3.1; the paper has no second direct ping).
func (pr *prober) tick(now member.Time) {
	p := &pr.probe
	if p.waiting() && now >= p.next {
		starved := pr.cfg.Congestion.State(now) == congestion.Starved
		p.late = p.late || pr.cfg.overdue(now, p.next) || starved
		if p.stage != direct && starved { // the refusal of its knock may be as late as an answer
			pr.knocked = *p
		}
		p.early = p.early || pr.forming.underway(now)
		maySpike := p.stage != indirect && pr.cfg.Congestion.State(now) < congestion.Congested // a short delay is not worth a connection
		if p.dialed == 0 && !maySpike {
			pr.cfg.Congestion.OnTimeout(now, p.target.ID(), p.sent)
		}
		switch excused := p.due.Add(pr.stretch(now)); {
		case now < excused && !p.late:
			p.heldUp += excused.Sub(now)
			p.next = excused
		case p.stage == direct:
			pr.forming.probed(now, false)
			p.enter(repeated, now.Add(pr.timeoutOf(now, p.target)))
			pr.repeat(now)
		case pr.skipsHelpers(now):
			pr.failed(now)
		case p.stage == repeated:
			p.enter(indirect, now.Add(2*pr.timeoutOf(now, p.target)))
			if p.defers {
				pr.dial(now)
			}
			if !p.late && !p.early { // otherwise silence accuses nobody, so it needs no helpers
				pr.askHelpers(now)
			}
		default:
			pr.failed(now)
		}
	}
	if now >= pr.next && !p.waiting() {
		pr.start(now)
	}
}

// repeat pings the target again, and on a stream, too. A starved node sends one ping a period.
func (pr *prober) repeat(now member.Time) {
	p := &pr.probe
	if pr.cfg.Congestion.State(now) == congestion.Starved {
		return
	}
	p.again, p.resent = pr.send.nextSeq(), now
	pr.ping(now, p.target, p.again, effect.Datagram)
	if p.late || (p.early && !pr.forming.calm) {
		return
	}
	// If all nodes of a busy host or a narrow link opened connections, the handshakes would turn a short delay into a long one.
	p.defers = 2*pr.cfg.Congestion.QueueDelay(now) >= p.due.Sub(now) || pr.spiked.Running(now)
	if p.defers || !pr.dial(now) { // it takes no handshake to find out that the host refuses
		pr.knock()
	}
}

// start begins the next probe.
func (pr *prober) start(now member.Time) {
	if pr.isLastSurvivor() {
		pr.health.adjust(-pr.health.score)
	}
	pr.next = pr.schedule.onBeat(now.Add(pr.health.period() - pr.cfg.Timing.ProbePeriod/2))
	pr.probe = probe{}
	target := pr.nextTarget(now)
	if target == nil {
		return
	}
	seq := pr.send.nextSeq()
	target.unreached = false
	pr.probe = probe{target: target, epoch: target.claim().Epoch, seq: seq, again: seq, sent: now}
	pr.probe.enter(direct, now.Add(pr.timeoutOf(now, target)))
	pr.ping(now, target, pr.probe.seq, effect.Datagram)
	if pr.cfg.laneTo(target.ID()) == effect.Stream && pr.cfg.Congestion.Standing(now) > 0 { // that ping is not worth a long wait
		pr.probe.stage = repeated
		pr.pingOnStream(now)
	}
}

// isLastSurvivor reports whether this node has no other live member, or only one that is unreachable. Its local health is
// then good: silence says nothing about this node, and no answer would ever bring the score down again.
func (pr *prober) isLastSurvivor() bool {
	mayAnswer := func(e *entry) bool { return e != pr.table.self && !e.suspicion.unreachable }
	return pr.table.Live() <= 2 && !slices.ContainsFunc(pr.table.live, mayAnswer)
}

// ping pings a member.
func (pr *prober) ping(now member.Time, e *entry, seq wire.Seq, lane effect.Lane) {
	pr.send.probe(e, seq, lane)
	switch {
	case lane == effect.Datagram:
		pr.answers.await(now, e, seq)
	case slices.Contains(e.suspicion.accusers, pr.table.self.ID()) && !e.isLate(now):
		// An earlier probe got no answer on the stream, so its connection may hang, and further pings would keep that
		// open for ever.
		pr.cfg.Out.Last().Fresh = true
	}
}

// failed ends a probe without an answer, and lets the judge suspect the target. Each helper
// that sent no nack makes the local health worse, since the fault may be this node's own
// (Lifeguard section IV-A).
// If all helpers send a nack, the network of this node works, and its health stays the same.
func (pr *prober) failed(now member.Time) {
	p := pr.probe
	pr.probe.stage = answered
	p.target.unreached = true
	missing := 1
	if p.asked > 0 {
		missing = p.asked - p.nacks
	}
	if !pr.isLastSurvivor() {
		pr.health.adjust(missing)
	}
	if p.target.state.Gone() {
		return
	}
	pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeFailed, ID: p.target.ID(), Name: p.target.Name(), Claim: p.target.claim(), Count: p.nacks, Total: p.asked})
	if p.late || p.early {
		if p.dialed == 0 && pr.cfg.laneTo(p.target.ID()) == effect.Stream && pr.judge.mayWatch(now, p.target) { // no ping has reached it yet
			pr.send.probe(p.target, pr.send.nextSeq(), effect.Stream)
		}
		pr.judge.watch(now, p.target)
	} else {
		if control := pr.cfg.Congestion; p.dialed == 0 && control.State(now) < congestion.Overloaded && control.SpendScout(now) { // its answer comes before those of the witnesses
			pr.scout(now, p.target)
		}
		pr.judge.doubt(now, p.target)
		pr.judge.credit(now, p.target, p.heldUp)
	}
	// Behind a queue silence is slow to convict, but a refused connection is not.
	if control := pr.cfg.Congestion; control.Standing(now) > 0 && control.Spend(now, congestion.Knock) {
		pr.knocked = p
		pr.knock()
	}
}

// delay puts off the first probe of a node that has just joined: when all nodes of a cluster
// start at once, they are busy for a moment.
func (pr *prober) delay(now member.Time) {
	p := pr.cfg.Timing.ProbePeriod
	pr.next = max(pr.next, pr.schedule.onBeat(now.Add(p+draw.Within(pr.cfg.Rand, p))))
}

// succeeded ends a probe whose target is alive.
func (pr *prober) succeeded() {
	pr.probe.stage = answered
	pr.health.adjust(-1)
}

// nextTarget returns the member to probe now: the one that was passed to probeSoon, or the
// next by the schedule; nil if no other member is left.
func (pr *prober) nextTarget(now member.Time) *entry {
	if e := pr.urgent; e != nil {
		pr.urgent = nil
		if !e.state.Gone() {
			return e
		}
	}
	return pr.schedule.targetOf(pr.table.self, now)
}

// probeSoon makes a member the target of the next probe.
func (pr *prober) probeSoon(now member.Time, e *entry) {
	if !pr.probe.waiting() {
		pr.urgent, pr.next = e, now
	}
}

// deadline returns when tick has something to do.
func (pr *prober) deadline() member.Time {
	if pr.probe.waiting() { // the next one waits for it
		return pr.probe.next
	}
	return pr.next
}

// onPause drops the probe under way, since its answers may have been missed, and begins the next
// one soon.
func (pr *prober) onPause(now member.Time) {
	if pr.probe.waiting() {
		pr.judge.watch(now, pr.probe.target)
	}
	again := pr.probe.stage == idle && pr.answers.resumed != 0 // no probe has begun since the last pause, and none might ever
	pr.probe, pr.knocked = probe{}, probe{}
	pr.next = now
	if !again {
		pr.next = now.Add(draw.Within(pr.cfg.Rand, pr.cfg.Timing.ProbeTimeout))
	}
}

// forget drops what concerns a member that is no longer in the table.
func (pr *prober) forget(e *entry) {
	if pr.probe.target == e {
		pr.probe = probe{}
	}
	if pr.knocked.target == e {
		pr.knocked = probe{}
	}
	if pr.scouted.target == e {
		pr.scouted = probe{}
	}
	if pr.urgent == e {
		pr.urgent = nil
	}
}
