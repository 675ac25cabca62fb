package watch

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	// Grace is for how long a proof makes a response current. Each of two hops has a heartbeat once a second,
	// which leaves time for one that is late.
	Grace = 3500 * time.Millisecond
	// StaleMax is for how long the last response of an unreachable datacenter is given to readers that
	// accept it. An instance is a last resort for as long.
	StaleMax = 10 * time.Minute
)

// Staleness says how old a response may be: as old as the data of the remote gateway, or as its last
// proof. The zero value is a current one.
type Staleness struct {
	Age   time.Duration
	Cause string // as in [api.StaleHeader]
}

// IsStale reports whether the agent that gave a response was not current.
func (r *Response) IsStale() bool { return r.Header.Get(api.StaleHeader) != "" }

// currentAt returns when the data of a response that arrives now was last known to be current.
func (r *Response) currentAt(now time.Time) time.Time {
	millis, _ := strconv.ParseUint(r.Header.Get(api.AgeHeader), 10, 43) // 0 if there is none; a Duration has room for 43 bits
	return now.Add(-time.Duration(millis) * time.Millisecond)
}

// proof returns the latest time at which the datacenter is known to have answered with the last response.
func (w *Watch) proof() time.Time {
	if c := w.call; c != nil && c.Index != 0 && !c.frozen {
		if sent, proven := c.Path.Proof(); sent.After(c.sent) {
			return later(proven, w.confirmed)
		}
	}
	return w.confirmed
}

func (w *Watch) isAllowed(now time.Time) bool {
	return w.last != nil && !w.doubted && (w.expires.IsZero() || now.Before(w.expires))
}

// isSettled reports whether readers get the last response, and do not wait for a load.
func (w *Watch) isSettled(now time.Time) bool {
	return w.isAllowed(now) && w.err == nil && (w.state == following || now.Sub(w.confirmed) < Grace || (w.spare && w.state == resting))
}

func (w *Watch) hasStale(now time.Time) bool {
	return w.isAllowed(now) && now.Sub(w.proof()) < StaleMax
}

// answered returns the last response for a reader that has just fetched it.
func (w *Watch) answered(now time.Time) Result {
	out := Result{Version: w.last, Watch: w, Lag: max(now.Sub(w.proof()), 0), poll: w.spare}
	if w.last.IsStale() {
		out.Staleness = Staleness{max(now.Sub(w.currentAt), time.Millisecond), w.last.Header.Get(api.StaleHeader)}
	}
	return out
}

func (w *Watch) staleResult(now time.Time) Result {
	out := w.answered(now)
	out.Staleness = Staleness{max(out.Age, out.Lag, time.Millisecond), api.StaleUnreachable}
	return out
}

func (w *Watch) result(now time.Time) Result {
	if w.err != nil || now.Sub(w.proof()) >= Grace {
		return w.staleResult(now)
	}
	return w.answered(now)
}

// IsCurrent reports whether a reader with Follow and Stale would get a result again, and how old that is. It
// counts as such a reader.
func (r *Result) IsCurrent(now time.Time) (Staleness, bool) {
	w := r.Watch
	if w == nil || w.last != r.Version || w.state == idle {
		return Staleness{}, false
	}
	w.used = now
	return w.result(now).Staleness, w.isSettled(now) || (w.err != nil && w.hasStale(now))
}

// Lags returns for each lane of a datacenter how long ago the oldest proof is that a blocking query depends on.
func (t *Table) Lags(now time.Time, datacenter string) (lags [Lanes]time.Duration) {
	for _, w := range t.all {
		if w.key.Datacenter == datacenter && slices.ContainsFunc(w.readers, (*Reader).isVouchedFor) {
			lags[w.key.Lane] = max(lags[w.key.Lane], now.Sub(w.proof()))
		}
	}
	return lags
}

// For returns a result as the response to a request.
func (r *Result) For(req *Request) *Response {
	resp := r.Response
	resp.Staleness, resp.Lag, resp.Poll = r.Staleness, r.Lag, r.poll
	if r.Age > 0 && resp.IsStale() {
		resp.Header = resp.Header.Clone()
		resp.Header.Set(api.AgeHeader, strconv.FormatInt(r.Age.Milliseconds(), 10))
	}
	if req.Have == r.Sum {
		resp.Body, resp.Same = nil, true
	}
	return &resp
}

// sameButForAge reports whether two headers are equal, except for the age, which is no change of data.
func sameButForAge(a, b http.Header) bool {
	a, b = maps.Clone(a), maps.Clone(b)
	delete(a, api.AgeHeader)
	delete(b, api.AgeHeader)
	return maps.EqualFunc(a, b, slices.Equal)
}
