package httpapi

import (
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// The limits on connections allow thousands of requests at once, which is too many for those that hold much memory.
const (
	// listingsMax is how many listings, backups and beginnings of watches an agent serves at once. Each holds up to 4 MB of pages.
	listingsMax = 24
	// largeWritesMax is how many values of more than smallValueMax bytes an agent writes at once. They take up to 16 MiB.
	largeWritesMax = 64
	smallValueMax  = 32 << 10
	// batchesMax is how many requests may read several keys at once, and how many may write or delete them. Each holds some megabytes.
	batchesMax = 32
)

// turns limits how many requests of one kind run at once. The others wait in the order of their arrival.
type turns struct {
	kind    string // in the plural, for errors
	running chan struct{}
}

func newTurns(kind string, limit int) turns { return turns{kind, make(chan struct{}, limit)} }

// take waits for a turn, but no longer than mapPatience. Unless it fails, the caller must call release.
func (t turns) take(r *http.Request) error {
	select {
	case t.running <- struct{}{}:
		return nil
	case <-r.Context().Done():
		return r.Context().Err()
	case <-time.After(mapPatience):
		return refuse(http.StatusServiceUnavailable, api.ReasonUnavailable, "the agent is busy with too many "+t.kind)
	}
}

func (t turns) release() { <-t.running }
