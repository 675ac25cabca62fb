package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Time is a time of a hybrid logical clock (Kulkarni et al. 2014): milliseconds since 1970 by some
// wall clock, and below them a counter of 16 bits. The clock never runs backwards, and a write is
// later than all writes that its writer had seen.
type Time uint64

const counterBits = 16

// timeOf returns the first time of a millisecond.
func timeOf(millis int64) Time { return Time(max(millis, 0)) << counterBits }

// Millis returns the wall-clock part, in milliseconds since 1970.
func (t Time) Millis() int64 { return int64(t >> counterBits) }

// clock gives writes their times.
type clock struct {
	// offset is what the wall clock showed at the node's time 0, in nanoseconds since 1970.
	offset int64
	last   Time // the latest time given to a write or heard of
	// maxDrift is how far ahead the clock of another node may be and still move this one.
	maxDrift time.Duration
	stepped  member.Time // when the node started, or its wall clock last moved by stepMin or more
}

const (
	// stepMin is the smallest step of the wall clock. Smaller adjustments must not make expired values flicker.
	stepMin = time.Second
	// steadyMax is for how long a clock must run without a step to be believed. With a longer time, a node that
	// is restarted often would never drop a value with a long TTL.
	steadyMax = 24 * time.Hour
)

// wall returns the time by the wall clock alone.
func (c *clock) wall(now member.Time) Time {
	return timeOf((int64(now) + c.offset) / int64(time.Millisecond))
}

// when returns the node's own time at which the wall clock shows a millisecond.
func (c *clock) when(millis uint64) member.Time {
	return member.Time(int64(min(millis, 1<<43))*int64(time.Millisecond) - c.offset)
}

// next returns a time later than all before it.
func (c *clock) next(now member.Time) Time {
	c.last = max(c.last+1, c.wall(now))
	return c.last
}

// hear moves the clock forward to the time of a write of another node, or of one from before a
// restart. It ignores a time that is too far ahead.
func (c *clock) hear(now member.Time, t Time) {
	if !c.tooLate(now, t) {
		c.last = max(c.last, t)
	}
}

// tooLate reports whether a time is so far ahead that this clock should not follow it.
func (c *clock) tooLate(now member.Time, t Time) bool {
	return t.Millis() > c.wall(now).Millis()+c.maxDrift.Milliseconds()
}

// passed reports whether a moment has come, in milliseconds since 1970.
func (c *clock) passed(now member.Time, millis uint64) bool {
	return uint64(c.wall(now).Millis()) >= millis
}

// outlived reports whether the whole TTL of a value has passed since the last step, by the monotonic clock.
func (c *clock) outlived(now member.Time, e *Entry) bool {
	return now.Sub(c.stepped).Milliseconds() >= min(int64(e.expires)-e.time.Millis(), steadyMax.Milliseconds())
}

// set sets the wall clock, in nanoseconds since 1970, and reports whether that is a step.
//
// If the clock was far ahead before, so is the time of the last write. All later writes would be even
// later, and would not move the clocks of others. In that case the clock goes back to half of maxDrift
// ahead of the wall clock. That is later than the writes of the others, and they still follow it.
func (c *clock) set(now member.Time, wall int64) (step bool) {
	moved := time.Duration(wall - int64(now) - c.offset)
	c.offset += int64(moved)
	step = moved.Abs() >= stepMin
	if step {
		c.stepped = now
	}
	if c.tooLate(now, c.last) {
		c.last = c.wall(now) + timeOf(c.maxDrift.Milliseconds()/2)
	}
	return step
}
