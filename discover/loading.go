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
// [Services.Find], [Services.All] and [Services.Names] wait while the node is loading. If it makes no progress for 30 s,
// as when its seeds are down, they return what it has, which may be incomplete. If that is nothing, they wait until the
// node has loaded or is closed, because an empty result would say that the service has no instances.
func (s *Services) Loading() error { return s.catalog.Loading() }

// Stalled is [Services.Loading] for a node that is not worth waiting for: it has made no progress for 30 s, or it
// has ended. For one that is loaded, or still getting on, it returns nil.
func (s *Services) Stalled() error {
	if err := s.catalog.Loading(); door.Allows(err, door.ShowsEverything) || hasEnded(err) {
		return err
	}
	return nil
}

func hasEnded(loading error) bool {
	return errors.Is(loading, hearsay.ErrClosed) || errors.Is(loading, hearsay.ErrLeft)
}

// stalledEvery is how often a waiting call looks whether the node has stopped making progress.
const stalledEvery = 100 * time.Millisecond

// whenLoaded returns the result of read as soon as [Services.Loading] allows it, or ctx has ended.
func whenLoaded[T any](ctx context.Context, s *Services, read func() []T) []T {
	for waits := true; waits; {
		loading := s.catalog.Loading()
		if loading == nil || hasEnded(loading) {
			break
		}
		if door.Allows(loading, door.ShowsEverything) {
			if part := read(); len(part) > 0 {
				return part
			}
		}
		pause, cancel := context.WithTimeout(ctx, stalledEvery)
		s.catalog.WaitSynced(pause)
		waits = pause.Err() != nil && ctx.Err() == nil // otherwise the catalogue is loaded or closed, or ctx has ended
		cancel()
	}
	return read()
}
