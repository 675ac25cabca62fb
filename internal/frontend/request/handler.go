package request

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/view"
)

// WaitingMax bounds the questions that wait for one handler or reader.
const WaitingMax = 1024

const (
	// A handler is overloaded if it has been refusing requests for overloadMemory, without a pause of that length.
	overloadMemory = time.Second
	// reserve is how many questions may wait for an overloaded handler for more than half of their timeouts. With
	// fewer, a handler whose requests arrive at random would idle for a tenth of the time.
	reserve = 16
	// A request is planned to be answered with 1/marginShare of its timeout to spare. Waiting requests are reviewed twice
	// within that margin, so that a refusal arrives in time as well.
	marginShare = 16
	// reviewMin and reviewMax bound the time between two such reviews.
	reviewMin, reviewMax = time.Millisecond, 50 * time.Millisecond
)

// A Handler runs a function of the program for the questions on a topic, in the order of their arrival.
//
// A plain queue collapses under overload: it grows until each request begins just before its deadline, and then
// none ends in time. So a request may wait only if the recent runs of the handler predict that it will be answered in
// time. All others are refused when they arrive, or as soon as the prediction changes. A burst may use nearly all of its
// timeout. Under a lasting overload requests wait for half of it, which leaves room for lost packets and wrong predictions.
//
// A request that finds the handler free always runs, so that no prediction can keep the handler from proving it wrong.
// Queries have no way to be refused, and wait for as long as there is room.
type Handler struct {
	Topic   string // empty for all topics
	Limit   int    // of the jobs that run at once
	Queries bool   // it takes the queries of [Table.OfferQuery], too
	// OwesNothing is set if a node that leaves need not deliver the replies; see [WithoutDebt].
	OwesNothing bool
	// Context ends when the handler takes no more jobs.
	Context interface{ Err() error }
	// Run begins a job, which must later end with [Table.Finish] or [Table.Skip]. Run must not call the table.
	Run func(*Job)

	waiting      []*Job // empty while running < limit()
	bytes        int    // of waiting
	running      int
	lastStart    core.Time
	throttle     throttle
	pace         pace
	refusing     effect.Timer // runs for overloadMemory after each refusal
	firstRefusal core.Time    // since refusing was last stopped
}

// A Job is one question for one handler.
type Job struct {
	Question view.Question
	// Cancel, if Run has set it, is called when the caller cancels or is gone while the job runs.
	Cancel func()

	handler   *Handler
	request   *served   // nil for a query
	due       core.Time // when the answer must be ready; only for a request that waits
	began     core.Time
	changes   int // of the throttle, when the job began
	company   int // the jobs of the handler that ran then, this one included
	isWaiting bool
}

// IsRequest reports whether the question is a request. Otherwise it is a query, which the driver must answer itself.
func (j *Job) IsRequest() bool { return j.request != nil }

func sizeOf(q *view.Question) int { return len(q.Topic) + len(q.Payload) }

func (h *Handler) limit() int { return h.throttle.limit(h.Limit) }

func (h *Handler) wants(q *view.Question) bool {
	if h.Topic == "" {
		return !IsOfMap(q) && h.Context.Err() == nil
	}
	return h.Topic == q.Topic && h.Context.Err() == nil
}

// Add adds a handler.
func (t *Table) Add(h *Handler) {
	t.handlers = append(t.handlers, h)
	t.OfferHeld()
}

// Remove removes a handler whose context has ended, and declines the requests that wait for it. Its running jobs go on.
func (t *Table) Remove(h *Handler) {
	t.handlers = slices.DeleteFunc(t.handlers, func(other *Handler) bool { return other == h })
	t.startWaiting(t.Now(), h)
}

// HasHandlers reports whether there is a handler for any topic.
func (t *Table) HasHandlers() bool { return len(t.handlers) > 0 }

// OfferQuery gives a query to the handlers that take it.
func (t *Table) OfferQuery(q view.Question) {
	for _, h := range t.handlers {
		if h.Queries && h.wants(&q) {
			t.admit(t.Now(), h, &Job{Question: q})
		}
	}
}

// admit starts a job or lets it wait, and reports whether it has done either.
func (t *Table) admit(now core.Time, h *Handler, j *Job) bool {
	j.handler = h
	s := j.request
	switch {
	case h.running < h.limit():
		t.start(now, j)
	case !t.hasRoom(len(h.waiting), h.bytes, &j.Question) || (s != nil && !t.hasTime(now, j)):
		t.noteShed(now, h)
		return false
	default:
		j.isWaiting = true
		h.waiting = append(h.waiting, j)
		h.bytes += sizeOf(&j.Question)
		t.planReview(now, j)
	}
	if s != nil {
		s.jobs = append(s.jobs, j)
	}
	return true
}

// hasRoom reports whether a question fits into a queue. An empty queue takes one of any size.
func (t *Table) hasRoom(count, bytes int, q *view.Question) bool {
	return count == 0 || (count < WaitingMax && bytes+sizeOf(q) <= t.BytesMax)
}

// hasTime sets when a request is due, and reports whether it can wait at the end of its handler's queue.
func (t *Table) hasTime(now core.Time, j *Job) bool {
	h, s := j.handler, j.request
	rtt, _ := t.Machine.RTT(t.Self, s.id.Asker) // the timeout includes the ways of the request and the reply
	j.due = s.deadline.Add(-rtt - s.timeout/marginShare)

	// The next run to end needs the rest of its usual time. If it is overdue, it may well take as long again.
	turn := h.pace.turn()
	wait := (turn - now.Sub(h.lastStart)).Abs() + time.Duration(len(h.waiting)/h.limit())*turn
	isOverloaded := h.refusing.Running(now) && now.Sub(h.firstRefusal) >= overloadMemory
	if isOverloaded && len(h.waiting) >= reserve && wait > s.timeout/2 {
		return false
	}
	return t.endsInTime(now.Add(wait), j)
}

// endsInTime reports whether a request that begins at some time can be expected to get its answer in time.
func (t *Table) endsInTime(begin core.Time, j *Job) bool {
	p := &j.handler.pace
	needs := p.long()
	if t.life.isLeaving { // a run that is cut off leaves its caller in doubt, so even a single sample counts
		needs = max(needs, p.mean)
	}
	return begin.Add(needs) <= j.due
}

func (t *Table) noteShed(now core.Time, h *Handler) {
	if !h.refusing.Running(now) {
		h.firstRefusal = now
	}
	h.refusing.Start(now, overloadMemory)
	t.OnShed()
}

func (t *Table) planReview(now core.Time, j *Job) {
	if j.request != nil {
		t.reviewBy(now.Add(min(max(j.request.timeout/marginShare/2, reviewMin), reviewMax)))
	}
}

func (t *Table) start(now core.Time, j *Job) {
	h := j.handler
	if h.running == 0 && now.Sub(h.pace.lastEnd) > paceMemory {
		h.pace, h.throttle = pace{}, throttle{}
	}
	h.running++
	if j.request != nil {
		t.running++
	}
	h.lastStart = now
	j.began, j.company, j.changes = now, h.running, h.throttle.changes
	h.Run(j)
}

// Finish ends a job with what its handler has returned, and keeps the payload. An answer that is too large counts as an
// error. For a query it ignores both.
func (t *Table) Finish(j *Job, payload []byte, err error) {
	now, h, s := t.Now(), j.handler, j.request
	took := now.Sub(j.began)
	h.pace.note(now, took)
	if s != nil {
		h.throttle.note(j, took)
	}
	t.release(now, j)
	if s == nil || t.open[s.id] != s {
		return
	}
	if err == nil {
		err = t.Answer(s.id, payload)
	}
	if err != nil {
		t.decline(s, wire.CallFailed, textOf(err))
	}
}

// Skip ends a job whose handler was not called after all.
func (t *Table) Skip(j *Job) {
	t.release(t.Now(), j)
	t.turnAway(j)
}

// release gives the place of a job that has ended to the next one.
func (t *Table) release(now core.Time, j *Job) {
	j.Cancel = nil
	j.handler.running--
	if j.request != nil {
		t.running--
	}
	t.startWaiting(now, j.handler)
}

// startWaiting starts as many jobs as the limit allows. If the handler has ended, it declines them all.
func (t *Table) startWaiting(now core.Time, h *Handler) {
	hasEnded := h.Context.Err() != nil
	for len(h.waiting) > 0 && (hasEnded || h.running < h.limit()) {
		j := h.waiting[0]
		h.waiting[0] = nil
		h.waiting = h.waiting[1:]
		j.stopWaiting()
		switch {
		case hasEnded:
			t.turnAway(j)
		case j.request != nil && !t.endsInTime(now, j):
			t.noteShed(now, h)
			t.turnAway(j)
		default:
			t.start(now, j)
		}
	}
}

// stopWaiting notes that a job is no longer in the queue of its handler.
func (j *Job) stopWaiting() {
	j.isWaiting = false
	j.handler.bytes -= sizeOf(&j.Question)
}

// reviewWaiting refuses the requests that would be late even if a run ended now.
func (t *Table) reviewWaiting(now core.Time, h *Handler) {
	ahead := 0
	h.waiting = slices.DeleteFunc(h.waiting, func(j *Job) bool {
		wait := time.Duration(ahead/h.limit()) * h.pace.usual()
		if j.request == nil || t.endsInTime(now.Add(wait), j) {
			ahead++
			t.planReview(now, j)
			return false
		}
		j.stopWaiting()
		t.noteShed(now, h)
		t.turnAway(j)
		return true
	})
}

// turnAway declines a job that has not run.
func (t *Table) turnAway(j *Job) {
	switch {
	case j.request == nil:
	case t.life.isLeaving:
		t.decline(j.request, wire.CallBusy, leavingText)
	case j.handler.Context.Err() != nil:
		t.decline(j.request, wire.CallUnhandled, "")
	default:
		t.decline(j.request, wire.CallBusy, "")
	}
}

// abandon stops the work on a request whose caller has canceled it or is gone.
func (t *Table) abandon(s *served) {
	t.dropHeld(s)
	for _, j := range s.jobs {
		switch h := j.handler; {
		case j.isWaiting:
			i := slices.Index(h.waiting, j)
			h.waiting = slices.Delete(h.waiting, i, i+1)
			j.stopWaiting()
			t.turnAway(j)
		case j.Cancel != nil:
			j.Cancel()
		}
	}
}
