package congestion

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// rules are claims, each with a short story that shows it on a new rig.
type rules map[string]func(r *rig) (holds bool)

func (rs rules) check(t *testing.T) {
	t.Helper()
	for claim, holds := range rs {
		if r := newRig(); !holds(r) {
			t.Errorf("not so: %s; state %d, window %d, %+v", claim, r.State(r.now), r.share(), r.Status(r.now))
		}
	}
}

func (r *rig) pass(d time.Duration) { r.now = r.now.Add(d) }

// share returns the window in 512ths.
func (r *rig) share() int { return r.Window(r.now, 512) }

func (r *rig) timeout(n byte) time.Duration {
	timeout, _ := r.Timeout(r.now, peer(n))
	return timeout
}

// gain returns by how much an event changes the budget.
func (r *rig) gain(event func()) int {
	before := r.Status(r.now).Budget
	event()
	return r.Status(r.now).Budget - before
}

// answered takes an answer without letting time pass.
func (r *rig) answered(n byte, took time.Duration) { r.Measure(r.now, peer(n), r.now.Add(-took)) }

func (r *rig) delay()    { r.probe(3*time.Second, 300*ms) }
func (r *rig) overload() { r.flow(3*time.Second, lossy(300*ms, 80)) }

func (r *rig) shortQueue() { r.flow(time.Second, phases(25*ms)) }

func (r *rig) backUp() {
	r.OnStreamDelay(r.now, peer(1), 5*time.Second)
	r.OnStreamDelay(r.now, peer(2), 5*time.Second)
}

// beginDrain overloads the node, and lets time pass until it drains.
func (r *rig) beginDrain() {
	r.overload()
	for n := byte(0); n < 200 && !r.Draining(r.now); n++ {
		r.pass(100 * ms)
		r.answered(n%4+1, 300*ms)
		r.OnHeldBack(r.now)
		r.ProbeRTT(r.now)
	}
}

// stretch sends groups of pieces 20 ms apart. It returns a function that acknowledges one of the next group after a round trip.
func (r *rig) stretch(lane wire.Lane, pieces int) (ack func(trips ...time.Duration)) {
	sent := r.now
	for group := range 12 {
		for range pieces {
			r.OnSent(sent.Add(time.Duration(group)*20*ms), peer(1), lane, 256)
		}
	}
	return func(trips ...time.Duration) {
		for _, trip := range trips {
			sent = sent.Add(20 * ms)
			r.now = sent.Add(trip)
			r.OnAcked(r.now, peer(1), Delivery{Lane: lane, Pieces: 1, Sent: sent, Exact: true})
		}
	}
}

func TestChunksThatWaitForAHandshakeAreNoDeficit(t *testing.T) {
	for trip, want := range map[time.Duration]bool{300 * ms: false, 900 * ms: true} {
		r := newRig()
		r.delay()
		r.probe(3*time.Second, 300*ms)
		var sent [8]member.Time
		for i := range sent {
			sent[i] = r.now.Add(time.Duration(i) * 100 * ms)
			for to := range byte(30) {
				r.OnSent(sent[i], peer(to+1), wire.LaneBulk, 256)
			}
		}
		for _, at := range sent { // only the open connections deliver
			r.now = at.Add(trip)
			for from := range byte(4) {
				r.OnAcked(r.now, peer(from+1), Delivery{Lane: wire.LaneBulk, Pieces: 1, Sent: at, Exact: true})
			}
		}
		if got := r.Notifies(r.now); got != want {
			t.Errorf("the quickest streams take %v, and datagrams 300ms: a deficit is %v, want %v", trip, got, want)
		}
	}
}

func TestRulesOfTheBudget(t *testing.T) {
	rules{
		"savings return after a pause": func(r *rig) bool {
			r.OnPause(r.now)
			r.pass(2 * time.Second)
			return r.Status(r.now).Budget == policy.Reserve
		},
		"meanwhile they pay for a handshake, once a peer answers": func(r *rig) bool {
			r.OnPause(r.now)
			r.answer(1, ms)
			return r.Spend(r.now, Handshake)
		},
		"a congested node earns one packet for a prompt answer": func(r *rig) bool {
			r.overload()
			r.drain(Repair)
			return r.gain(func() { r.answered(1, ms) }) == 1
		},
		"so does one behind a short queue, where questions cost more": func(r *rig) bool {
			r.shortQueue()
			return r.gain(func() { r.answered(1, 25*ms) }) == 1 && r.gain(func() { r.Spend(r.now, Question) }) == -64
		},
		"without a deficit, late answers pay for resends": func(r *rig) bool {
			r.delay()
			r.drain(Retry)
			r.answered(1, 300*ms)
			return r.drain(Retry) == share
		},
		"a pull that brings a message pays for the next": func(r *rig) bool {
			open := r.gain(func() { r.Repaired(r.now) })
			r.delay()
			r.drain(Repair)
			r.Repaired(r.now)
			return open == share && r.drain(Repair) == 1
		},
		"the ack of a chunk earns unless it has waited": func(r *rig) bool {
			gain := func(took time.Duration) int {
				return r.gain(func() { r.OnAcked(r.now, peer(1), Delivery{Lane: wire.LaneBulk, Pieces: 1, Sent: r.now.Add(-took)}) })
			}
			return gain(ms) == share && gain(500*ms) == 0
		},
		"copies of chunks are free until answers are late": func(r *rig) bool {
			free := r.SpendCopy(r.now, 1<<20)
			r.delay()
			return free && !r.SpendCopy(r.now, wire.ChunkSize) && r.SpendCopy(r.now, 2000)
		},
		"there are none right after a backlog": func(r *rig) bool {
			r.backUp()
			r.probe(14*time.Second, 300*ms)
			return r.State(r.now) == Delayed && !r.SpendCopy(r.now, 2000)
		},
	}.check(t)
}

func TestRulesOfTheWindow(t *testing.T) {
	rules{
		"it halves when resends use up the budget, and grows again": func(r *rig) bool {
			r.drain(Retry)
			r.Resend(r.now, peer(1), 10*ms)
			halved := r.share() == 256
			r.probe(time.Second, ms)
			return halved && r.share() == 512
		},
		"copies behind a short queue count, too": func(r *rig) bool {
			r.shortQueue()
			return !r.SpendCopy(r.now, 1<<20) && r.share() == 256
		},
		"a deficit behind a lasting queue leaves the smallest, until nobody answers for long": func(r *rig) bool {
			r.delay()
			r.OnNotice(r.now)
			r.answered(1, 300*ms)
			smallest := r.share() == 1
			r.pass(10 * time.Second)
			return smallest && r.share() == 512
		},
		"a delay keeps pulls small, and spaces comparisons": func(r *rig) bool {
			open := r.Rest(r.now)
			r.delay()
			return open == 0 && r.RepairWindow(r.now, 512) == 1 && r.Rest(r.now) == 4*time.Second
		},
		"a lack of CPU time is a deficit, and lengthens timeouts": func(r *rig) bool {
			r.pass(4 * time.Second)
			r.OnWait(r.now, 300*ms)
			return r.share() == 1 && r.timeout(1) == 1200*ms
		},
		"a backlog on detours is a deficit, which peers hear of": func(r *rig) bool {
			r.OnDetourBacklog(r.now, time.Second)
			return r.share() == 1 && r.Notifies(r.now)
		},
		"a node without UDP believes them": func(r *rig) bool {
			r.OnDetour(r.now, peer(1))
			r.OnNotice(r.now)
			return r.State(r.now) == Congested
		},
	}.check(t)
}

func TestRulesOfTheEvidence(t *testing.T) {
	rules{
		"two leaps in a row show a deep queue": func(r *rig) bool {
			r.delay()
			r.stretch(wire.LaneSmall, 4)(700*ms, 1600*ms)
			return r.Notifies(r.now)
		},
		"a trickle is not the cause of a growing queue": func(r *rig) bool {
			r.delay()
			for trip := 300 * ms; trip < 3*time.Second && !r.Notifies(r.now); trip += 400 * ms {
				sent := r.now
				r.OnSent(sent, peer(1), wire.LaneSmall, 256)
				r.pass(trip)
				r.OnAcked(r.now, peer(1), Delivery{Lane: wire.LaneSmall, Pieces: 1, Sent: sent, Exact: true})
			}
			return r.datagrams.ShowsGrowth() && !r.Notifies(r.now)
		},
		"two steps of a route do not": func(r *rig) bool {
			r.delay()
			r.stretch(wire.LaneSmall, 4)(700*ms, 800*ms, 1600*ms)
			return !r.Notifies(r.now)
		},
		"two samples are enough if hardly any ack comes": func(r *rig) bool {
			r.delay()
			r.stretch(wire.LaneSmall, 40)(300*ms, 400*ms)
			return r.Notifies(r.now)
		},
		"a single detour does not count": func(r *rig) bool {
			r.delay()
			r.OnDatagram(r.now)
			r.OnDetour(r.now.Add(240*ms), peer(1))
			r.stretch(wire.LaneSmall, 40)(300*ms, 400*ms)
			return !r.Notifies(r.now)
		},
		"acks between two samples do not part their leaps": func(r *rig) bool {
			r.delay()
			r.stretch(wire.LaneSmall, 4)(700*ms, 700*ms, 1600*ms)
			return r.Notifies(r.now)
		},
		"datagrams that overtake chunks do not hide their backlog": func(r *rig) bool {
			r.delay()
			chunks, datagrams := r.stretch(wire.LaneBulk, 4), r.stretch(wire.LaneSmall, 1)
			chunks(700 * ms)
			datagrams(700*ms, 780*ms)
			chunks(1600 * ms)
			return r.Notifies(r.now)
		},
		"an old backlog of chunks does not keep the detector at rest": func(r *rig) bool {
			r.delay()
			r.stretch(wire.LaneBulk, 4)(time.Second, 2*time.Second, 4*time.Second, 6*time.Second, 7*time.Second)
			return r.State(r.now) == Congested
		},
		"the waits for resends make no surge": func(r *rig) bool {
			r.delay()
			r.MeasureRepeated(r.now, peer(1), r.now.Add(-2*time.Second))
			return r.State(r.now) == Delayed
		},
		"an overload is reported from the beginning of its delay": func(r *rig) bool {
			began := r.now
			r.overload()
			since := r.Status(r.now).Since
			return began < since && since < r.now
		},
		"a pause is reported, and lasts while datagrams come": func(r *rig) bool {
			began := r.now
			r.OnPause(began)
			r.OnDatagram(began.Add(900 * ms))
			return r.Status(began.Add(1500*ms)).Since == began
		},
		"a backlog is reported, and spaces comparisons": func(r *rig) bool {
			r.backUp()
			return r.Status(r.now).Since == r.now && r.Rest(r.now) == 20*time.Second
		},
		"silent streams are a backlog if datagrams are late": func(r *rig) bool {
			r.delay()
			r.OnStreamWait(r.now, peer(1), 5*time.Second)
			r.OnStreamWait(r.now, peer(2), 5*time.Second)
			return r.Status(r.now).Delay == 5*time.Second
		},
		"a stream that is as late as its peer is not": func(r *rig) bool {
			r.answer(1, 2*time.Second)
			r.backUp()
			return r.State(r.now) == Open
		},
	}.check(t)
}

func TestRulesOfTheDrain(t *testing.T) {
	acquits := func(r *rig) bool {
		r.pass(1100 * ms)
		r.answered(1, 300*ms)
		return !r.verdict.Holds(r.now)
	}
	rules{
		"a delay that stays ends the verdict": func(r *rig) bool {
			r.beginDrain()
			return acquits(r)
		},
		"not if it has fallen a little": func(r *rig) bool {
			r.beginDrain()
			r.answered(1, 200*ms)
			return !acquits(r) && !r.Draining(r.now)
		},
		"nor seconds after it has fallen much": func(r *rig) bool {
			r.beginDrain()
			r.answered(1, 110*ms)
			r.pass(time.Second)
			return !acquits(r)
		},
		"nor while streams still deliver": func(r *rig) bool {
			r.beginDrain()
			r.OnAcked(r.now.Add(time.Second), peer(1), Delivery{Lane: wire.LaneBulk, Pieces: 1})
			return !acquits(r)
		},
		"its first ping leaves the queue time to empty": func(r *rig) bool {
			r.beginDrain()
			_, early := r.ProbeRTT(r.now.Add(200 * ms))
			_, due := r.ProbeRTT(r.now.Add(250 * ms))
			return !early && due
		},
		"it pings and ends by its deadlines alone": func(r *rig) bool {
			r.beginDrain()
			_, again := r.ProbeRTT(r.now)
			steps := 0
			for ; steps < 50 && r.Deadline() != member.Never; steps++ {
				r.now = r.Deadline()
				r.ProbeRTT(r.now)
			}
			return !again && steps > 10 && steps < 50 && !r.Draining(r.now)
		},
		"a node that leaves does not drain": func(r *rig) bool {
			r.beginDrain()
			r.OnLeave(r.now)
			ended := !r.Draining(r.now)
			r.pass(policy.DrainEvery)
			r.ProbeRTT(r.now)
			return ended && !r.Draining(r.now)
		},
	}.check(t)
}

func TestRulesOfScouts(t *testing.T) {
	wait := func(r *rig) time.Duration {
		r.OnTimeout(r.now, peer(1), r.now)
		return r.Deadline().Sub(r.now)
	}
	rules{
		"an open node needs none": func(r *rig) bool { return !r.SpendScout(r.now) },
		"an answer calls it off": func(r *rig) bool {
			r.delay()
			wait(r)
			r.answer(1, ms)
			return r.Deadline() == member.Never
		},
		"a peer that is silent while the others are prompt soon gets one": func(r *rig) bool {
			r.delay()
			wait(r)
			r.answer(2, ms)
			id, due := r.NextScout(r.now.Add(scoutAfter))
			return due && id == peer(1)
		},
		"it waits longer after a deficit": func(r *rig) bool {
			r.overload()
			return wait(r) > 800*ms
		},
		"a queue that loses most answers gets few": func(r *rig) bool {
			r.delay()
			for range 5 {
				wait(r)
				r.pass(5 * time.Second)
				r.NextScout(r.now)
				r.answered(1, 600*ms)
			}
			return r.Status(r.now).Spent == 2*uint64(prices[Dial].Cost)
		},
		"a slow one counts if no datagram has come meanwhile": func(r *rig) bool {
			r.delay()
			return r.OnScoutAnswer(r.now.Add(2*time.Second), r.now)
		},
		"their pauses begin anew with each overload": func(r *rig) bool {
			for range 2 {
				r.probe(40*time.Second, ms)
				r.delay()
				r.SpendScout(r.now)
			}
			r.pass(r.periods(policy.ScoutPeriods))
			return wait(r) < time.Second
		},
	}.check(t)
}

func TestRulesOfRoundTrips(t *testing.T) {
	rules{
		"a new peer has no timeout, and then the jitter of the others": func(r *rig) bool {
			_, known := r.Timeout(r.now, peer(9))
			r.answer(9, 100*ms)
			return !known && r.timeout(9) == 125*ms
		},
		"behind a queue its first answer is not its shortest": func(r *rig) bool {
			r.delay()
			r.answer(9, 300*ms)
			return r.Shortest(peer(9)) == ms
		},
		"the longer route of one peer is learned": func(r *rig) bool {
			for range 80 {
				r.answer(1, 300*ms)
			}
			return r.Shortest(peer(1)) == 300*ms
		},
		"one late answer is soon forgotten": func(r *rig) bool {
			r.answer(1, 300*ms)
			for range 10 {
				r.answer(1, ms)
			}
			r.answer(2, 20*ms)
			return r.timeout(1) == 39*ms
		},
		"a small window lengthens timeouts": func(r *rig) bool {
			r.overload()
			return r.timeout(1) > 800*ms
		},
		"a foreign queue counts little once it is adopted, and is forgotten when it ends": func(r *rig) bool {
			r.swing(25*time.Second, 200*ms)
			r.swing(5*time.Second, 300*ms)
			little := r.QueueDelay(r.now) < 200*ms
			r.probe(4*time.Second, ms)
			return little && r.SpendCopy(r.now.Add(time.Minute), 1<<20)
		},
		"a short queue stretches probes, and jitter does not": func(r *rig) bool {
			r.flow(time.Second, phases(5*ms))
			jitter := r.QueueDelay(r.now)
			r.shortQueue()
			return jitter == 0 && r.QueueDelay(r.now) > 100*ms
		},
		"without UDP, a late stream does": func(r *rig) bool {
			r.OnStreamDelay(r.now, peer(1), 3*time.Second)
			withUDP := r.Standing(r.now)
			r.OnDetour(r.now, peer(1))
			return withUDP == 0 && r.Standing(r.now) == 3*time.Second
		},
	}.check(t)
}

func TestRulesOfThePace(t *testing.T) {
	rules{
		"short stalls need to vary only a little": func(r *rig) bool {
			for range 4 {
				r.answer(1, 50*ms)
				r.pass(ms)
				r.answer(1, 90*ms)
			}
			return r.Pace(r.now, peer(1)) == Slow
		},
		"a wait that another peer has shared is no stall": func(r *rig) bool {
			r.answer(1, 80*ms)
			r.answered(2, 80*ms)
			return r.Pace(r.now, peer(2)) == Prompt
		},
		"nor is one that is short beside the usual round trips": func(r *rig) bool {
			for range 100 {
				r.answer(9, 50*ms)
			}
			r.answer(1, 80*ms)
			return r.Pace(r.now, peer(1)) == Prompt
		},
		"rare pauses do not add up": func(r *rig) bool {
			for range 5 {
				r.probe(time.Second, ms)
				r.answer(1, 200*ms)
			}
			return r.Pace(r.now, peer(1)) == Stalling
		},
		"of datagrams that have waited together, the oldest counts": func(r *rig) bool {
			r.answer(1, 150*ms)
			r.pass(300 * ms)
			r.answered(1, 40*ms)
			r.answered(1, 250*ms)
			return r.Pace(r.now, peer(1)) == Slow
		},
	}.check(t)
}

func TestAQueueBeforeTheOwnCPUTrimsTheWindow(t *testing.T) {
	wait := func(r *rig, packets int) {
		for range packets {
			r.OnPacketWait(r.now, 150*ms)
		}
	}
	rules{
		"a busy sender keeps an eighth, and has no deficit": func(r *rig) bool {
			wait(r, 100)
			r.flow(time.Second, phases(200*ms))
			return r.share() == 512/8 && r.State(r.now) < Congested && r.Status(r.now).Fallbacks == 0
		},
		"behind a longer queue it keeps less": func(r *rig) bool {
			wait(r, 100)
			r.flow(time.Second, phases(300*ms))
			return r.share() == 512/16 && r.State(r.now) < Congested && r.Status(r.now).Fallbacks == 0
		},
		"a short stall on a longer route leaves it whole": func(r *rig) bool {
			wait(r, 10)
			r.flow(time.Second, phases(300*ms))
			return r.share() == 512
		},
		"a node that only probes keeps it whole": func(r *rig) bool {
			wait(r, 100)
			r.probe(time.Second, 300*ms)
			return r.share() == 512
		},
	}.check(t)
}

func TestStarvationNeitherHidesNorImpliesAnOverload(t *testing.T) {
	for _, full := range []bool{false, true} {
		r := newRig()
		if full {
			r.overload()
		}
		r.OnPause(r.now)
		if r.State(r.now) != Starved || r.IsOverloaded(r.now) != full {
			t.Errorf("full link %t: state %d, IsOverloaded = %t", full, r.State(r.now), !full)
		}
	}
}

// A route that has grown by less than 100 ms looks like a short queue until it is learned.
func TestQuickChunksShowThatAShortDelayIsNoFullLink(t *testing.T) {
	ack := func(r *rig, took time.Duration) {
		r.shortQueue()
		r.onChunkAcked(r.now, r.now.Add(-took))
	}
	copies := func(r *rig) bool {
		for range 100 {
			r.SpendCopy(r.now, wire.ChunkSize)
		}
		return r.share() == 512 && r.Status(r.now).Refused == 0
	}
	waits := func(r *rig) bool {
		r.OnStreamWait(r.now, peer(1), 3*time.Second)
		r.OnStreamWait(r.now, peer(2), 3*time.Second)
		return r.State(r.now) < Congested
	}
	for name, isHarmless := range map[string]func(*rig) bool{"copies": copies, "two stalled streams": waits} {
		for took, want := range map[time.Duration]bool{40 * ms: true, time.Second: false} {
			r := newRig()
			ack(r, took)
			if got := isHarmless(r); got != want {
				t.Errorf("%s after a chunk that took %v: harmless = %t", name, took, got)
			}
		}
	}
}
