package effect

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestATimerIsStoppedRunningOrDue(t *testing.T) {
	var timer Timer
	expect := func(when string, now member.Time, want string, deadline, end member.Time) {
		t.Helper()
		if timer.Stopped() != (want == "stopped") || timer.Running(now) != (want == "running") || timer.Due(now) != (want == "due") {
			t.Errorf("%s: %+v is not just %s at %d", when, timer, want, now)
		}
		if timer.Deadline() != deadline || timer.End() != end {
			t.Errorf("%s: deadline %d and end %d, want %d and %d", when, timer.Deadline(), timer.End(), deadline, end)
		}
	}
	expect("at first", 0, "stopped", member.Never, 0)
	timer.Start(0, 0)
	expect("for no time", 0, "due", 0, 0)
	timer.Start(10, 5)
	expect("before its time", 14, "running", 15, 15)
	expect("at its time", 15, "due", 15, 15)
	timer.Hasten(20)
	expect("hastened to a later time", 15, "due", 15, 15)
	timer.Stop()
	expect("after Stop", 20, "stopped", member.Never, 0)
	timer.Hasten(30)
	expect("hastened while stopped", 20, "running", 30, 30)
	timer.Set(member.Never)
	expect("set to never", 20, "stopped", member.Never, 0)
}
