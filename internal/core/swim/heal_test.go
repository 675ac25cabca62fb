package swim

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// heal runs the machine to the next heal period, and returns what it sent.
func (r *rig) healPeriod() []string {
	r.clear()
	r.now = max(r.now, r.Machine.heal.next)
	r.heal.tick(r.now)
	return r.said()
}

func TestTheDeadAreTriedInTurnsOfLane(t *testing.T) {
	r := newRig(t, 3) // so few that every period tries
	r.hear(newPerson(3).record(member.Left, 1, 1))
	r.kill(1, 2)
	r.now = r.now.Add(LAN().HealPeriod)
	for i, lane := range []string{"datagram", "stream", "datagram"} {
		said := r.healPeriod()
		if want := "1 " + lane + ": record 0 alive 1.0 | accuse 1 dead 1.0 | ping"; len(said) != 1 || said[0] != want {
			t.Fatalf("try %d: %q, want %q", i, said, want)
		}
	}
}

func TestNobodyIsTriedWhileAllAreWell(t *testing.T) {
	r := newRig(t, 3)
	r.hear(newPerson(3).record(member.Left, 1, 1))
	r.SetSeeds([]netip.AddrPort{newPerson(1).addr, newPerson(0).addr})
	for range 10 {
		if said := r.healPeriod(); len(said) != 0 {
			t.Fatalf("said %q", said)
		}
	}
}

// Packets for a dead member would reach the node that now has its address and cannot open them.
func TestADeadMemberIsNotTriedWhereAnotherLives(t *testing.T) {
	r := newRig(t, 2)
	r.kill(1, 2)
	heir := newPerson(3)
	heir.addr = newPerson(1).addr
	r.hear(heir.record(member.Alive, 1, 0))
	r.now = r.now.Add(LAN().HealPeriod)
	for range 10 {
		if said := r.healPeriod(); len(said) != 0 {
			t.Fatalf("said %q", said)
		}
	}
	r.hear(heir.record(member.Left, 1, 0))
	if said := r.healPeriod(); len(said) != 1 || !strings.HasPrefix(said[0], "1 ") {
		t.Errorf("the address is free again: said %q", said)
	}
}

func TestSeedsWithoutALiveMemberAreTried(t *testing.T) {
	r := newRig(t, 2)
	r.SetSeeds([]netip.AddrPort{newPerson(1).addr, newPerson(8).addr})
	said := r.healPeriod()
	if len(said) != 1 || said[0] != "0 datagram: ping | record 0 alive 1.0" || r.out.Sends[0].Addr != newPerson(8).addr || !r.out.Sends[0].To.IsZero() {
		t.Errorf("said %q", said)
	}
}

// A node may have lost all members but know where others have started anew.
func TestTheDeadDoNotKeepANodeFromItsSeed(t *testing.T) {
	r := newRig(t, 20)
	for n := 1; n < 19; n++ {
		r.kill(n, 19)
	}
	seed := newPerson(30).addr
	r.SetSeeds([]netip.AddrPort{seed})
	r.now = r.now.Add(LAN().HealPeriod)
	for range 2 { // by datagram, then by stream
		said := r.healPeriod()
		if len(said) != 2 || r.out.Sends[1].Addr != seed || r.out.Sends[0].Addr == seed {
			t.Fatalf("said %q, want a dead member and the seed to be tried", said)
		}
	}
}

// All members together try to reach a dead member about three times per heal period, however many
// they are.
func TestTriesDoNotGrowWithTheCluster(t *testing.T) {
	for _, people := range []int{11, 101} {
		r := newRig(t, people)
		r.kill(1, 2)
		tries := 0
		const periods = 4000
		for range periods {
			r.entry(1).retried = 0
			r.entry(1).since = r.now
			tries += len(r.healPeriod())
		}
		want := periods * healers / (people - 1)
		if tries < want*8/10 || tries > want*12/10 { // 5 standard deviations of 120 are 54; seeded
			t.Errorf("%d live: one node tried %d times in %d periods, want about %d", r.Live(), tries, periods, want)
		}
	}
}

func TestRetriesSlowDownWithTheTimeOfDeath(t *testing.T) {
	r := newRig(t, 2)
	for dead, want := range map[time.Duration]time.Duration{
		0:               10 * time.Second,
		time.Hour:       10 * time.Second,
		6 * time.Hour:   time.Minute,
		60 * time.Hour:  10 * time.Minute,
		600 * time.Hour: 10 * time.Minute,
	} {
		if got := r.heal.retryInterval(dead); got != want {
			t.Errorf("dead for %v: tried every %v, want %v", dead, got, want)
		}
	}
	r.kill(1, 2)
	e := r.entry(1)
	e.since = r.now.Add(-6 * time.Hour)
	e.retried = r.now
	start := r.now
	for len(r.healPeriod()) == 0 {
	}
	if got := r.now.Sub(start); got < time.Minute || got >= time.Minute+LAN().HealPeriod {
		t.Errorf("tried again after %v", got)
	}
}

func TestTheGoneAreForgottenAfterTheirRetention(t *testing.T) {
	r := newRig(t, 4)
	r.kill(1, 3)
	r.hear(newPerson(2).record(member.Left, 1, 1))
	forgotten := func(n int, retention time.Duration) {
		t.Helper()
		r.now = r.entry(n).since.Add(retention - 1)
		r.heal.forgetExpired(r.now)
		if r.entry(n) == nil {
			t.Fatalf("%d was forgotten early", n)
		}
		r.clear()
		r.now++
		r.heal.forgetExpired(r.now)
		if r.entry(n) != nil {
			t.Fatalf("%d is still listed", n)
		}
		r.wantEvents(effect.MemberForgotten)
		checkInvariants(t, r.Machine)
	}
	forgotten(2, LAN().LeftRetention)
	forgotten(1, LAN().DeadRetention)
	r.Leave(r.now)
	r.now = r.now.Add(10 * LAN().DeadRetention)
	r.heal.forgetExpired(r.now)
	if r.Member(0).ID != r.table.self.ID() {
		t.Error("a node that left forgot itself")
	}
}

func TestOnlyTheDeadAreRetired(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(2, 3)
	for _, n := range []int{0, 1, 2, 9} {
		if r.Retire(r.now, newPerson(n).id) {
			t.Errorf("retired %d", n)
		}
	}
	r.kill(1, 3)
	since := r.entry(1).since
	r.now = r.now.Add(time.Hour)
	r.clear()
	if !r.Retire(r.now, newPerson(1).id) || r.Retire(r.now, newPerson(1).id) {
		t.Error("Retire did not succeed exactly once for a dead member")
	}
	r.wantClaim(1, claim(member.Left, 1, 0))
	r.wantEvents(effect.MemberLeft)
	if len(r.out.Rumors) != 1 || r.entry(1).since != since {
		t.Errorf("%d rumors; gone since %v, want %v", len(r.out.Rumors), r.entry(1).since, since)
	}
	r.hear(newPerson(1).record(member.Alive, 1, 1)) // it was alive all the time
	r.wantClaim(1, claim(member.Alive, 1, 1))
	checkInvariants(t, r.Machine)
}

func TestAGoodbyeIsRepeatedUntilItIsConfirmed(t *testing.T) {
	r := newRig(t, 3)
	r.suspectBy(3, 1)
	r.clear()
	if asked := r.Leave(r.now); asked != 2 { // suspects are not asked
		t.Fatalf("asked %d", asked)
	}
	goodbye := func(want int) {
		t.Helper()
		for _, line := range r.said() {
			if !strings.HasSuffix(line, "datagram: record 0 left 1.1 | leave") {
				t.Errorf("said %q", line)
			}
		}
		if got := len(r.out.Sends); got != want {
			t.Errorf("%d goodbyes, want %d", got, want)
		}
	}
	goodbye(2)
	ack := func(n int, seq wire.Seq) { r.OnLeaveAck(newPerson(n).peer(), &wire.LeaveAck{Seq: seq}) }
	seq := r.leaving.seq
	r.clear()
	ack(1, seq+1)
	ack(3, seq) // was not asked
	r.wantEvents()
	ack(1, seq)
	ack(1, seq) // once each
	r.wantEvents(effect.LeaveAcked)
	r.pass(LAN().ProbeTimeout - 1)
	goodbye(0)
	r.pass(1)
	goodbye(1)
	ack(2, seq)
	if e := r.out.Events[0]; e.Count != 2 {
		t.Error(e.Describe())
	}
	r.pass(time.Minute)
	goodbye(0)
	if asked := r.Leave(r.now); asked != 2 || r.table.self.claim() != claim(member.Left, 1, 1) {
		t.Errorf("a second goodbye: asked %d, %v", asked, r.table.self.claim())
	}
	if r.Live() != 3 || r.Deadline() <= r.now {
		t.Errorf("%d live, deadline %v", r.Live(), r.Deadline().Sub(r.now))
	}
	r.accuse(1, 0, 1, claim(member.Dead, 1, 1)) // a node that left does not refute this
	r.hear(newPerson(0).record(member.Alive, 9, 0))
	if r.table.self.state != member.Left {
		t.Errorf("the goodbye was taken back: %v", r.table.self.claim())
	}
	checkInvariants(t, r.Machine)
}

func TestAGoodbyeAsksAFew(t *testing.T) {
	r := newRig(t, 40)
	if asked := r.Leave(r.now); asked != leaveFanout || len(r.out.Sends) != leaveFanout {
		t.Errorf("asked %d, %d packets", asked, len(r.out.Sends))
	}
	if r := newRig(t, 0); r.Leave(r.now) != 0 {
		t.Error("a node without peers asked for a confirmation")
	}
}

func TestAGoodbyeIsConfirmedWhenItIsBelieved(t *testing.T) {
	r := newRig(t, 2)
	leave := &wire.Leave{Seq: 1, ID: newPerson(1).id}
	r.OnLeave(newPerson(1).peer(), leave)
	r.wantSaid()
	r.hear(newPerson(1).record(member.Left, 1, 1))
	r.OnLeave(newPerson(1).peer(), leave)
	r.wantSaid("1 datagram: leave-ack")
}

// A host that wakes may have no network yet, so dead members are tried in each heal period again.
func TestDeadMembersAreTriedOftenAfterAPause(t *testing.T) {
	r := newRig(t, 2)
	r.kill(1, 2)
	r.now = r.now.Add(48 * time.Hour)
	r.OnPause(r.now, 48*time.Hour)
	for period := range 10 {
		if len(r.healPeriod()) == 0 {
			t.Errorf("no dead member was tried in period %d after the pause", period+1)
		}
	}
}

// Short stalls do not reset the retry interval of a member that has been dead for days.
func TestStallsAreNoReasonToTryTheDeadOften(t *testing.T) {
	r := newRig(t, 2)
	r.kill(1, 2)
	for _, n := range []int{1, 2} {
		r.entry(n).since = r.now.Add(-48 * time.Hour)
	}
	tries := 0
	for range 60 {
		r.OnPause(r.now, time.Second)
		tries += len(r.healPeriod())
	}
	if tries > 4 {
		t.Errorf("the dead are tried %d times in ten minutes, want at most twice each", tries)
	}
}

// Members that wait longer take the retirement from the first one, so their roots stay equal.
func TestADeadMemberIsRetiredAfterItsTime(t *testing.T) {
	first := newRig(t, 4, func(c *Config) { c.Timing.ForgetDeadAfter = 10 * time.Minute })
	later := newRig(t, 4)
	first.kill(1, 3)
	later.kill(1, 3)
	first.now = first.entry(1).since.Add(10*time.Minute - 1)
	first.heal.forgetExpired(first.now)
	first.wantStandings(map[int]member.Standing{1: member.Silent})
	first.clear()
	first.heal.forgetExpired(first.now + 1)
	first.wantStandings(map[int]member.Standing{1: member.Ended})
	if len(first.out.Rumors) != 1 {
		t.Errorf("%d rumors", len(first.out.Rumors))
	}
	retired := first.entry(1).verdict(first.now)
	later.OnAccuse(later.now, newPerson(2).peer(), &retired) // it has only just died here
	later.wantStandings(map[int]member.Standing{1: member.Silent})
	later.OnAccuse(first.now, newPerson(2).peer(), &retired)
	later.wantStandings(map[int]member.Standing{1: member.Ended})
	_, lapsed := later.heal.overdue(later.now.Add(time.Hour))
	if later.Hash() != first.Hash() || len(lapsed) != 1 {
		t.Error("the other member has another root, or does not try to reach the retired one")
	}
}

func TestAReplacedMemberIsForgottenNoLaterThanItsSuccessor(t *testing.T) {
	heir := newPerson(7)
	heir.name = newPerson(1).name
	r := newRig(t, 2)
	r.kill(1, 2)
	r.hear(heir.record(member.Alive, 1, 0))
	r.hear(heir.record(member.Left, 1, 1))
	for range 24 {
		r.now = r.now.Add(time.Hour)
		r.heal.forgetExpired(r.now)
	}
	if r.entry(1) != nil || r.entry(7) != nil {
		t.Errorf("listed: %v and %v", r.entry(1), r.entry(7))
	}
}

func TestTheAddressOfASilentSeedIsTriedForAnyNode(t *testing.T) {
	r := newRig(t, 3)
	r.SetSeeds([]netip.AddrPort{newPerson(1).addr})
	r.OnProbeFailed(r.now, newPerson(2).id)
	r.OnProbeFailed(r.now, newPerson(1).id)
	if s := r.out.Sends; len(s) != 1 || s[0].Addr != newPerson(1).addr || !s[0].To.IsZero() {
		t.Errorf("said %q", r.said())
	}
}
