package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/turnstile"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// waiters are the requests that take long: streams, and reads that wait for a change. All handlers
// share them.
type waiters struct {
	refused *refusals
	turn    *turnstile.Turnstile
	streams atomic.Int64 // open now
}

// mayWait refuses requests that would hold a spare connection.
func (ws *waiters) mayWait(r *http.Request) error {
	if !isSpare(r) {
		return nil
	}
	ws.refused.add(refusedWait, "blocking http requests refused: too many connections are open", "from", r.RemoteAddr)
	return refuse(http.StatusServiceUnavailable, api.ReasonConnections,
		"too many connections are open for a blocking query or a stream: see the setting http-max-conns-per-client")
}

// interrupted refuses a blocking query that the agent has ended. Its client would mistake a normal answer for a change.
func interrupted(r *http.Request) error {
	if r.Context().Err() == nil {
		return nil
	}
	return refuse(http.StatusInternalServerError, api.ReasonClosed, "the agent is stopping")
}

// block calls wait for as long as a query with an index may block, and not at all without one.
func block(r *http.Request, index uint64, limit time.Duration, wait func(context.Context, uint64)) error {
	if index == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	wait(ctx, index)
	return interrupted(r)
}

// sender gives an event to a stream. It returns false once the reader is gone.
type sender func(event any) bool

// stream sends the events of produce to the client until produce returns. If the client
// disconnects, the context of produce is canceled. An event is written as JSON, and named if it has
// a kind.
func (ws *waiters) stream(w http.ResponseWriter, r *http.Request, produce func(context.Context, sender)) error {
	return ws.subscription(w, r, func(ctx context.Context) func(sender) {
		return func(send sender) { produce(ctx, send) }
	})
}

// subscription is [waiters.stream] for events that reach only those who are subscribed. A client that has the headers
// expects all later events, so subscribe returns before they are sent. Its result then produces the events.
func (ws *waiters) subscription(w http.ResponseWriter, r *http.Request, subscribe func(context.Context) func(sender)) error {
	if err := ws.mayWait(r); err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no") // proxies that know it pass events on at once
	if r.Method == http.MethodHead {
		return nil
	}
	ctx, cancel := context.WithCancel(r.Context())
	produce := subscribe(ctx)
	ended := make(chan struct{})
	defer func() {
		cancel()
		<-ended
	}()
	events := make(chan any)
	go func() {
		defer close(ended)
		defer close(events)
		produce(func(e any) bool {
			select {
			case events <- e:
				return true
			case <-ctx.Done():
				return false
			}
		})
	}()
	ws.streams.Add(1)
	defer ws.streams.Add(-1)
	ws.writeEvents(ctx, w, events)
	return nil
}

// reviewEvery is how often a stream with a limit on the age of its data checks it. The stream then ends,
// since its reader would take silence for the absence of changes.
const reviewEvery = time.Second

// writeEvents returns when the events end, or the reader is gone.
func (ws *waiters) writeEvents(ctx context.Context, w http.ResponseWriter, events <-chan any) {
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	var review <-chan time.Time
	vouched, is := w.(*vouchedWriter)
	if is && vouched.isLimited() {
		review = time.Tick(reviewEvery)
	}
	err := flush(w, "") // the headers tell that the stream is open
	for err == nil {
		select {
		case e, open := <-events:
			if !open {
				return
			}
			err = ws.writeEvent(w, e)
		case <-alive.C:
			err = flush(w, ": alive\n\n")
		case <-review:
			err = vouched.checkAge()
		case <-ctx.Done():
			return
		}
	}
}

func (ws *waiters) writeEvent(w http.ResponseWriter, e any) error {
	if e, is := e.(serviceEvent); is {
		if len(e.text) > pace.GatherMax {
			ws.turn.Pass()
		}
		_, err := fmt.Fprintf(w, "event: %s\nid: %d\ndata: ", api.NewsService, e.index)
		return cmp.Or(err, ws.turn.Write(w, e.text), flush(w, "\n"))
	}
	data := e
	if t, is := e.(titled); is {
		data = t.data
	}
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	name := ""
	switch e := e.(type) {
	case titled:
		name = "event: " + e.name + "\n"
	case api.Event:
		name = "event: " + e.Kind + "\n"
	case api.Change:
		name = "event: " + e.Kind + "\n"
	case api.ServiceNews:
		name = "event: " + e.Kind + "\nid: " + strconv.FormatUint(e.Index, 10) + "\n"
	}
	return flush(w, fmt.Sprintf("%sdata: %s\n\n", name, text))
}

func flush(w http.ResponseWriter, text string) error {
	if _, err := io.WriteString(w, text); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
}

// titled is an event with a name of its own.
type titled struct {
	name string
	data any
}

// Bounds of the wait of a blocking read, as in Consul.
const (
	blockDefault = 5 * time.Minute
	blockMax     = 10 * time.Minute
	blockSlack   = 16 // up to a sixteenth of the wait is added, so that not all waiters return at once
)

// roundedIndex matches an index as Lua prints it, with 14 of its 16 digits. It does not say what the client has seen,
// so the read only pauses. A plus that was not escaped arrives as a space.
var roundedIndex = regexp.MustCompile(`^\d(\.\d+)?e[+ ]1\d$`)

// blocking reads ?index= and ?wait=. Without an index the wait is 0. With one it is never 0, since
// ?wait=0 stands for the default.
func (ws *waiters) blocking(r *http.Request, q url.Values) (index uint64, wait time.Duration, err error) {
	text := q.Get("index")
	rounded := roundedIndex.MatchString(text)
	if text != "" && !rounded {
		if index, err = strconv.ParseUint(text, 10, 64); err != nil {
			return 0, 0, invalid("index", text)
		}
	}
	wait, err = durationOf(q, "wait", 0, blockMax)
	switch {
	case err != nil:
		return 0, 0, invalid("wait", q.Get("wait"))
	case rounded:
		return 0, 0, ws.pause(r, min(cmp.Or(wait, aheadMax), aheadMax))
	case index == 0:
		return 0, 0, nil
	case wait == 0:
		wait = blockDefault
	}
	return index, wait + rand.N(wait/blockSlack+1), ws.mayWait(r)
}

// pause delays a read that cannot block, so that its client does not spin.
func (ws *waiters) pause(r *http.Request, d time.Duration) error {
	if err := ws.mayWait(r); err != nil {
		return err
	}
	sleep.For(r.Context(), d)
	return nil
}
