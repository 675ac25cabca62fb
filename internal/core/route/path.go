package route

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// path is what is known of the two lanes to one peer. Payloads go around a lane at the first good
// sign that it is broken, which costs little if that is wrong. A fault is reported only after
// seconds of failed tests. One answer on a lane ends both.
type path struct {
	r     *Router
	peer  member.NodeID
	epoch member.Epoch // of the peer
	used  member.Time  // when a payload or a doubt last concerned it
	next  member.Time  // of the next test
	// unsure is when the peer or this node last seemed to be cut off altogether. A stream that was opened
	// then says nothing about the lane.
	unsure member.Time

	datagram   datagramLane
	stream     streamLane
	firewalled bool // see Router.Refuses
	dials      dials
	joined     effect.Timer // see Router.OnJoined

	out *tunnel     // nil unless frames go in datagrams
	in  *reassembly // nil unless frames come in datagrams
}

// health is how far the tests of a lane have gone.
type health uint8

const (
	working   health = iota
	doubted          // it is being tested, and is still used
	avoided          // the other lane is used
	confirmed        // as avoided, and reported
)

type datagramLane struct {
	health   health
	since    member.Time // of the first doubt, unless it is working
	stranded bool        // Config.Rerouted is due
	deaf     bool        // see Router.doubtDeafness
	tests    int         // pings without an answer
	due      member.Time // of the next ping, unless it is working
	answered member.Time
}

type streamLane struct {
	health    health
	since     member.Time // of the first failure, unless it is working
	waiting   member.Time // since when a ping has no answer; 0: none is under way
	awaited   wire.Seq    // of that ping
	pinged    member.Time // see Router.Ping
	tested    member.Time // of the last ping, or the beginning of the present use
	due       member.Time // of the next ping, unless it is working or waiting
	used      member.Time // when data last went over it
	heard     member.Time // when any frame came last
	answered  member.Time
	recovered member.Time  // when it first answered after it was avoided
	fullSize  bool         // its connection may have full segments
	slow      effect.Timer // runs while frames take seconds, so that urgent datagrams take a second connection

	// While streams fail, large datagrams tell whether their size is the cause.
	largeTests    int
	largeSeqs     [largeTestsMax]wire.Seq
	largeAnswered bool
}

const (
	// After askStream datagrams without an answer, the stream is tested as well. After datagramTestsMax
	// the fault is reported: if 20 % of the packets are lost, that happens to one doubt in a million.
	askStream        = 2
	datagramTestsMax = 14
	// recheckPeriods is the pause between pings after that, in periods.
	recheckPeriods = 2

	// useTest is the pause between pings on a stream that carries data. The receiver of a long
	// transfer sends them, too, which tells the sender that the stream makes progress.
	useTest = 2 * time.Second
	// slowFor outlasts the pause between two reports of progress, also if a frame ends in it.
	slowFor = 3 * time.Second
	// useRun is after how long without data a stream no longer counts as in use.
	useRun = 10 * time.Second
	// dialMax is a little more than the time after which a driver gives up opening a stream.
	dialMax = 6 * time.Second
	// streamPatience is how long a ping on a stream may take while nothing at all comes over it.
	streamPatience = 8 * time.Second
	// streamConfirm is for how long tests of streams must fail before that is reported.
	streamConfirm = 4 * time.Second
	// streamRecheck is the pause between tests after that. Both ends close an idle stream sooner, so
	// each test gets a new connection, and not one that hangs.
	streamRecheck = 8 * time.Second

	// largePadding makes a packet of about 1,480 bytes, nearly the size of a full segment of TCP.
	largePadding  = 1360
	largeTestsMax = 8

	// trustOwn is for how long an answer to an own test outweighs the detour of a peer.
	trustOwn = 2 * streamRecheck
)

func (p *path) works() bool {
	return p.datagram.health == working && p.stream.health == working && p.stream.waiting == 0 && p.dials.failures == 0 && !p.out.busy()
}

// detours reports whether datagrams go over a stream.
func (p *path) detours() bool { return p.datagram.health >= avoided && p.stream.health < avoided }

// tunnels reports whether frames go in datagrams. They do so until the tunnel is empty, to stay in order.
func (p *path) tunnels() bool {
	return p.out.busy() || (p.stream.health >= avoided && p.datagram.health < avoided)
}

// open begins a send to the peer.
func (p *path) open(lane effect.Lane) {
	addr, _, _ := p.r.cfg.Members.Reach(p.peer)
	p.r.cfg.Out.Open(p.peer, addr, lane)
}

// wake makes sure that tick is called at some time, which must be after the present step.
func (p *path) wake(at member.Time) {
	p.next = min(p.next, at)
	p.r.due = min(p.r.due, at)
}

func (p *path) doubtDatagrams(now member.Time) {
	if d := &p.datagram; d.health == working {
		*d = datagramLane{health: doubted, since: now, due: now, answered: d.answered}
		p.wake(now + 1)
	}
}

func (p *path) onDetour(now member.Time) {
	d := &p.datagram
	if d.health < avoided && (d.answered == 0 || now.Sub(d.answered) >= p.r.cfg.Period) {
		p.avoidDatagrams(now)
	}
}

func (p *path) onTunnelUse(now member.Time) {
	s := &p.stream
	proven := s.answered != 0 && now.Sub(s.answered) < trustOwn
	inUse := s.heard != 0 && now.Sub(s.heard) < useTest
	if s.health < avoided && !proven && !inUse {
		p.onStreamFailed(now)
	}
}

// onStreamUse tests a stream that has carried data for a while. A short exchange needs no test:
// its stream is new, and the driver tells if it cannot be opened.
func (p *path) onStreamUse(now member.Time) {
	s := &p.stream
	if s.used == 0 || now.Sub(s.used) >= useRun {
		s.tested = now
	}
	s.used = now
	s.fullSize = s.fullSize || !p.lacksUDP()
	if s.waiting != 0 {
		p.r.cfg.Congestion.OnStreamWait(now, p.peer, now.Sub(s.waiting))
	}
	if s.health == working && now.Sub(s.tested) >= useTest {
		p.testStream(now)
	}
}

func (p *path) testStream(now member.Time) {
	s := &p.stream
	seq := p.r.cfg.Members.Ping(p.peer, effect.Stream)
	s.tested = now
	if s.waiting == 0 {
		s.waiting, s.awaited = now, seq
	}
	p.wake(s.waiting.Add(streamPatience))
}

func (p *path) onStreamFailed(now member.Time) {
	s := &p.stream
	s.waiting = 0
	p.r.cfg.Congestion.OnStreamFailed(now)
	unsure := !p.judgeable(now) || p.unsure != 0 && now.Sub(p.unsure) < dialMax
	// A peer that few members reach is suspected again and again, so one that answers here gets only a second chance.
	again := s.health == doubted && p.datagram.answered != 0 && now.Sub(p.datagram.answered) < dialMax
	switch {
	case s.health < avoided && p.r.busy(now, p.peer):
		s.health = working
	case s.health < avoided && unsure && !again:
		s.health, s.due = doubted, now.Add(p.r.cfg.Period)
	case s.health < avoided:
		s.health, s.since, s.due = avoided, now, now
		s.largeTests, s.largeAnswered = 0, false
		p.doubtDatagrams(now)
	case s.health == avoided && now.Sub(s.since) < streamConfirm:
		s.due = s.since.Add(streamConfirm)
	case p.judgeable(now):
		s.health, s.due = confirmed, now.Add(streamRecheck)
	default:
		s.due = now.Add(streamRecheck)
	}
	p.wake(now + 1)
}

func (p *path) onAck(now member.Time, lane effect.Lane, seq wire.Seq) {
	d, s := &p.datagram, &p.stream
	if lane == effect.Stream {
		earlier := s.waiting != 0 && int32(seq-s.awaited) < 0
		if earlier && s.health == working { // it was given up in a long queue, and must not pass for a prompt answer
			s.answered = now
			return
		}
		if s.health >= avoided {
			s.recovered = now
		}
		prompt := p.r.cfg.Congestion.OnStreamAnswer(now, s.tested) // otherwise the datagrams may be in the same queue
		if s.waiting != 0 && s.health == working {
			p.r.cfg.Congestion.OnStreamDelay(now, p.peer, now.Sub(s.waiting))
			if p.detours() && !prompt { // it is the only round trip of a node that only receives
				p.r.cfg.Congestion.MeasureRepeated(now, p.peer, s.waiting)
			}
		}
		s.health, s.waiting, s.answered = working, 0, now
		if d.health == doubted && d.tests >= askStream && prompt {
			p.onOvertaken(now)
		}
		return
	}
	d.health, d.answered = working, now
	for _, large := range s.largeSeqs[:s.largeTests] {
		s.largeAnswered = s.largeAnswered || large == seq
	}
}

// judgeable reports whether silence is the fault of the path. It is not if the peer may have
// failed or is busy, or this node hears nobody.
func (p *path) judgeable(now member.Time) bool {
	_, state, _ := p.r.cfg.Members.Reach(p.peer)
	return state == member.Alive && !p.r.cfg.Members.Isolated(now) && !p.r.busy(now, p.peer)
}

// restart begins the count of failed tests again.
func (p *path) restart(now member.Time) {
	d, s := &p.datagram, &p.stream
	d.tests, d.health = min(d.tests, askStream), min(d.health, avoided)
	if s.health >= avoided {
		s.health, s.since = avoided, now
	}
	p.unsure, p.dials = now, dials{}
	if s.waiting != 0 {
		s.waiting = now
	}
}

func (p *path) tick(now member.Time) {
	if now < p.next {
		p.wake(p.next)
		return
	}
	p.next = member.Never
	if p.r.cfg.Members.Isolated(now) {
		p.restart(now)
		p.wake(now.Add(p.r.cfg.Period))
		return
	}
	p.tickDatagrams(now)
	p.tickStream(now)
	p.tickDials(now)
	p.tickLarge(now)
	p.tickTunnel(now)
}

func (p *path) tickDatagrams(now member.Time) {
	d, period := &p.datagram, p.r.cfg.Period
	if d.health == working {
		return
	}
	if d.stranded {
		d.stranded = false
		p.r.cfg.Rerouted(now, p.peer)
	}
	if now < d.due {
		p.wake(d.due)
		return
	}
	if d.health == doubted && p.needsNoTest(now) {
		d.health = working
		return
	}
	if !p.r.cfg.Congestion.Spend(now, congestion.Retry) {
		d.due = now.Add(period)
		p.wake(d.due)
		return
	}
	p.r.cfg.Members.Ping(p.peer, effect.Datagram)
	if d.deaf && d.health == avoided { // its connection would become idle before the first probe needs it
		p.r.Ping(now, p.peer)
	}
	d.tests++
	p.tryStream(now)
	if d.tests > askStream && !p.judgeable(now) {
		d.tests, d.health = askStream, min(d.health, avoided)
	}
	switch {
	case d.tests > datagramTestsMax:
		d.health, d.due = confirmed, now.Add(recheckPeriods*period)
	case d.tests < askStream:
		d.due = now.Add(period / 4)
	case d.health == avoided: // the peer answers on a stream, so it is not too busy
		d.due = now.Add(period / 2)
	default:
		d.due = now.Add(period)
	}
	p.wake(d.due)
}

func (p *path) tickStream(now member.Time) {
	s := &p.stream
	switch timeout := max(s.waiting, s.heard).Add(streamPatience); {
	case s.waiting != 0 && now >= timeout:
		p.onStreamFailed(now)
	case s.waiting != 0:
		p.wake(timeout)
	case s.health == working:
	case now < s.due:
		p.wake(s.due)
	case p.r.cfg.Congestion.Spend(now, congestion.Handshake):
		p.testStream(now)
	default:
		s.due = now.Add(p.r.cfg.Period)
		p.wake(s.due)
	}
}

// tickLarge sends large pings while streams fail and small datagrams arrive.
func (p *path) tickLarge(now member.Time) {
	s := &p.stream
	if s.health < avoided || s.largeAnswered || s.largeTests == largeTestsMax {
		return
	}
	at := s.since.Add(time.Duration(s.largeTests+1) * streamConfirm / (largeTestsMax + 2))
	if now >= at && p.datagram.health == working && p.r.cfg.Congestion.SpendCopy(now, largePadding) {
		s.largeSeqs[s.largeTests] = p.r.cfg.Members.Ping(p.peer, effect.Datagram)
		s.largeTests++
		p.r.cfg.Out.Add(&wire.Padding{Filler: make([]byte, largePadding)})
		p.r.cfg.Out.Last().Use = effect.LargeTest
	}
	if now >= at {
		at = now.Add(streamConfirm / (largeTestsMax + 2))
	}
	if p.datagram.health < avoided {
		p.wake(at)
	}
}

// dials follows a peer to which this node could not connect. If a firewall blocks one direction, pings
// are answered whenever the peer has a stream open, so only further knocks show that the fault lasts.
type dials struct {
	failures int         // in a row
	since    member.Time // of the first one
	due      member.Time // of the next knock, or of the end of the wait for its failure
	knocked  bool        // the last knock has not failed so far
}

const (
	// knockAgain is the pause between those knocks. The driver reports a failure within it.
	knockAgain = 4 * time.Second
	// dialFailuresMax is after how many failures the fault is reported.
	dialFailuresMax = 3
)

// Refuses reports whether dials to a member have failed again and again while its datagrams arrived.
func (r *Router) Refuses(id member.NodeID) bool {
	p := r.byID[id]
	return p != nil && p.firewalled
}

func (p *path) onDialFailed(now member.Time) {
	d := &p.dials
	switch {
	case !p.judgeable(now) || p.datagram.health != working:
		*d = dials{}
	case d.failures == 0:
		*d = dials{failures: 1, since: now, due: now.Add(knockAgain)}
		p.wake(d.due)
	case d.knocked:
		d.failures, d.knocked = min(d.failures+1, dialFailuresMax), false
		p.firewalled = p.firewalled || d.failures == dialFailuresMax
	}
}

func (p *path) tickDials(now member.Time) {
	d := &p.dials
	switch {
	case d.failures == 0:
	case now < d.due:
		p.wake(d.due)
	case d.knocked:
		*d = dials{}
	default:
		d.knocked, d.due = true, now.Add(knockAgain)
		p.knock()
		p.wake(d.due)
	}
}

func (p *path) knock() {
	p.open(effect.Stream)
	p.r.cfg.Out.Last().Use = effect.Knock
}
