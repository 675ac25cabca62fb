package discover

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/core/catchup"
)

// Loading returns nil if the node has the catalogue of its cluster, and otherwise the reason.
//
// [Services.Find], [Services.All] and [Services.Names] wait while the node is loading. If it makes
// no progress for 30 s, as when its seeds are down, they return what it has: call Loading to tell
// that from a complete answer.
func (s *Services) Loading() error { return s.catalog.Loading() }

// stalledEvery is how often a waiting call looks whether the node has stopped making progress.
const stalledEvery = 100 * time.Millisecond

func (s *Services) awaitLoaded() {
	for waits := true; waits; {
		if err := s.catalog.Loading(); catchup.Allows(err, catchup.Everything) || errors.Is(err, hearsay.ErrClosed) || errors.Is(err, hearsay.ErrLeft) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), stalledEvery)
		s.catalog.WaitSynced(ctx)
		waits = ctx.Err() != nil // otherwise the catalogue is loaded or closed
		cancel()
	}
}
