package effect

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Timer is a wish for a Tick, or a pause that must pass before something is done again. It is in one of three states:
//
//	stopped  the zero value, and after Stop
//	running  from Start until its time has come
//	due      from then on, until the next Start or Stop
//
// Nothing fires. The owner includes [Timer.Deadline] in its own, and asks [Timer.Due] in a Tick. For a pause it
// asks [Timer.Running], and needs no Tick.
type Timer struct {
	end     member.Time
	started bool
}

// Start makes the timer run for d from now, whatever its state.
func (t *Timer) Start(now member.Time, d time.Duration) { t.Set(now.Add(d)) }

// Set makes the timer run until a time, whatever its state. [member.Never] stops it.
func (t *Timer) Set(end member.Time) {
	if end == member.Never {
		t.Stop()
		return
	}
	t.end, t.started = end, true
}

// Hasten makes the timer due at a time, unless it is due earlier.
func (t *Timer) Hasten(end member.Time) { t.Set(min(t.Deadline(), end)) }

// Stop stops the timer.
func (t *Timer) Stop() { *t = Timer{} }

// Stopped reports whether the timer is neither running nor due.
func (t Timer) Stopped() bool { return !t.started }

// Running reports whether the timer was started, and its time has not come.
func (t Timer) Running(now member.Time) bool { return t.started && now < t.end }

// Due reports whether the timer was started, and its time has come.
func (t Timer) Due(now member.Time) bool { return t.started && now >= t.end }

// Deadline returns when the timer is due; [member.Never] if it is stopped.
func (t Timer) Deadline() member.Time {
	if !t.started {
		return member.Never
	}
	return t.end
}

// End returns from when a pause is over; 0 if the timer is stopped.
func (t Timer) End() member.Time { return t.end }
