package request

import "time"

const (
	// throttleMin is the least limit, with which one run can still prepare while the other has the bottleneck.
	throttleMin = 2
	// bottleneckRounds is for how many rounds a bottleneck is remembered. Finding it again costs about four rounds.
	bottleneckRounds = 200
)

// throttle lowers the limit of a concurrent handler whose runs slow each other down, as when they share a CPU or a lock.
// Such runs are a second queue, which the table cannot see, and in which they would all miss their deadlines.
//
// It decides after each round, which has as many runs as the limit allows at once. It lowers the limit only if runs miss
// their deadlines, and nearly all others come close. So it leaves a handler alone that is merely slow, or of which
// only some calls hang. It then assumes the worst, that the time of a run is proportional to their number, and raises
// the limit as far as runs would still take only two thirds of their timeouts.
//
// A stall looks like a bottleneck, and a handler may need more than those two thirds by itself. So the limit also
// rises beyond that, until a second collapse shows that there is a bottleneck.
type throttle struct {
	present    int  // the present limit; 0 before the first round has ended
	changes    int  // runs that began before the last change say nothing about the present limit
	hasRisen   bool // after the last round
	bottleneck int  // for how many more rounds one is assumed
	round      round
}

// round has sums over some runs.
type round struct {
	runs, late int
	company    int // the runs that were under way when each one began, itself included
	took       time.Duration
	allowed    time.Duration // from the beginning of each run to its deadline
	timeouts   time.Duration
}

// limit returns how many runs are allowed at once, for a handler that allows most.
func (th *throttle) limit(most int) int {
	if th.present == 0 {
		return most
	}
	return th.present
}

// note takes a request whose run has just ended.
func (th *throttle) note(j *Job, took time.Duration) {
	if j.changes != th.changes {
		return
	}
	r, allowed := &th.round, j.request.deadline.Sub(j.began)
	r.runs++
	r.company += j.company
	r.took += took
	r.allowed += allowed
	r.timeouts += j.request.timeout
	if took >= allowed {
		r.late++
	}
	if most := j.handler.Limit; r.runs >= th.limit(most) {
		th.endRound(most)
	}
}

func (th *throttle) endRound(most int) {
	r, before := th.round, th.limit(most)
	th.round, th.bottleneck = round{}, max(th.bottleneck-1, 0)

	perMille := int(max(r.took/(r.timeouts/1500+1), 1)) // of two thirds of the timeouts
	fitting := r.company/r.runs*1000/perMille + 1
	limit := before
	switch {
	case r.late > r.runs/8 && r.took > r.allowed/5*4:
		if th.hasRisen {
			th.bottleneck = bottleneckRounds
		}
		limit = min(fitting, before/4) // a run that stops at its deadline does not show how long it would have taken
	case perMille < 1000:
		limit = max(fitting, before)
	case th.bottleneck == 0:
		limit += before/4 + 1
	}

	limit = min(max(limit, throttleMin), most)
	if limit != before {
		th.changes++
	}
	th.present, th.hasRisen = limit, limit > before
}
