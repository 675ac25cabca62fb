package federation

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// The age of a response is that of the remote gateway's data, plus the time for which it has been kept
// without confirmation. A blocking query confirms a response only while that gateway stays current, so
// its probes tell when it no longer is, and the link then repeats the open queries. The new responses
// have other headers, which wakes all later stages.

// Staleness says how old a response may be. The zero value is a current one.
type Staleness struct {
	Age   time.Duration
	Cause string // as in [api.StaleHeader]
}

// isStale reports whether the agent that gave a response was not current.
func (r *Response) isStale() bool { return r.Header.Get(api.StaleHeader) != "" }

// currentAt returns when the data of a response that arrives now was last known to be current.
func (r *Response) currentAt(now time.Time) time.Time {
	millis, _ := strconv.ParseUint(r.Header.Get(api.AgeHeader), 10, 43) // 0 if there is none; a Duration has room for 43 bits
	return now.Add(-time.Duration(millis) * time.Millisecond)
}

// staleness returns how old the last response of a watch is. reached says whether the datacenter has
// just confirmed it.
func (w *watch) staleness(reached bool) Staleness {
	var s Staleness
	since := w.confirmed
	if w.last.isStale() {
		s.Cause, since = w.last.Header.Get(api.StaleHeader), w.currentAt
	}
	if !reached {
		s.Cause = api.StaleUnreachable
	}
	if s.Cause != "" {
		s.Age = max(time.Since(since), time.Millisecond)
	}
	return s
}

// withAge returns the header of a kept response with its present age.
func withAge(h http.Header, age time.Duration) http.Header {
	h = h.Clone()
	if h == nil {
		h = make(http.Header)
	}
	h.Set(api.AgeHeader, strconv.FormatInt(age.Milliseconds(), 10))
	return h
}

// sameButForAge reports whether two headers are equal, except for the age, which is no change of data.
func sameButForAge(a, b http.Header) bool {
	a, b = maps.Clone(a), maps.Clone(b)
	delete(a, api.AgeHeader)
	delete(b, api.AgeHeader)
	return maps.EqualFunc(a, b, slices.Equal)
}

// phase is a time in which a remote gateway stays current, or stays stale.
type phase struct {
	stale bool
	over  context.Context
	end   context.CancelFunc
}

// next returns the phase after a probe. p may be nil.
func (p *phase) next(stale bool) *phase {
	if p != nil {
		if p.stale == stale {
			return p
		}
		p.end()
	}
	over, end := context.WithCancel(context.Background())
	return &phase{stale, over, end}
}
