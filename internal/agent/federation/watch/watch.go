package watch

import (
	"slices"
	"time"
)

const (
	// followWait is the wait of the blocking query that keeps a response current. Its end costs some 300
	// bytes. Heartbeats find a broken path long before.
	followWait = 4 * time.Minute
	// pollPause is the least time between two reads of an endpoint that does not block.
	pollPause = time.Second
	// retryMin is the pause after a failure. It doubles up to retryMax, and a random part of up to a half is
	// taken off. While all links are down, a retry sends nothing.
	retryMin = 500 * time.Millisecond
	retryMax = 2 * time.Second
	// window is how many loads of the bulk lane may be under way to one datacenter. So watches resume as fast
	// as the link answers: 850 a second at 150 ms, if they have not changed.
	window = 128
	// tickEvery is the precision of pauses.
	tickEvery = 100 * time.Millisecond
)

type state uint8

const (
	idle      state = iota // nobody keeps the response current
	queued                 // a load waits for room in the window
	loading                // call is a read that does not block
	following              // call is a blocking query
	resting                // the next load waits until due
	dropped                // it is no longer in the table
)

// Watch is what is known about one read.
type Watch struct {
	key     Key
	token   string // of the last reader
	spare   bool   // the table had no room: it never blocks, and ends with its readers
	state   state
	call    *Call     // while loading or following
	due     time.Time // while resting
	readers []*Reader
	used    time.Time

	last       *Version // nil before the first response
	nextIndex  uint64   // as the next stage gave it
	nextSource string
	confirmed  time.Time // when the datacenter was known to answer with last
	currentAt  time.Time // when its data was last current, if last is stale
	expires    time.Time // of the token that last is for; zero: never
	doubted    bool      // that token may have lost its rights since

	err   error         // of the last load
	pause time.Duration // after it
}

// queue has the loads for one datacenter.
type queue struct {
	loading int
	waiting []*Watch // may have watches that are no longer queued
}

// become changes the state of a watch, and ends its call.
func (t *Table) become(now time.Time, w *Watch, next state) {
	if w.call != nil {
		w.confirmed = w.proof()
		w.call.Abort()
		w.call = nil
	}
	was := w.state
	w.state = next
	isActive := func(s state) bool { return s != idle && s != dropped }
	switch r := w.key.Resource; {
	case isActive(next) && !isActive(was):
		t.active[r]++
	case isActive(was) && !isActive(next):
		t.active[r]--
		if t.active[r] == 0 {
			delete(t.active, r)
		}
	}
	if was == loading && w.key.Lane == Bulk {
		q := t.queues[w.key.Datacenter]
		q.loading--
		t.admit(now, q)
	}
}

func (t *Table) enqueue(now time.Time, w *Watch) {
	t.become(now, w, queued)
	if w.key.Lane == Urgent {
		t.load(now, w)
		return
	}
	q := t.queues[w.key.Datacenter]
	if q == nil {
		q = new(queue)
		t.queues[w.key.Datacenter] = q
	}
	q.waiting = append(q.waiting, w)
	t.admit(now, q)
}

// admit begins the loads that fit into the window.
func (t *Table) admit(now time.Time, q *queue) {
	for q.loading < window && len(q.waiting) > 0 {
		w := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		if w.state == queued {
			q.loading++
			t.load(now, w)
		}
	}
}

func (t *Table) load(now time.Time, w *Watch) {
	t.become(now, w, loading)
	w.call = t.call(now, w)
	w.call.Follow = true
	t.cfg.Send(w.call)
}

func (t *Table) follow(now time.Time, w *Watch, path Path) {
	t.become(now, w, following)
	c := t.call(now, w)
	c.Follow, c.Index, c.Source, c.Wait, c.Path = true, w.nextIndex, w.nextSource, followWait, path
	w.call = c
	t.cfg.Send(c)
}

// rest loads a watch again at a time.
func (t *Table) rest(now time.Time, w *Watch, until time.Time) {
	if !until.After(now) {
		t.enqueue(now, w)
		return
	}
	t.become(now, w, resting)
	if w.due.IsZero() {
		t.timed = append(t.timed, w)
	}
	w.due = until
}

// onError takes the failure of a watch's call. If that was a blocking query, readers do not notice: a
// load tries all paths.
func (t *Table) onError(now time.Time, w *Watch, err error) {
	if w.state == following {
		t.rest(now, w, w.call.sent.Add(retryMin))
		return
	}
	w.err, w.pause = err, min(max(2*w.pause, retryMin), retryMax)
	t.rest(now, w, now.Add(w.pause-time.Duration(t.cfg.Random.Int64N(int64(w.pause/2)))))
	w.eachReader(func(r *Reader) {
		switch {
		case !r.Follow: // it has its own call
		case r.Stale && w.hasStale(now):
			t.serve(now, r)
		default:
			t.finish(now, r, Result{}, err)
		}
	})
	if w.last == nil && len(w.readers) == 0 { // there is nothing to resume
		t.drop(now, w)
	}
}

func (t *Table) onAnswer(now time.Time, w *Watch, resp *Response) {
	c, index, source := w.call, w.nextIndex, w.nextSource
	if !t.take(now, c, resp) {
		return
	}
	w.err, w.pause = nil, 0
	unchanged := w.state == following && resp.Index == index && resp.Source == source
	switch {
	case w.state == loading && !t.isWorthFollowing(w):
		t.become(now, w, idle)
		w.spare = true
	case w.spare, resp.Poll, unchanged && now.Sub(c.sent) < pollPause:
		t.rest(now, w, later(c.sent.Add(pollPause), now.Add(tickEvery)))
	case resp.Source != w.nextSource: // a read has got a later response on another path
		t.enqueue(now, w)
	default:
		t.follow(now, w, c.Path)
	}
	// A response that was slow to arrive is given with its age: the next one would be as slow.
	w.eachReader(func(r *Reader) {
		if r.Follow && r.Index == 0 {
			t.finish(now, r, w.result(now), nil)
		} else {
			t.serve(now, r)
		}
	})
	if w.spare && len(w.readers) == 0 {
		t.drop(now, w)
	}
}

// onRead takes the end of a call that is for one reader.
func (t *Table) onRead(now time.Time, c *Call, resp *Response, err error) {
	r, w := c.reader, c.watch
	if err != nil {
		t.fail(now, r, err)
		return
	}
	source := w.nextSource
	if !t.take(now, c, resp) {
		return
	}
	if w.state == following && (w.nextSource != source || resp.Poll) { // its blocking query does not cover this response
		t.enqueue(now, w)
	}
	t.finish(now, r, w.answered(now), nil)
	w.eachReader(func(r *Reader) { t.serve(now, r) })
}

// take keeps a response, unless a later one has overtaken it. If the response ends the watch, take
// finishes the readers, and returns false.
func (t *Table) take(now time.Time, c *Call, resp *Response) bool {
	w, v := c.watch, &Version{Response: *resp}
	if v.Same {
		v.Body, v.Sum, v.Same = c.have.Body, c.have.Sum, false
	} else {
		v.Sum = Sum(v.Body)
	}
	v.Source = t.cfg.Source
	wrongClass := w.key.Class != "" && resp.Rights.Class(w.key.Path) != w.key.Class
	if wrongClass || !resp.Watchable() { // as when the token was revoked; the next reader asks again
		result, err := Result{Version: v}, error(nil)
		if wrongClass {
			result, err = Result{}, ErrRights
		}
		w.eachReader(func(r *Reader) { t.finish(now, r, result, err) })
		t.drop(now, w)
		return false
	}
	asOf, last, sameSource := c.sent.Add(-resp.Lag), w.last, resp.Source == w.nextSource
	if last != nil && ((sameSource && resp.Index < w.nextIndex && last != c.have) || (!sameSource && last != c.have && asOf.Before(w.confirmed))) {
		return true
	}
	same := last != nil && v.Status == last.Status && v.Sum == last.Sum && sameButForAge(v.Header, last.Header)
	if same || (last != nil && sameSource) { // a source never goes back
		asOf = later(asOf, w.proof())
	}
	if !same || (sameSource && resp.Index != w.nextIndex) {
		if last != nil {
			v.Index = max(v.Index, last.Index+1)
			t.bytes -= len(last.Body)
		}
		w.last = v
		t.bytes += len(v.Body)
	}
	w.nextIndex, w.nextSource, w.confirmed, w.currentAt = resp.Index, resp.Source, asOf, resp.currentAt(now)
	w.expires, w.doubted = resp.Rights.Expires, false
	if w.key.Class != "" { // each reader's own token counts
		w.expires = time.Time{}
	}
	if !w.expires.IsZero() && t.cfg.Until != nil {
		w.expires = now.Add(t.cfg.Until(w.expires))
	}
	return true
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Deadline returns when [Table.Tick] has something to do; zero: never.
func (t *Table) Deadline() time.Time {
	switch {
	case len(t.timed) > 0, t.bytes > t.cfg.Bytes:
		return t.tick.Add(tickEvery)
	case len(t.all) > 0:
		return t.swept.Add(sweepEvery)
	}
	return time.Time{}
}

// Tick ends pauses, and frees what is no longer used.
func (t *Table) Tick(now time.Time) {
	t.tick = now
	var over []*Watch
	t.timed = slices.DeleteFunc(t.timed, func(w *Watch) bool {
		if w.state == resting && w.due.After(now) {
			return false
		}
		over, w.due = append(over, w), time.Time{}
		return true
	})
	for _, w := range over {
		if w.state == resting {
			t.enqueue(now, w)
		}
	}
	if t.bytes > t.cfg.Bytes {
		t.evict(now)
	}
	if now.Sub(t.swept) >= sweepEvery {
		t.sweep(now)
	}
}
