package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func numbers(from, to int) (all []int) {
	for n := from; n <= to; n++ {
		all = append(all, n)
	}
	return all
}

// SWIM section 4.3.
func TestEveryLiveMemberIsProbedOnceARound(t *testing.T) {
	for _, people := range []int{1, 2, 9} {
		r := newRig(t, people)
		for round := range 20 {
			var targets []int
			for range people {
				targets = append(targets, r.startProbe())
				r.answer()
			}
			slices.Sort(targets)
			if !slices.Equal(targets, numbers(1, people)) {
				t.Fatalf("%d people, round %d: probed %v", people, round, targets)
			}
		}
	}
}

// In each period every member is probed by exactly one other.
func TestTheRingIsSharedByAll(t *testing.T) {
	const people = 9
	var machines []*rig
	for self := range people {
		r := newRig(t, 0, func(c *Config) {
			p := newPerson(self)
			c.ID, c.PublicKey, c.Keys, c.Name = p.id, p.keys.public, p.keys, p.name
			c.Wall = int64(self) * int64(time.Millisecond) // clocks differ a little
		})
		for other := range people {
			if other != self {
				r.hear(newPerson(other).record(member.Alive, 1, 0))
			}
		}
		machines = append(machines, r)
	}
	for period := range 3 * people {
		now := member.Time(period)*member.Time(time.Second) + member.Time(time.Second/2)
		var targets []int
		for _, r := range machines {
			targets = append(targets, number(r.prober.nextTarget(now).ID()))
		}
		slices.Sort(targets)
		if !slices.Equal(targets, numbers(0, people-1)) {
			t.Fatalf("period %d: probed %v", period, targets)
		}
	}
}

func TestADoubtedMemberIsProbedOutOfTurn(t *testing.T) {
	r := newRig(t, 9)
	for n := 1; n <= 9; n++ {
		r.ProbeSoon(r.now, newPerson(n).id)
		if got := r.startProbe(); got != n {
			t.Errorf("probed %d, wanted %d", got, n)
		}
		r.answer()
	}
}

func TestTheGoneAreNotProbed(t *testing.T) {
	r := newRig(t, 3)
	r.kill(2, 3)
	r.hear(newPerson(3).record(member.Left, 1, 1))
	for range 10 {
		if n := r.startProbe(); n != 1 {
			t.Fatalf("probed %d", n)
		}
		r.answer()
	}
	r.kill(1, 1)
	r.pass(time.Minute)
	if r.prober.probe.stage != idle {
		t.Errorf("a probe runs although no live member is left: %+v", r.prober.probe)
	}
}

// SWIM section 3.1 with the repeated ping and the stream ping; each timeout and
// the period stretched by local health (Lifeguard section IV-A).
func TestProbeSchedule(t *testing.T) {
	for health := range LAN().HealthMax + 1 {
		r := newRig(t, 2)
		r.health.score = health
		stretch := func(d time.Duration) time.Duration { return d * time.Duration(health+1) }
		target := r.startProbe()
		other := 3 - target
		r.wantSaid(fmt.Sprintf("%d datagram: ping", target))

		quiet := func(d time.Duration) { r.now = r.now.Add(d); r.clear(); r.prober.tick(r.now); r.wantSaid() }
		loud := func(want ...string) { r.now++; r.clear(); r.prober.tick(r.now); r.wantSaid(want...) }
		quiet(stretch(200*time.Millisecond) - 1)
		loud(fmt.Sprintf("%d datagram: ping", target), fmt.Sprintf("%d stream: ping", target))
		quiet(stretch(200*time.Millisecond) - 1)
		loud(fmt.Sprintf("%d datagram: ping-req %d %s", other, target, stretch(400*time.Millisecond)))
		quiet(stretch(400*time.Millisecond) - 1)
		if r.entry(target).suspicion.open() {
			t.Fatalf("health %d: a suspicion was opened before the helpers' timeout", health)
		}
		r.now++
		r.clear()
		r.prober.tick(r.now)
		if !r.entry(target).suspicion.open() {
			t.Errorf("health %d: no suspicion was opened", health)
		}
		if r.events()[0] != effect.HealthChanged && health < LAN().HealthMax || !slices.Contains(r.events(), effect.ProbeFailed) {
			t.Errorf("health %d: events %v", health, r.events())
		}
	}
}

func TestLateTimersLeaveTheHelpersTheirTime(t *testing.T) {
	r := newRig(t, 2)
	target := r.startProbe()
	r.pass(390 * time.Millisecond) // less than a timeout late: a busy driver
	r.pass(390 * time.Millisecond)
	r.wantSaid(fmt.Sprintf("%d datagram: ping-req %d 400ms", 3-target, target))
	r.pass(399 * time.Millisecond)
	if r.entry(target).suspicion.open() {
		t.Error("a suspicion was opened before the helpers' timeout")
	}
	r.pass(time.Millisecond)
	if !r.entry(target).suspicion.open() {
		t.Error("no suspicion was opened")
	}
}

func TestProbeOfALateNodeAccusesNobody(t *testing.T) {
	r := newRig(t, 2)
	target := r.startProbe()
	r.pass(400 * time.Millisecond) // a whole timeout late
	r.pass(200 * time.Millisecond)
	r.pass(time.Second)
	if r.entry(target).suspicion.open() {
		t.Error("a suspicion was opened although this node was late itself")
	}
	if r.health.score == 0 {
		t.Error("local health did not get worse")
	}
}

func TestOnlyTheAnswerCounts(t *testing.T) {
	r := newRig(t, 3)
	r.health.score = 3
	target := r.startProbe()
	stranger := newPerson(target%3 + 1)
	r.OnAck(r.now, newPerson(target).peer(), &wire.Ack{Seq: r.prober.probe.seq - 1})
	r.OnAck(r.now, stranger.peer(), &wire.Ack{Seq: r.prober.probe.seq})
	r.Heard(r.now, stranger.id)
	if r.prober.probe.stage != direct || r.health.score != 3 {
		t.Fatalf("stage %d, health %d", r.prober.probe.stage, r.health.score)
	}
	r.now += 5
	r.OnAck(r.now, newPerson(target).peer(), &wire.Ack{Seq: r.prober.probe.seq})
	r.wantEvents(effect.HealthChanged, effect.ProbeAcked)
	if e := r.out.Events[1]; e.Elapsed != 5 || r.health.score != 2 || r.prober.probe.stage != answered {
		t.Errorf("%s, health %d, stage %d", e.Describe(), r.health.score, r.prober.probe.stage)
	}
	r.OnAck(r.now, newPerson(target).peer(), &wire.Ack{Seq: r.prober.probe.seq})
	if r.health.score != 2 {
		t.Error("a duplicate counted twice")
	}
}

func TestAnyWordOfTheTargetAnswersAProbe(t *testing.T) {
	r := newRig(t, 3)
	target := r.startProbe()
	r.Heard(r.now, newPerson(target).id)
	if r.prober.probe.stage != answered {
		t.Errorf("stage %d", r.prober.probe.stage)
	}
	r = newRig(t, 3)
	helper := newPerson(r.startProbe()%3 + 1)
	r.OnAck(r.now, helper.peer(), &wire.Ack{Seq: r.prober.probe.seq, Relayed: true})
	if r.prober.probe.stage != answered || slices.Contains(r.events(), effect.ProbeAcked) {
		t.Errorf("stage %d, events %v: a relayed ack must end the probe without ProbeAcked", r.prober.probe.stage, r.events())
	}
}

// An answer to the first ping is measured from the first one, even if the second has been sent.
// An answer to the second ping is measured from the second.
func TestEachPingHasItsOwnAnswer(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		second bool
		want   effect.Kind
		mean   time.Duration
	}{{false, effect.ProbeAcked, 230 * ms}, {true, effect.ProbeLate, 30 * ms}} {
		r := newRig(t, 1)
		r.startProbe()
		r.pass(200 * ms)
		r.pass(30 * ms)
		seq := r.prober.probe.seq
		if tt.second {
			seq = r.prober.probe.again
		}
		for range 2 { // a duplicate does not change the estimate
			r.OnAck(r.now, newPerson(1).peer(), &wire.Ack{Seq: seq})
		}
		r.wantEvents(tt.want)
		if got := r.cfg.Congestion.Overall().Mean; got != tt.mean || r.prober.probe.stage != answered {
			t.Errorf("second %v: round trip %v, stage %d", tt.second, got, r.prober.probe.stage)
		}
	}
}

// A path that becomes slower than the timeout learnt on it gets a longer one.
func TestPatienceGrowsWithTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	repeats := func(r *rig, roundTrip time.Duration, probes int) (n int) {
		for range probes {
			r.startProbe()
			if timeout := r.prober.timeoutOf(r.now, r.entry(1)); timeout <= roundTrip {
				r.pass(timeout)
				r.now = r.now.Add(roundTrip - timeout)
				n++
			} else {
				r.now = r.now.Add(roundTrip)
			}
			r.answer()
		}
		return n
	}
	r := newRig(t, 1)
	if n := repeats(r, ms, 20); n != 0 {
		t.Errorf("%d of 20 pings repeated at 1 ms", n)
	}
	if n := repeats(r, 120*ms, 20); n != 1 {
		t.Errorf("%d of 20 pings repeated at 120 ms, want the first", n)
	}
	r = newRig(t, 1)
	repeats(r, ms, 20)
	repeats(r, 900*ms, 1)
	if n := repeats(r, ms, 9); n != 0 || r.prober.timeoutOf(r.now, r.entry(1)) != 100*ms {
		t.Errorf("one slow answer leaves a timeout of %v, %d repeated", r.prober.timeoutOf(r.now, r.entry(1)), n)
	}
}

// Lifeguard section IV-A: success −1, a failed probe +1 for each nack missing.
func TestLocalHealth(t *testing.T) {
	for _, tt := range []struct{ people, nacks, start, want int }{
		{1, 0, 0, 1}, // no helpers to ask: the probe alone counts
		{4, 0, 0, 3},
		{4, 1, 0, 2},
		{4, 3, 0, 0}, // all helpers nacked: this node is healthy
		{4, 3, 5, 5},
		{4, 9, 0, 0},
		{4, 0, 6, 7}, // the bound
	} {
		r := newRig(t, tt.people)
		r.health.score = tt.start
		r.startProbe()
		for r.prober.probe.stage != indirect {
			r.now = r.prober.probe.next
			r.prober.tick(r.now)
		}
		for range tt.nacks {
			r.OnNack(r.now, newPerson(1).peer(), &wire.Nack{Seq: r.prober.probe.seq})
			r.OnNack(r.now, newPerson(1).peer(), &wire.Nack{Seq: r.prober.probe.seq + 1000})
		}
		r.now = r.prober.probe.next
		r.prober.tick(r.now)
		if r.Health() != tt.want {
			t.Errorf("%+v: health %d", tt, r.Health())
		}
	}
	r := newRig(t, 1)
	r.startProbe()
	r.answer()
	if r.Health() != 0 {
		t.Errorf("health %d below the bound", r.Health())
	}
}

func TestHelpersAreLiveAndNotTheTarget(t *testing.T) {
	for seed := range uint64(20) {
		r := newRig(t, 6, seeded(seed))
		r.kill(1, 6)
		r.suspectBy(2, 6)
		target := r.startProbe()
		r.pass(200 * time.Millisecond)
		r.pass(200 * time.Millisecond)
		helpers := map[string]bool{}
		for i := range r.out.Sends {
			s := &r.out.Sends[i]
			if s.Lane == effect.Datagram {
				n := number(s.To)
				if helpers[fmt.Sprint(n)] || n == target || n <= 2 {
					t.Errorf("seed %d: helper %d for %d", seed, n, target)
				}
				helpers[fmt.Sprint(n)] = true
			}
		}
		if len(helpers) != LAN().Helpers {
			t.Errorf("seed %d: %d helpers", seed, len(helpers))
		}
	}
}

// Lifeguard section IV-A: the nack leaves at 80 % of the asker's budget, and an
// ack is still passed on after it.
func TestRelay(t *testing.T) {
	ask := func(r *rig, budget time.Duration) {
		r.OnPingReq(r.now, newPerson(1).peer(), &wire.PingReq{Seq: 7, Target: newPerson(2).id, Addr: newPerson(9).addr, Budget: budget})
	}
	r := newRig(t, 2)
	ask(r, 500*time.Millisecond)
	r.wantSaid("2 datagram: ping")
	if s := r.out.Sends[0]; s.Addr != newPerson(2).addr {
		t.Errorf("pinged %s, want the target's own address, not the one in the request", s.Addr)
	}
	r.now = r.now.Add(400*time.Millisecond - 1)
	r.clear()
	r.relays.tick(r.now)
	r.wantSaid()
	r.now++
	r.relays.tick(r.now)
	r.relays.tick(r.now)
	r.wantSaid("1 datagram: nack")
	r.clear()
	r.OnAck(r.now, newPerson(1).peer(), &wire.Ack{Seq: r.relays.running[0].ours}) // not the target
	r.wantSaid()
	r.OnAck(r.now, newPerson(2).peer(), &wire.Ack{Seq: r.relays.running[0].ours})
	r.wantSaid("1 datagram: ack relayed")
	if len(r.relays.running) != 0 {
		t.Error("an answered relay is kept")
	}

	r = newRig(t, 2)
	ask(r, time.Minute) // longer than this node's period, which caps it
	r.now = r.now.Add(r.health.period() - 1)
	r.relays.tick(r.now)
	if len(r.relays.running) != 1 {
		t.Error("the relay ended early")
	}
	r.now++
	r.relays.tick(r.now)
	if len(r.relays.running) != 0 {
		t.Error("the relay outlived the period")
	}
}

func TestRelaysAreBounded(t *testing.T) {
	r := newRig(t, 2)
	ask := func(asker int) {
		r.OnPingReq(r.now, newPerson(asker).peer(), &wire.PingReq{Target: newPerson(2).id, Budget: time.Second})
	}
	for range relaysPerAsker + 3 {
		ask(1)
	}
	if len(r.relays.running) != relaysPerAsker {
		t.Errorf("%d relays for one asker", len(r.relays.running))
	}
	r.wantDrops(DropRelays, 3)
	for asker := range 2 * relaysMax {
		ask(10 + asker)
	}
	if len(r.relays.running) != relaysMax || len(r.out.Sends) != relaysMax {
		t.Errorf("%d relays, %d pings", len(r.relays.running), len(r.out.Sends))
	}
	r.wantDrops(DropRelays, 3+2*relaysMax-(relaysMax-relaysPerAsker))
}

func TestPauseVoidsProbesAndPostponesVerdicts(t *testing.T) {
	r := newRig(t, 5)
	r.suspectBy(1, 2)
	r.startProbe()
	before, connected := r.entry(1).suspicion, r.evidence.connectedTime(r.now)
	r.OnPingReq(r.now, newPerson(1).peer(), &wire.PingReq{Target: newPerson(2).id, Budget: time.Second})
	r.now = r.now.Add(time.Hour)
	r.clear()
	r.OnPause(r.now, time.Hour)
	r.Tick(r.now)
	r.wantEvents(effect.Paused)
	after := r.entry(1).suspicion
	if after.next != before.next.Add(time.Hour) || r.evidence.connectedTime(r.now) != connected {
		t.Errorf("suspicion %+v, before %+v, at %v", after, before, r.evidence.connectedTime(r.now))
	}
	if r.prober.probe.waiting() || len(r.relays.running) != 0 {
		t.Error("a probe or relay outlived the pause")
	}
	if d := r.Deadline(); d < r.now || d > r.now.Add(LAN().ProbePeriod) {
		t.Errorf("deadline %v from now", d.Sub(r.now))
	}
}

// Lifeguard section IV-C.
func TestSuspectIsToldWithThePing(t *testing.T) {
	r := newRig(t, 1)
	r.suspectBy(1, 1)
	r.startProbe()
	r.wantSaid("1 datagram: accuse 1 suspect 1.0 | ping")
}

func TestPingOfAStrangerIsAnsweredWithIntroductions(t *testing.T) {
	r := newRig(t, 1)
	r.OnPing(newPerson(1).peer(), &wire.Ping{Seq: 1})
	r.OnPing(newPerson(2).peer(), &wire.Ping{Seq: 1})
	r.wantSaid("1 datagram: ack", "2 datagram: ack | record 0 alive 1.0 | want 2")
}

// A cluster that replaces its nodes daily remembers more gone members than live ones.
// Rumors and probes must still find the live ones.
func TestContactsAreFoundAmongManyGone(t *testing.T) {
	r := newRig(t, 503)
	for n := 1; n <= 500; n++ {
		r.hear(newPerson(n).record(member.Left, 1, 1))
	}
	for range 50 {
		var got []int
		for _, c := range r.Contacts(nil, 3) {
			got = append(got, number(c.ID))
		}
		slices.Sort(got)
		if !slices.Equal(got, []int{501, 502, 503}) {
			t.Fatalf("contacts %v of 3 live ones among 500 gone", got)
		}
	}
}

func TestContactsAreDistinctAndFair(t *testing.T) {
	r := newRig(t, 20)
	count := map[int]int{}
	for range 2000 {
		contacts := r.Contacts(nil, 3)
		seen := map[member.NodeID]bool{}
		for _, c := range contacts {
			if seen[c.ID] || c.ID == r.table.self.ID() {
				t.Fatalf("contacts %v", contacts)
			}
			seen[c.ID] = true
			count[number(c.ID)]++
		}
		if len(contacts) != 3 {
			t.Fatalf("%d contacts", len(contacts))
		}
	}
	for n, c := range count {
		if c < 225 || c > 375 { // 300 expected, 5 standard deviations are 80
			t.Errorf("person %d was drawn %d times of 6000", n, c)
		}
	}
}
