package discover

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

// Loading returns nil if the node has the catalogue of its cluster, and otherwise the reason.
//
// [Services.Find], [Services.All] and [Services.Names] wait while the node is loading. If it makes
// no progress for 30 s, as when its seeds are down, they return what it has: call Loading to tell
// that from a complete answer.
func (s *Services) Loading() error { return s.catalog.Loading() }

// Stalled is [Services.Loading] for a node that is not worth waiting for: it has made no progress for 30 s, or it
// has ended. For one that is loaded, or still getting on, it returns nil.
func (s *Services) Stalled() error {
	if err := s.catalog.Loading(); endsWaiting(err) {
		return err
	}
	return nil
}

func endsWaiting(loading error) bool {
	return door.Allows(loading, door.ShowsEverything) || errors.Is(loading, hearsay.ErrClosed) || errors.Is(loading, hearsay.ErrLeft)
}

// stalledEvery is how often a waiting call looks whether the node has stopped making progress.
const stalledEvery = 100 * time.Millisecond

func (s *Services) awaitLoaded() {
	for waits := true; waits; {
		if endsWaiting(s.catalog.Loading()) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), stalledEvery)
		s.catalog.WaitSynced(ctx)
		waits = ctx.Err() != nil // otherwise the catalogue is loaded or closed
		cancel()
	}
}
