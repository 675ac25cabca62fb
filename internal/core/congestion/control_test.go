package congestion

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/member"
)

const ms = time.Millisecond

// rig is a controller that has measured four peers on a LAN, with all its handles.
type rig struct {
	*controller
	Sampler
	Traffic
	Streams
	Detours
	Host
	Gauge
	Delays
	Peers
	Budget
	Losses
	Throttle
	Drains
	Scouts
	now member.Time
}

func peer(n byte) member.NodeID { return member.NodeID{n} }

func newRig() *rig {
	now := member.Time(time.Hour)
	c := New(now, Config{Period: time.Second, Timeout: 200 * ms})
	r := &rig{
		c.Gauge.controller, c.Sampler, c.Traffic, c.Streams, c.Detours, c.Host, c.Gauge, c.Delays, c.Peers,
		c.Budget, c.Losses, c.Throttle, c.Drains, c.Scouts, now,
	}
	r.probe(8*time.Second, ms)
	return r
}

func (r *rig) Deadline() member.Time { return min(r.Scouts.Deadline(), r.Drains.Deadline()) }

// answer lets time pass until an answer comes.
func (r *rig) answer(n byte, took time.Duration) {
	r.now = r.now.Add(took)
	r.Measure(r.now, peer(n), r.now.Add(-took))
}

// probe measures one peer after the other, once a period.
func (r *rig) probe(d, took time.Duration) {
	for n := range d / time.Second {
		r.now = r.now.Add(time.Second)
		r.Measure(r.now, peer(byte(n%4+1)), r.now.Add(-took))
	}
}

// drain spends all that a kind of work may, and returns how often.
func (r *rig) drain(w Work) (times int) {
	for r.Spend(r.now, w) {
		times++
	}
	return times
}

func TestLatenessStopsOnlyOptionalWork(t *testing.T) {
	r := newRig()
	r.probe(2*time.Second, 500*ms)
	if r.State(r.now) != Delayed || r.Window(r.now, 64<<10) != 64<<10 || !r.Spend(r.now, Retry) {
		t.Fatalf("%+v, with a window of %d", r.Status(r.now), r.Window(r.now, 64<<10))
	}
	r.drain(Repair)
	r.probe(3*time.Second, 500*ms)
	if dials, repairs := r.drain(Dial), r.drain(Repair); dials != 0 || repairs != 3 {
		t.Errorf("three periods pay for %d connections and %d packets", dials, repairs)
	}
	r.probe(time.Second, ms)
	if r.State(r.now) >= Delayed || r.State(r.now) < Recovery {
		t.Errorf("after a prompt answer: %+v", r.Status(r.now))
	}
	r.probe(30*time.Second, ms)
	if s := r.Status(r.now); r.State(r.now) >= Recovery || r.Window(r.now, 64<<10) != 64<<10 || s.Fallbacks != 0 || s.Budget < 400 {
		t.Errorf("half a minute later: %+v", s)
	}
}

// Seed 70002429 of the swarm: the nodes fell back at each burst of writes, and then asked nobody who had them.
func TestABurstAfterAnIdleTimeIsNoOverload(t *testing.T) {
	r := newRig()
	r.now = r.now.Add(900 * ms)
	r.answer(1, 150*ms)
	r.answer(2, 150*ms)
	if r.State(r.now) >= Delayed || r.Window(r.now, 64<<10) != 64<<10 {
		t.Errorf("%+v, with a window of %d", r.Status(r.now), r.Window(r.now, 64<<10))
	}
	for range 5 {
		r.answer(1, 150*ms)
	}
	if r.State(r.now) < Delayed {
		t.Errorf("after a period of late answers: %+v", r.Status(r.now))
	}
}

func TestBroadcastsThatHaveArrivedPayForOneQuestion(t *testing.T) {
	r := newRig()
	r.probe(3*time.Second, 500*ms)
	r.onDeficit(r.now, 500*ms)
	r.Carried(policy.QuestionBytes / 2)
	if got := r.drain(Question); got != 0 {
		t.Errorf("half of the price pays for %d", got)
	}
	r.Carried(10 * policy.QuestionBytes)
	if got := r.drain(Question); got != 1 {
		t.Errorf("ten times the price pays for %d", got)
	}
}

func TestRefusedQuestionsGoOnAtAFixedPaceForEachMember(t *testing.T) {
	for peers, want := range map[int]int{2: 2, 4: 1, 8: 0} {
		r := newRig()
		r.cfg.Peers = func() int { return peers }
		r.probe(3*time.Second, 500*ms)
		r.onDeficit(r.now, 500*ms)
		r.OnLargeMessage(r.now)
		got := 0
		for range 25 {
			got += r.drain(Question)
			r.now = r.now.Add(100 * ms)
		}
		if got != want {
			t.Errorf("%d questions to %d peers in 2.5 s, want %d", got, peers, want)
		}
	}
}

func TestOneSlowPeerIsNoQueue(t *testing.T) {
	r := newRig()
	for range 10 {
		r.answer(1, 500*ms)
	}
	if r.State(r.now) >= Delayed || r.Overall().Mean > 2*ms {
		t.Errorf("%+v, with a round trip of %v", r.Status(r.now), r.Overall().Mean)
	}
	if timeout, _ := r.Timeout(r.now, peer(1)); timeout <= 500*ms {
		t.Errorf("its timeout is %v", timeout)
	}
}

func TestWhoIsSlow(t *testing.T) {
	for _, tt := range []struct {
		what        string
		peer        byte
		took        time.Duration
		times       int
		stops, slow bool
	}{
		{"one long pause", 1, 5 * time.Second, 1, true, false},
		{"a few short stalls", 1, 40 * ms, 3, true, false},
		{"a CPU quota", 1, 90 * ms, 5, true, true},
		{"a distant peer", 9, 150 * ms, 50, false, false},
		{"a peer behind a satellite", 9, 600 * ms, 20, false, false},
		{"a route that has become a little longer", 1, 45 * ms, 20, false, false},
		{"or nearly late", 1, 95 * ms, 20, false, false},
		{"a route that has become longer", 1, 300 * ms, 20, false, false},
	} {
		r := newRig()
		for range tt.times {
			for other := range byte(3) {
				r.answer(other+2, ms)
			}
			r.answer(tt.peer, tt.took)
			if tt.stops { // a later datagram is answered at the same time
				r.Measure(r.now, peer(tt.peer), r.now.Add(-tt.took/4))
			}
		}
		if got := r.Pace(r.now, peer(tt.peer)) == Slow; got != tt.slow {
			t.Errorf("%s: slow is %v", tt.what, got)
		}
		r.probe(12*time.Second, ms)
		if r.Pace(r.now, peer(tt.peer)) == Slow {
			t.Errorf("%s: still slow after three prompt answers", tt.what)
		}
	}
}

// swing measures one peer after the other behind a queue, whose delay varies by a tenth.
func (r *rig) swing(d, took time.Duration) {
	for n := range d / (250 * ms) {
		r.now = r.now.Add(250 * ms)
		r.Measure(r.now, peer(byte(n%4+1)), r.now.Add(-[]time.Duration{took, took + took/10}[n%2]))
	}
}

func TestALastingDelayBecomesUsual(t *testing.T) {
	r := newRig()
	r.swing(10*time.Second, 150*ms)
	if r.State(r.now) < Delayed {
		t.Fatal("a delay that is new is taken for usual")
	}
	r.swing(15*time.Second, 150*ms)
	if r.State(r.now) >= Delayed {
		t.Errorf("after 25 s: %+v", r.Status(r.now))
	}
}

func TestAPauseCountsAsOverloadUntilAPromptAnswer(t *testing.T) {
	r := newRig()
	sent := r.now
	r.now = r.now.Add(5 * time.Second)
	r.OnPause(r.now)
	r.Measure(r.now, peer(1), sent)
	if timeout, _ := r.Timeout(r.now, peer(1)); r.State(r.now) != Starved || timeout > 10*ms {
		t.Errorf("%+v, and a timeout of %v", r.Status(r.now), timeout)
	}
	r.answer(2, ms)
	if s := r.Status(r.now); r.State(r.now) >= Delayed || s.Budget != int(prices[Retry].Leave)+share {
		t.Errorf("after a prompt answer: %+v", s)
	}
}

func TestTheAnswerToARepeatedPacketCountsOnlyIfItIsLong(t *testing.T) {
	r := newRig()
	r.MeasureRepeated(r.now, peer(1), r.now.Add(-time.Microsecond))
	if mean := r.Overall().Mean; mean != ms {
		t.Errorf("a short one changes the mean to %v", mean)
	}
	r.MeasureRepeated(r.now, peer(1), r.now.Add(-400*ms))
	if timeout, _ := r.Timeout(r.now, peer(1)); timeout <= 400*ms {
		t.Errorf("a long one leaves a timeout of %v", timeout)
	}
}

func TestDearWorkStopsFirstAndPromptAnswersPay(t *testing.T) {
	r := newRig()
	for _, w := range []Work{Handshake, Question, Retry, Repair} {
		if r.drain(w) == 0 {
			t.Errorf("nothing is left for kind %d", w)
		}
	}
	for range 100 {
		r.Measure(r.now, peer(1), r.now.Add(-ms))
	}
	if got := r.drain(Repair); got != 100*share {
		t.Errorf("100 answers pay for %d packets", got)
	}
}

func TestOnlyRepairsAndProbesGoOnWhileNobodyAnswers(t *testing.T) {
	r := newRig()
	for range policy.UnprovenMax {
		r.Spend(r.now, Retry)
	}
	r.now = r.now.Add(2 * time.Second)
	if retries := r.drain(Retry); retries != policy.ThriftReserve-1 || !r.Spend(r.now, Repair) || r.Spend(r.now, Handshake) || r.Spend(r.now, Question) {
		t.Errorf("%d retries, and then %+v", retries, r.Status(r.now))
	}
	if !r.Spend(r.now, Repair) || !r.Spend(r.now, Dial) {
		t.Error("a repair, or the connection of a probe, is refused")
	}
	if !r.OnStreamAnswer(r.now, r.now.Add(-3*ms)) || !r.Spend(r.now, Handshake) {
		t.Error("a prompt answer on a stream does not show that only UDP is blocked")
	}
}

func TestASilentPeerGetsFewResends(t *testing.T) {
	r, resends := newRig(), 0
	for range 1000 { // ten are overdue in each millisecond
		r.answer(2, ms)
		for range 10 {
			if r.Resend(r.now, peer(1), 10*ms) {
				resends++
			}
		}
	}
	if want := estimate.FreeRounds * 100; resends < want || resends > want+10 || r.Timeouts(peer(1)) == 0 {
		t.Errorf("%d resends in a second", resends)
	}
	r.answer(1, ms)
	for range 2 {
		if !r.Resend(r.now, peer(1), 10*ms) {
			t.Error("an answer does not end the backoff")
		}
	}
}

func TestALostSegmentOnADetourIsNoQueue(t *testing.T) {
	r := newRig()
	for n := range byte(20) {
		r.OnDetour(r.now, peer(n%4+1))
		r.answer(n%4+1, 400*ms)
	}
	if r.State(r.now) >= Delayed || r.Pace(r.now, peer(1)) >= Stalling {
		t.Errorf("%+v", r.Status(r.now))
	}
}

func TestTheLongestOwnWaitCountsAndFades(t *testing.T) {
	r := newRig()
	r.OnWait(r.now, ms)
	if d := r.QueueDelay(r.now); d != 0 {
		t.Errorf("a timer that is 1 ms late delays by %v", d)
	}
	r.OnWait(r.now, 40*ms)
	r.OnWait(r.now, 10*ms)
	for periods, want := range []time.Duration{160 * ms, 80 * ms, 40 * ms, 20 * ms, 0} {
		if d := r.QueueDelay(r.now.Add(r.periods(periods))); d != want {
			t.Errorf("after %d periods: %v, want %v", periods, d, want)
		}
	}
}

func TestWhileNobodyAnswersOnlyAFewDatagramsAreSentAgain(t *testing.T) {
	r := newRig()
	r.now = r.now.Add(ms)
	sent := r.now
	resent := func(after time.Duration) (count int) {
		for range 10 {
			if !r.Premature(sent.Add(after), sent, 10*ms) {
				count++
			}
		}
		return count
	}
	if got := []int{resent(10 * ms), resent(20 * ms), resent(30 * ms), resent(40 * ms), resent(10*ms + estimate.Slack)}; !slices.Equal(got, []int{2, 1, 0, 1, 10}) {
		t.Errorf("resends: %v", got)
	}
	r.answer(1, ms)
	if got := resent(10 * ms); got != 10 {
		t.Errorf("%d resends after another peer has answered", got)
	}
}

func TestAQueueOnOnePathLengthensTheTimeoutsOfAll(t *testing.T) {
	r := newRig()
	r.answer(1, 40*ms)
	if timeout, _ := r.Timeout(r.now, peer(2)); timeout < 70*ms {
		t.Errorf("the timeout is %v", timeout)
	}
	r.answer(3, ms)
	if timeout, _ := r.Timeout(r.now, peer(2)); timeout > 10*ms {
		t.Errorf("the timeout is %v after the queue has drained", timeout)
	}
}

func TestARouteThatHasBecomeALittleLongerIsLearned(t *testing.T) {
	r := newRig()
	for began := r.now; r.now.Sub(began) < 45*time.Second; {
		r.answer(1, 90*ms)
	}
	if r.paths.Find(peer(1)).IsLate(130 * ms) {
		t.Error("an answer after 130 ms is late where none takes less than 90 ms")
	}
}

func TestThePeerThatIsLastInAQueueIsNotSlow(t *testing.T) {
	r := newRig()
	for range 20 {
		sent := r.now
		for i, took := range []time.Duration{ms, ms, 2 * ms, 2 * ms, 25 * ms, 50 * ms, 75 * ms} {
			r.Measure(sent.Add(took), peer(byte(i+1)), sent)
		}
		r.now = sent.Add(200 * ms)
	}
	if r.Pace(r.now, peer(7)) >= Stalling {
		t.Error("it stalls")
	}
}

func TestABacklogLastsWhileStreamsStaySilentAndEndsAfterAPromptAnswer(t *testing.T) {
	r := newRig()
	silent := func(periods int) {
		for range periods {
			r.now = r.now.Add(time.Second)
			r.OnStreamWait(r.now, peer(1), 5*time.Second)
			r.OnStreamWait(r.now, peer(2), 5*time.Second)
		}
	}
	silent(5)
	if r.OnStreamDelay(r.now, peer(1), 10*time.Second); r.State(r.now) >= Delayed {
		t.Error("silent streams, or one slow stream, are a backlog")
	}
	r.OnStreamDelay(r.now, peer(2), 10*time.Second)
	if silent(60); r.State(r.now) < Delayed || r.SpendCopy(r.now, 4000) {
		t.Error("the backlog has ended although no stream answers")
	}
	if silent(120); r.State(r.now) >= Delayed {
		t.Error("streams that may be broken count as backlogged for ever")
	}
	r.OnStreamDelay(r.now, peer(2), 20*time.Second)
	if r.OnStreamDelay(r.now, peer(3), ms); r.State(r.now.Add(r.periods(estimate.UnansweredPeriods))) >= Delayed {
		t.Error("the backlog outlasts a prompt answer")
	}
}

func TestNoConnectionIsOpenedRightAfterALateAnswer(t *testing.T) {
	r := newRig()
	r.answer(1, 150*ms)
	if r.Spend(r.now, Dial) || r.Spend(r.now, Handshake) || !r.Spend(r.now, Retry) {
		t.Error("a connection is allowed, or a resend is not")
	}
	r.answer(2, ms)
	if !r.Spend(r.now, Dial) {
		t.Error("a prompt answer allows no connection")
	}
}

func TestNoConnectionIsOpenedWhenAnswersStopAndDatagramsStillCome(t *testing.T) {
	for name, c := range map[string]struct {
		silent                 byte
		answered, comes, opens bool
	}{
		"a queue":           {silent: 4, comes: true},
		"blocked UDP":       {silent: 4, opens: true},
		"one dead peer":     {silent: 1, comes: true, opens: true},
		"two blocked paths": {silent: 2, answered: true, comes: true, opens: true},
	} {
		r := newRig()
		sent := r.now
		if c.answered {
			r.answer(4, ms)
		}
		r.now = r.now.Add(20 * ms)
		for n := range c.silent {
			if !r.Premature(r.now, sent, 10*ms) {
				r.Resend(r.now, peer(n+1), 10*ms)
			}
		}
		r.now = r.now.Add(estimate.Slack)
		if c.comes {
			r.OnDatagram(r.now)
		}
		if opens := r.Spend(r.now, Dial); opens != c.opens {
			t.Errorf("%s: a connection is allowed: %v", name, opens)
		}
		if !r.Spend(sent.Add(time.Second), Dial) {
			t.Errorf("%s: no connection is allowed after a period", name)
		}
	}
}

func TestASilenceThatNoQueueExplainsGetsFewConnections(t *testing.T) {
	r := newRig()
	r.probe(3*time.Second, 600*ms)
	var scouts []time.Duration
	for began := r.now; r.now.Sub(began) < 25*time.Second; r.now = r.now.Add(50 * ms) {
		r.OnTimeout(r.now, peer(1), began)
		if _, ok := r.NextScout(r.now); ok {
			scouts = append(scouts, r.now.Sub(began))
		}
	}
	if want := []time.Duration{750 * ms, 4750 * ms, 12750 * ms}; !slices.Equal(scouts, want) {
		t.Errorf("connections after %v, want %v", scouts, want)
	}
	r.OnDatagram(r.now)
	r.OnScoutAnswer(r.now, r.now.Add(-1800*ms))
	if r.State(r.now) < Recovery {
		t.Error("a late answer on a stream ends the overload")
	}
	r.OnScoutAnswer(r.now, r.now.Add(-5*ms))
	if timeout, _ := r.Timeout(r.now, peer(2)); r.State(r.now) >= Recovery || !r.Spend(r.now, Handshake) || timeout > 10*ms {
		t.Errorf("after a prompt answer: %+v, and a timeout of %v", r.Status(r.now), timeout)
	}
}

func TestADatagramThatNothingHasOvertakenInAQueueIsNotLost(t *testing.T) {
	r := newRig()
	sent := r.now.Add(10 * ms)
	r.answer(1, 60*ms)
	if !r.Premature(r.now, sent, 20*ms) {
		t.Error("it is lost while an earlier one has just been answered")
	}
	if r.Premature(r.now.Add(20*ms), sent, 20*ms) {
		t.Error("it is not lost a timeout after the last answer")
	}
	r.answer(2, 60*ms)
	if r.Premature(r.now, sent, 20*ms) {
		t.Error("it is not lost although a later one was answered")
	}
}

func TestLossesBehindAQueueDoNotLengthenTheTimeout(t *testing.T) {
	r := newRig()
	r.answer(1, 500*ms)
	for range 5 {
		first := r.now
		r.now = r.now.Add(250 * ms)
		r.answer(1, 500*ms)
		r.answer(2, ms)
		r.now = r.now.Add(500 * ms)
		r.MeasureCopies(r.now, peer(1), first, r.now.Add(-500*ms))
	}
	if timeout, _ := r.Timeout(r.now, peer(1)); timeout > time.Second {
		t.Errorf("a timeout of %v for a round trip of 500ms", timeout)
	}
}

func TestAnAnswerThatFitsNoLossIsForTheFirstCopy(t *testing.T) {
	r := newRig()
	r.MeasureCopies(r.now, peer(1), r.now.Add(-400*ms), r.now.Add(-ms))
	r.MeasureCopies(r.now, peer(2), r.now.Add(-400*ms), r.now.Add(-40*ms))
	lossy, _ := r.Timeout(r.now, peer(1))
	queued, _ := r.Timeout(r.now, peer(2))
	if lossy >= 400*ms || queued <= 400*ms {
		t.Errorf("timeouts of %v after a loss, and %v behind a queue", lossy, queued)
	}
}
