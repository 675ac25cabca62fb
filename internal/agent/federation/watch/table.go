package watch

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

// ErrRights tells a reader that shares a watch that its rights may have changed. It should ask again.
var ErrRights = errors.New("the rights of tokens have changed")

// errNotFollowed ends the blocking query of an earlier stage that this one cannot vouch for. That stage
// then loads the response, and knows its age meanwhile.
var errNotFollowed = errors.New("the gateway has no current response")

// Path is one way to the next stage, for as long as it loses no call.
type Path interface {
	// Proof returns when the last heartbeat that was answered was sent. Every change before proven has
	// ended the blocking queries that were on the path by then.
	Proof() (sent, proven time.Time)
}

// Call is a request of a table to the next stage.
type Call struct {
	Request
	// Path is the one that a blocking query must take. For other calls the driver chooses one, and sets
	// this before [Table.Answered].
	Path Path
	// Abort is set by the driver. It ends a call that is no longer needed.
	Abort func()

	watch  *Watch
	reader *Reader  // if the call is for it alone
	have   *Version // what Have stands for
	sent   time.Time
	frozen bool // its response is arriving, so later proofs do not cover it
}

// Key is equal for reads that get the same response.
type Key struct {
	Resource
	// Either Class is that of [Rights.Class], or Holder identifies one token.
	Class, Holder string
}

// Resource is what a read is about.
type Resource struct {
	Datacenter, Path, Query string
	Lane                    Lane
}

// ResourceOf returns what a request is about.
func ResourceOf(r *Request) Resource { return Resource{r.Datacenter, r.Path, r.Query, r.Lane} }

// Reader is a read that waits for its result.
type Reader struct {
	Request
	Key Key
	// Done is called once, unless the reader is canceled first. It must not call the table.
	Done func(Result, error)
	// Wake is called when the reader needs [Table.Expire] at a time. A later call replaces an earlier one.
	Wake func(at time.Time)

	watch *Watch // nil once it is done
	at    int    // in watch.readers
	began time.Time
	due   time.Time // as last given to Wake
	call  *Call     // of a read that takes no kept response
}

// isVouchedFor reports whether the reader is a blocking query of a stage that relies on [Table.Lags].
func (r *Reader) isVouchedFor() bool { return r.Index != 0 && r.Have != "" }

// Result is the answer to a reader.
type Result struct {
	*Version
	Watch *Watch
	Staleness
	Lag  time.Duration // see [Response]
	poll bool
}

// Version is one version of a response. Its Index is that of the next stage, unless that would not be
// larger than the one before. So indexes grow also when another gateway takes over.
type Version struct {
	Response
	Sum string

	// Decode is for the one who converts the body, and keeps the result here.
	Decode  sync.Once
	Value   any
	Invalid error
}

// Config has what a table needs.
type Config struct {
	Source string // identifies this table
	Random *rand.Rand
	// Send begins a call, and must not call the table before it returns.
	Send func(*Call)
	// Until returns how long it is until a token expires. If it is nil, that goes by the time of the calls.
	Until func(expires time.Time) time.Duration
	// Max bounds the watches of each lane, and Bytes the responses that nobody waits for.
	Max, Bytes int
}

// Table has the watches of one stage. It is not safe for concurrent use.
type Table struct {
	cfg    Config
	byKey  map[Key]*Watch
	all    []*Watch // may have dropped ones, until the next sweep
	active map[Resource]int
	queues map[string]*queue // of the bulk lane, by datacenter
	timed  []*Watch          // those with a time in due
	missed map[Resource]bool // see isWorthFollowing

	count       [Lanes]int
	bytes       int
	tick, swept time.Time
	evicted     time.Time
}

// New returns an empty table.
func New(cfg Config) *Table {
	return &Table{
		cfg: cfg, byKey: make(map[Key]*Watch), active: make(map[Resource]int), queues: make(map[string]*queue), missed: make(map[Resource]bool),
	}
}

// Read takes a reader. It may be done at once.
func (t *Table) Read(now time.Time, r *Reader) {
	w := t.watchOf(now, r.Key)
	r.Follow = r.Follow || r.Index != 0
	if r.Source != "" && r.Source != t.cfg.Source {
		r.Index = 0
	}
	r.watch, r.at, r.began = w, len(w.readers), now
	w.readers, w.token, w.used = append(w.readers, r), r.Token, now
	if !r.Follow {
		r.call = t.call(now, w)
		r.call.reader = r
		t.cfg.Send(r.call)
		return
	}
	if r.isVouchedFor() && (w.state == idle || w.spare || !w.isSettled(now)) {
		t.finish(now, r, Result{}, errNotFollowed)
		return
	}
	if w.state == idle {
		t.enqueue(now, w)
	}
	t.serve(now, r)
	if r.watch != nil && w.state == resting && w.err != nil && !r.Stale { // the link may be back
		t.enqueue(now, w)
	}
}

// Expire ends the wait of a reader, at the time that it has asked for.
func (t *Table) Expire(now time.Time, r *Reader) {
	if r.watch != nil {
		t.serve(now, r)
	}
}

// Cancel ends a reader that cannot wait any longer. It is done with the last response if it accepts
// that, and otherwise with the error.
func (t *Table) Cancel(now time.Time, r *Reader, err error) {
	if r.watch != nil {
		t.fail(now, r, err)
	}
}

// Arriving notes that the response to a call has begun. Its body may take long.
func (t *Table) Arriving(c *Call) {
	if w := c.watch; w.call == c {
		w.confirmed, c.frozen = w.proof(), true
	}
}

// Answered takes the end of a call.
func (t *Table) Answered(now time.Time, c *Call, resp *Response, err error) {
	if err == nil && resp.Same && c.have == nil {
		err = errors.New("the response lacks its body")
	}
	switch w := c.watch; {
	case c.reader != nil && c.reader.watch != nil:
		t.onRead(now, c, resp, err)
	case w.call != c: // it was aborted
	case err != nil:
		t.onError(now, w, err)
	default:
		t.onAnswer(now, w, resp)
	}
}

// Revise notes that tokens of a datacenter may have lost rights. Blocking queries find out by themselves.
// Other responses are not given again until they are confirmed, and readers that share one have to ask again.
func (t *Table) Revise(now time.Time, datacenter string) {
	for _, w := range t.all {
		if w.key.Datacenter != datacenter {
			continue
		}
		w.doubted = w.doubted || w.state != following
		for w.key.Class != "" && len(w.readers) > 0 {
			t.finish(now, w.readers[0], Result{}, ErrRights)
		}
	}
}

// Shares reports whether a read should look for a watch to share: it has none that is kept current, and
// another token has.
func (t *Table) Shares(own Key) bool {
	w := t.byKey[own]
	return (w == nil || w.state == idle) && t.active[own.Resource] > 0
}

// call returns a call that does not block.
func (t *Table) call(now time.Time, w *Watch) *Call {
	k := &w.key
	c := &Call{watch: w, have: w.last, sent: now}
	c.Request = Request{Datacenter: k.Datacenter, Method: http.MethodGet, Path: k.Path, Query: k.Query, Lane: k.Lane, Token: w.token}
	if w.last != nil {
		c.Have = w.last.Sum
	}
	return c
}

// AheadMax is how long a reader waits whose index is larger than the present one, since it comes from
// another agent.
const AheadMax = time.Second

// serve answers a reader if the kept response is what it waits for.
func (t *Table) serve(now time.Time, r *Reader) {
	w := r.watch
	usable := w.isSettled(now) || (r.Stale && w.err != nil && w.hasStale(now))
	if !r.Follow || !usable {
		return
	}
	end := r.began.Add(r.Wait)
	if r.Index > w.last.Index {
		end = r.began.Add(min(r.Wait, AheadMax))
	}
	isNews := w.last.Index > r.Index || (r.Have != "" && r.Have != w.last.Sum)
	if isNews || !now.Before(end) {
		t.finish(now, r, w.result(now), nil)
	} else if !end.Equal(r.due) {
		r.due = end
		r.Wake(end)
	}
}

// fail ends a reader for which there is no current response.
func (t *Table) fail(now time.Time, r *Reader, err error) {
	if w := r.watch; r.Stale && w.hasStale(now) {
		t.finish(now, r, w.staleResult(now), nil)
		return
	}
	t.finish(now, r, Result{}, err)
}

func (t *Table) finish(now time.Time, r *Reader, result Result, err error) {
	w := r.watch
	last := w.readers[len(w.readers)-1]
	w.readers[r.at], last.at = last, r.at
	w.readers[len(w.readers)-1] = nil
	w.readers, w.used, r.watch = w.readers[:len(w.readers)-1], now, nil
	if r.call != nil {
		r.call.Abort()
	}
	r.Done(result, err)
	if w.spare && len(w.readers) == 0 {
		t.drop(now, w)
	}
}

// eachReader calls a function that may finish the reader.
func (w *Watch) eachReader(do func(*Reader)) {
	for i := len(w.readers) - 1; i >= 0; i-- {
		do(w.readers[i])
	}
}
