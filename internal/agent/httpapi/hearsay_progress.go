package httpapi

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// runningRestores counts the steps of the restores that have an ID. Their clients ask in a request of its own, since
// proxies hold back the beginning of a response, and some fail at an interim one.
type runningRestores struct {
	steps sync.Map // *atomic.Uint64 by ID
}

// begin returns the functions that note a step of a request, and its end.
func (all *runningRestores) begin(r *http.Request) (step, end func()) {
	id, steps := r.Header.Get(api.RestoreHeader), new(atomic.Uint64)
	if id != "" {
		all.steps.Store(id, steps)
	}
	return func() { steps.Add(1) }, func() { all.steps.CompareAndDelete(id, steps) }
}

func (all *runningRestores) progress(w http.ResponseWriter, r *http.Request) error {
	steps, runs := all.steps.Load(r.PathValue("id"))
	if !runs {
		return ok(w, api.RestoreProgress{})
	}
	return ok(w, api.RestoreProgress{Running: true, Steps: steps.(*atomic.Uint64).Load()})
}

// steppingReader notes a step after each read.
type steppingReader struct {
	io.Reader
	step func()
}

// Read implements io.Reader.
func (r steppingReader) Read(into []byte) (int, error) {
	defer r.step()
	return r.Reader.Read(into)
}
