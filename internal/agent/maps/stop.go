package maps

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	// stopTimeout is how long a stop waits for maps. With the default leave-timeout, it fits into the 30 s that Kubernetes allows.
	stopTimeout = 20 * time.Second
	// handOverTimeout ends a hand-over that has stalled. It is enough for many gigabytes.
	handOverTimeout = 10 * time.Minute
)

// Close closes the agent's shares for a stop, from which it is expected back with its files. It takes 20 s at most, which also
// bounds a hand-over that is under way. The error is that of [shard.Map.Close].
func (s *Maps) Close() error {
	defer time.AfterFunc(stopTimeout, s.giveUp).Stop()
	s.StopOpening()
	return each(s.openShares(), func(m *shard.Map[[]byte]) error { return m.Close(s.closeCtx) })
}

// CheckHeirs returns an error that wraps [shard.ErrLastCopy] if a hand-over cannot succeed now.
func (s *Maps) CheckHeirs() (err error) {
	for _, one := range s.shares {
		switch state := one.state.Load(); {
		case one.Cache, state.err != nil:
		case state.open == nil:
			err = errors.Join(err, fmt.Errorf("the files of map %q are still being read, so %w", one.Name, shard.ErrLastCopy))
		case state.open.Stats().Keys > 0 && !inside.HasHeir(state.open):
			err = errors.Join(err, fmt.Errorf("no other running agent holds map %q, or only in memory, so %w", one.Name, shard.ErrLastCopy))
		}
	}
	return err
}

// HandOver gives all keys to the other holders, because the agent will not return, and closes its shares. If some keys stay behind, the
// error wraps [shard.ErrLastCopy]. An agent that does not leave after all must call reopen.
func (s *Maps) HandOver() (reopen func(), err error) {
	ctx, cancel := context.WithTimeout(s.closeCtx, handOverTimeout)
	defer cancel()
	open := s.openShares()
	err = each(open, func(m *shard.Map[[]byte]) error { return inside.HandOver(ctx, m) })
	return func() {
		for one := range open {
			s.open(one)
		}
	}, err
}

func (s *Maps) openShares() map[*share]*shard.Map[[]byte] {
	open := map[*share]*shard.Map[[]byte]{}
	for _, one := range s.shares {
		if m := one.state.Load().open; m != nil {
			open[one] = m
		}
	}
	return open
}

// each calls f for some maps at the same time, and joins the errors.
func each(open map[*share]*shard.Map[[]byte], f func(*shard.Map[[]byte]) error) (err error) {
	var mu sync.Mutex
	var running sync.WaitGroup
	for _, m := range open {
		running.Go(func() {
			errOne := f(m)
			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, errOne)
		})
	}
	running.Wait()
	return err
}
