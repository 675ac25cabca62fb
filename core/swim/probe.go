package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// stage is how far a probe has gone. Each stage lasts for the timeout of the target, see
// timeoutOf, and the last one for twice as long. The later ones last longer while there are queues, and all do while one stands.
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
	knocked probe       // the last one that was starved or failed behind a queue, and whose target's host may still refuse
	scouted probe       // the last scout; its answer may come when another probe has begun
	next    member.Time // when the next probe begins
	urgent  *entry      // the next target, if it is probed out of turn
	chosen  []*entry    // the last result of helpers, reused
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

// skipsHelpers reports whether the probe ends after its second ping. Behind a long queue, helpers would take two more round
// trips to say what the witnesses say.
func (pr *prober) skipsHelpers(now member.Time) bool {
	return pr.probe.stage == repeated && !pr.probe.late && pr.cfg.Congestion.Standing(now) >= pr.cfg.Timing.ProbePeriod/2
}

// stretch returns how much longer than its timeout the present stage waits, since answers pass queues. A second
// ping costs little, so it waits only for a long queue.
func (pr *prober) stretch(now member.Time) time.Duration {
	control := pr.cfg.Congestion
	if standing := control.Standing(now); standing > 0 {
		switch trip := standing + standing/4; { // the timeouts allow for a part of it
		case pr.probe.stage == direct:
			return max(trip-pr.probe.due.Sub(pr.probe.sent), 0)
		case pr.skipsHelpers(now) && pr.probe.resent != 0: // an answer still comes before those of the witnesses
			return trip / 4
		case control.State(now) == congestion.Delayed && control.QueueDelay(now) < standing:
			return max(trip-pr.timeoutOf(now, pr.probe.target), 0)
		}
	}
	delay := max(control.QueueDelay(now), control.Standing(now))
	if pr.probe.stage == direct && control.State(now) < congestion.Delayed && delay <= 4*pr.cfg.Timing.ProbeTimeout {
		return pr.overshoot(now)
	}
	return delay
}

// overshoot returns by how much the usual round trips exceed the longest timeout, up to as much again. Without it
// each probe on such a network would be repeated, and open a connection.
func (pr *prober) overshoot(now member.Time) time.Duration {
	control, p := pr.cfg.Congestion, &pr.probe
	if control.QueueDelay(now) == 0 || control.Overall().Mean < pr.timeoutMax()*3/4 {
		return 0
	}
	return max(min(control.Overall().Timeout(), 2*pr.timeoutMax())-p.due.Sub(p.sent), 0)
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
	p.defers = 2*pr.cfg.Congestion.QueueDelay(now) >= p.due.Sub(now)
	if p.defers || !pr.dial(now) { // it takes no handshake to find out that the host refuses
		pr.knock()
	}
}

// knock finds out whether the host of the target refuses connections.
func (pr *prober) knock() {
	pr.send.open(pr.probe.target, effect.Stream)
	pr.cfg.Out.Last().Use = effect.Knock
}

// dial pings the target on a stream, and reports whether this node could afford that.
func (pr *prober) dial(now member.Time) bool {
	p, control := &pr.probe, pr.cfg.Congestion
	if p.dialed != 0 {
		return true
	}
	holdsBack := control.State(now) >= congestion.Recovery && !p.target.suspicion.open()
	if p.late || holdsBack || !control.Spend(now, congestion.Dial) {
		return false
	}
	pr.pingOnStream(now)
	return true
}

// Scout pings a member on a new connection, to find out whether a queue or a firewall keeps its datagrams from being answered.
func (m *Machine) Scout(now member.Time, id member.NodeID) {
	if e, known := m.table.find(id); known && !e.state.Gone() {
		m.prober.scout(now, e)
	}
}

// scout lets a datagram race a new connection. On an open one, the answer would be quick even behind a queue.
func (pr *prober) scout(now member.Time, e *entry) {
	if p := &pr.probe; p.target == e && p.dialed == 0 && !p.acked {
		p.dialed = now
		pr.scouted = *p
	} else {
		pr.scouted = probe{target: e, seq: pr.send.nextSeq(), dialed: now}
	}
	pr.ping(now, e, pr.send.nextSeq(), effect.Datagram)
	pr.ping(now, e, pr.scouted.seq, effect.Stream)
	pr.cfg.Out.Last().Fresh = true
}

func (pr *prober) pingOnStream(now member.Time) {
	p := &pr.probe
	p.dialed = now
	pr.ping(now, p.target, p.seq, effect.Stream)
}

// start begins the next probe.
func (pr *prober) start(now member.Time) {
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

// ping pings a member. A suspect is told first what it is accused of, so
// that it can refute at once (Lifeguard's buddy system, section IV-C).
func (pr *prober) ping(now member.Time, e *entry, seq wire.Seq, lane effect.Lane) {
	pr.send.open(e, lane)
	switch {
	case lane == effect.Datagram:
		pr.answers.await(now, e, seq)
	case slices.Contains(e.suspicion.accusers, pr.table.self.ID()) && !e.isLate(now):
		// An earlier probe got no answer on the stream, so its connection may hang, and further pings would keep that
		// open for ever.
		pr.cfg.Out.Last().Fresh = true
	}
	if e.state == member.Suspect {
		pr.send.accuse(wire.Accuse{Subject: e.ID(), Claim: e.claim(), Accuser: e.accuser()})
	}
	pr.send.ping(seq)
}

// askHelpers asks a few members to probe the target (SWIM section 3.1), and tells them how
// long an answer is of use.
func (pr *prober) askHelpers(now member.Time) {
	p := &pr.probe
	for _, e := range pr.helpers(p.target) {
		pr.send.open(e, effect.Datagram)
		pr.send.pingReq(p.seq, p.target, p.next.Sub(now))
		p.asked++
	}
}

// failed ends a probe without an answer, and lets the judge suspect the target. Each helper
// that sent no nack makes the local health worse, since the fault may be this node's own
// (Lifeguard section IV-A).
func (pr *prober) failed(now member.Time) {
	p := pr.probe
	pr.probe.stage = answered
	p.target.unreached = true
	missing := 1
	if p.asked > 0 {
		missing = p.asked - p.nacks
	}
	pr.health.adjust(missing)
	if p.target.state.Gone() {
		return
	}
	pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeFailed, ID: p.target.ID(), Name: p.target.Name(), Claim: p.target.claim(), Count: p.nacks, Total: p.asked})
	if !p.late && !p.early {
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

// overdue reports whether a timer fires so late that this node is slow, and not the network.
// Then an answer may be waiting to be read, and a missing one proves nothing.
func (c *Config) overdue(now, due member.Time) bool {
	return now.Sub(due) >= c.Timing.ProbeTimeout
}

// delay puts off the first probe of a node that has just joined: when all nodes of a cluster
// start at once, they are busy for a moment.
func (pr *prober) delay(now member.Time) {
	p := pr.cfg.Timing.ProbePeriod
	pr.next = max(pr.next, pr.schedule.onBeat(now.Add(p+draw.Within(pr.cfg.Rand, p))))
}

// heard ends the probe of a member from which something has just come.
func (pr *prober) heard(id member.NodeID) {
	if pr.probe.waiting() && pr.probe.target.ID() == id {
		pr.succeeded()
	}
	if pr.knocked.waiting() && pr.knocked.target.ID() == id {
		pr.knocked = probe{}
	}
}

// succeeded ends a probe whose target is alive.
func (pr *prober) succeeded() {
	pr.probe.stage = answered
	pr.health.adjust(-1)
}

// onAck handles the answer to a ping of the probe under way, from its target or a helper. It
// reports false for an answer to any other ping.
func (pr *prober) onAck(now member.Time, from effect.Peer, a *wire.Ack) bool {
	p := &pr.probe
	if s := &pr.scouted; s.target != nil && a.Seq == s.seq && from.ID == s.target.ID() && from.Lane == effect.Stream {
		scout := *s
		*s = probe{}
		if pr.cfg.Congestion.OnScoutAnswer(now, scout.dialed) {
			if pr.cfg.Scouted != nil {
				pr.cfg.Scouted(now, from.ID, scout.dialed)
			}
			pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeLate, ID: from.ID, Path: effect.PathStream, Elapsed: now.Sub(scout.dialed)})
		}
		if scout.seq != p.seq {
			return true
		}
	}
	switch {
	case p.stage == idle || (a.Seq != p.seq && a.Seq != p.again):
		return false
	case a.Relayed:
		if p.waiting() {
			p.target.unreached = true
			pr.succeeded()
			pr.reportLate(now, effect.PathHelper, from.ID)
		}
	case from.ID == p.target.ID():
		if p.waiting() {
			pr.succeeded()
		}
		if !p.acked {
			p.acked = true
			if p.again == p.seq && !p.late { // no second ping was needed
				pr.forming.probed(now, true)
			}
			pr.onAnswer(now, from, a)
		}
	}
	return true
}

// onAnswer measures the round trip by the first ack of a target. An ack of the first ping counts
// however late it is. Otherwise the estimate would never rise for a path that has become slower.
func (pr *prober) onAnswer(now member.Time, from effect.Peer, a *wire.Ack) {
	p := &pr.probe
	switch {
	case from.Lane == effect.Stream:
		p.target.unreached = true
		pr.cfg.Congestion.OnStreamAnswer(now, p.dialed)
		pr.reportLate(now, effect.PathStream, member.NodeID{})
	case a.Seq == p.seq:
		pr.cfg.Congestion.Measure(now, from.ID, p.sent)
		pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeAcked, ID: from.ID, Elapsed: now.Sub(p.sent)})
	default:
		pr.cfg.Congestion.Measure(now, from.ID, p.resent)
		pr.reportLate(now, effect.PathRepeated, member.NodeID{})
	}
}

// reportLate reports the path over which a target was reached that had not answered the first
// ping.
func (pr *prober) reportLate(now member.Time, path effect.Path, helper member.NodeID) {
	p := &pr.probe
	pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeLate, ID: p.target.ID(), By: helper, Path: path, Elapsed: now.Sub(p.sent)})
}

// onNack counts a helper that is healthy and got no answer from the target. It reports false
// for a nack that does not belong to the probe under way.
func (pr *prober) onNack(n *wire.Nack) bool {
	p := &pr.probe
	if p.stage != indirect || n.Seq != p.seq || p.nacks >= p.asked {
		return false
	}
	p.nacks++
	return true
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

// onRefused ends the probe of a member whose host has refused a stream: no process listens
// there. Since the host has answered, neither this node nor the network is to blame.
func (pr *prober) onRefused(now member.Time, addr netip.AddrPort) {
	for _, p := range []*probe{&pr.probe, &pr.knocked} {
		if p.waiting() && (p.stage != direct || p.dialed != 0) && p.target.Addr() == addr {
			pr.refused(now, p)
		}
	}
}

func (pr *prober) refused(now member.Time, p *probe) {
	e := p.target
	p.stage = answered
	pr.health.adjust(-1) // a last survivor gets no other answers, and would stay slow
	e.unreached = true
	if e.state.Gone() {
		return
	}
	if p != &pr.knocked { // that one was reported when it failed
		pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeFailed, ID: e.ID(), Name: e.Name(), Claim: e.claim(), Path: effect.PathRefused})
	}
	if p.epoch == e.claim().Epoch { // otherwise the host may have refused before the new process listened
		pr.judge.refused(now, e)
	}
}

// helpers returns random live members that are to probe the target, from as many
// zones as possible: those of one zone may all be behind the same fault. The result
// is valid until the next call.
func (pr *prober) helpers(target *entry) []*entry {
	fit := func(e *entry) bool { return e != target && e.state == member.Alive }
	chosen := pr.chosen[:0]
	pr.table.eachRandom(pr.cfg.Timing.Helpers, fit, func(e *entry) { chosen = append(chosen, e) })
	pr.chosen = chosen
	for i, e := range chosen {
		if !pr.inZoneOf(e, chosen[:i]) {
			continue
		}
		pr.table.eachRandom(1, func(e *entry) bool {
			return fit(e) && pr.zone(e) != "" && !pr.inZoneOf(e, chosen)
		}, func(e *entry) { chosen[i] = e })
	}
	return chosen
}

// inZoneOf reports whether a member is known to share its zone with one of others.
func (pr *prober) inZoneOf(e *entry, others []*entry) bool {
	zone := pr.zone(e)
	for _, other := range others {
		if zone != "" && pr.zone(other) == zone {
			return true
		}
	}
	return false
}

// zone returns the zone of a member; "" if that is not known.
func (pr *prober) zone(e *entry) string {
	if pr.cfg.Zone == nil {
		return ""
	}
	return pr.cfg.Zone(e.ID())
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
	pr.probe, pr.knocked = probe{}, probe{}
	pr.next = now.Add(draw.Within(pr.cfg.Rand, pr.cfg.Timing.ProbeTimeout))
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
