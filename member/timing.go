package member

import (
	"errors"
	"fmt"
	"time"
)

// Timing is every duration and count of the protocol. Begin with the values of the root package's LAN, WAN or Local,
// and change single fields. With shorter durations a failure is detected sooner, more packets are
// sent, and more live members are declared dead when a network or a machine is slow for a moment.
//
// If a process ends and its host still runs, all members know that after one to two probe periods.
// If the host fails, too, it takes half a probe period, two to four probe timeouts, Suspicion, and
// some round trips.
type Timing struct {
	// ProbePeriod is how often a member probes, and is probed. Load is two
	// packets a period and member.
	ProbePeriod time.Duration
	// ProbeTimeout is how long a probe waits for an ack before it pings again, and how long it
	// then waits before it asks helpers. It applies to members whose round-trip time is not
	// known. For the others the timeout follows the round-trip time, between half of
	// ProbeTimeout and a quarter of ProbePeriod, so that half of the period is left for
	// helpers.
	ProbeTimeout time.Duration
	// Helpers is how many members are asked for an indirect probe (SWIM's k).
	Helpers int
	// Witnesses is how many members are asked about a suspect; all nodes ask the same ones.
	// Five in eight of them must agree before it is declared dead. With more of them, wrong
	// verdicts are rarer, and each failed probe costs a packet each way for every one.
	Witnesses int
	// Suspicion is the least time from the first accusation of a member until it is declared
	// dead, even if all witnesses agree. For at least half as long all members know that it is
	// suspected, so that it can refute that. If its host refuses streams, since its process has
	// ended, it has only a quarter of ProbePeriod to refute.
	Suspicion time.Duration
	// SuspicionMax is how long a suspect that nobody has heard is kept if too few witnesses can
	// agree, as for members on the far side of a partition. Then it is declared dead anyway.
	SuspicionMax time.Duration
	// SuspicionGrows multiplies the time until a suspect is declared dead by the decimal logarithm of
	// the number of live members, if they are more than ten, as memberlist does.
	SuspicionGrows bool
	// HealthMax bounds the local health score; periods and timeouts stretch by
	// up to HealthMax+1 (Lifeguard's S).
	HealthMax int
	// FlapWindow is the longest time between two deaths of one member that count as flapping. After
	// the second such death, applications are told of the member's return only when it has stayed
	// for FlapHold. That time doubles with each further death, up to 16 times FlapHold.
	FlapWindow, FlapHold time.Duration
	// HealPeriod is how often the live members try to reach a dead member or a seed, a few of
	// them at a time.
	HealPeriod time.Duration
	// DeadRetention and LeftRetention are how long dead members, and those that left, stay in
	// the table. Dead members are contacted again during that time.
	DeadRetention, LeftRetention time.Duration
	// ForgetDeadAfter is how long a dead member counts: for a side of a partition, for the cleanup of deleted
	// facts, and with its metadata. Then it is retired, as an operator would do it. That spreads, so the
	// smallest value in a cluster decides. The member may return at any time, and loses nothing. It must be at
	// least five minutes. 0 means DeadRetention, and a larger value extends that.
	ForgetDeadAfter time.Duration

	// GossipInterval is the pause between two pushes while there are hot rumors. If there were
	// none before, a new rumor is pushed at once.
	GossipInterval time.Duration
	// Fanout is how many members a push goes to.
	Fanout int
	// SyncInterval is the least time between two anti-entropy exchanges that a
	// node starts.
	SyncInterval time.Duration
}

// forgetDeadMin outlasts a reboot, and the time that the members behind a partition take to be found dead.
const forgetDeadMin = 5 * time.Minute

// TimingCountMax bounds the counts of a [Timing]: more helpers or witnesses than this is a mistake.
const TimingCountMax = 16

// Validate returns all that is wrong with the timing, joined.
func (t Timing) Validate() error {
	var errs []error
	positive := func(name string, v int64) {
		if v <= 0 {
			errs = append(errs, fmt.Errorf("timing: %s must be positive", name))
		}
	}
	positive("probe period", int64(t.ProbePeriod))
	positive("probe timeout", int64(t.ProbeTimeout))
	positive("suspicion", int64(t.Suspicion))
	positive("flap window", int64(t.FlapWindow))
	positive("flap hold", int64(t.FlapHold))
	positive("heal period", int64(t.HealPeriod))
	positive("dead retention", int64(t.DeadRetention))
	positive("left retention", int64(t.LeftRetention))
	if t.ForgetDeadAfter != 0 && t.ForgetDeadAfter < forgetDeadMin {
		errs = append(errs, fmt.Errorf("timing: forget-dead-after %s is below %s", t.ForgetDeadAfter, forgetDeadMin))
	}
	if t.ProbeTimeout*4 > t.ProbePeriod {
		errs = append(errs, fmt.Errorf("timing: probe timeout %s exceeds a quarter of the probe period %s",
			t.ProbeTimeout, t.ProbePeriod))
	}
	if t.SuspicionMax < t.Suspicion {
		errs = append(errs, fmt.Errorf("timing: suspicion max %s is below suspicion %s", t.SuspicionMax, t.Suspicion))
	}
	for _, count := range []struct {
		name  string
		value int
	}{{"helpers", t.Helpers}, {"witnesses", t.Witnesses}, {"health max", t.HealthMax}} {
		if count.value < 0 || count.value > TimingCountMax {
			errs = append(errs, fmt.Errorf("timing: %s must be within 0 and %d", count.name, TimingCountMax))
		}
	}
	if t.GossipInterval <= 0 {
		errs = append(errs, errors.New("timing: gossip interval must be positive"))
	}
	if t.Fanout < 1 || t.Fanout > 16 {
		errs = append(errs, errors.New("timing: fanout must be within 1 and 16"))
	}
	if t.SyncInterval <= 0 {
		errs = append(errs, errors.New("timing: sync interval must be positive"))
	}
	return errors.Join(errs...)
}
