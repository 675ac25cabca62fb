package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/loading"
)

// How long a request waits for an agent that is loading. Most agents are loaded within a second. Few
// clients of the key-value store retry, so they wait until an agent without members shows its disk.
const (
	catalogueWait = time.Second
	factsWait     = loading.FactsAfter + 200*time.Millisecond
)

// reasonEvery is how often a waiting request asks why the agent is not loaded.
const reasonEvery = 50 * time.Millisecond

// loadingWait returns how long a request for some data waits.
func loadingWait(from source) time.Duration {
	if from.shows == loading.Everything {
		return catalogueWait
	}
	return factsWait
}

// unloaded returns why the agent is not loaded; nil if it is.
func (b *backend) unloaded() error {
	if b.cfg.Catalog == nil {
		return nil
	}
	return b.cfg.Catalog.Loading()
}

func notLoaded(cause error) error {
	return refuse(http.StatusInternalServerError, api.ReasonNotReady, "the agent is not loaded: "+cause.Error())
}

// holdStream is for a stream of facts that is open while the agent loads, since its readers follow it
// for long and may not ask again. It gives the reason in a header, and returns a function that waits
// until a read of the same facts would be answered: the agent is loaded, or may show its disk and
// hasFacts finds some. That function reports false if the request or the agent ends first.
func (b *backend) holdStream(w http.ResponseWriter) (wait func(ctx context.Context, hasFacts func() bool) bool) {
	err := b.unloaded()
	if err == nil {
		return func(context.Context, func() bool) bool { return true }
	}
	needs := someFacts
	if out, is := w.(*vouchedWriter); is {
		needs.whole = out.needs().whole
	}
	w.Header().Add(api.ProblemHeader, "the first list may be late or incomplete: "+err.Error())
	return func(ctx context.Context, hasFacts func() bool) bool {
		return b.awaitLoaded(ctx, func(err error) bool { return needs.allows(err) && hasFacts() })
	}
}

// awaitLoaded waits until the agent is loaded, or enough accepts the reason why it is not. It reports
// false if ctx or the agent ends first.
func (b *backend) awaitLoaded(ctx context.Context, enough func(error) bool) bool {
	c := b.cfg.Catalog
	for err := c.Loading(); err != nil && !enough(err); err = c.Loading() {
		pause, cancel := context.WithTimeout(ctx, reasonEvery)
		closed := !c.WaitSynced(pause) && pause.Err() == nil
		if cancel(); closed || ctx.Err() != nil {
			return false
		}
	}
	return true
}
