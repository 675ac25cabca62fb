package maps

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/shard"
)

// share is the agent's part of a map in its configuration.
type share struct {
	Config
	state   atomic.Pointer[state]
	read    atomic.Int64 // bytes of its files
	startup startup
}

// state is how far a share has come. While its files are being read, open and err are nil.
type state struct {
	open *shard.Map[[]byte]
	err  error // why it is not open; [shard.ErrClosed] after an orderly end

	counter counter // declared on open
}

// open reads the files of a share, and then holds it, in the background.
func (s *Maps) open(one *share) {
	s.openMu.Lock()
	defer s.openMu.Unlock()
	one.state.Store(&state{})
	s.opening.Go(func() {
		m, err := inside.Hold(s.openCtx, s.node, one.Name, one.options(), &one.read)
		opened := &state{open: m, err: err}
		if err == nil {
			opened.counter = declareCounter(m)
		}
		one.state.Store(opened)
		switch {
		case err == nil:
			go func() { one.state.CompareAndSwap(opened, &state{err: inside.AwaitEnd(m)}) }()
		case s.openCtx.Err() == nil:
			s.node.Logger().Error("cannot hold a map", "map", one.Name, "err", err)
		}
	})
}

// StopOpening gives up the maps whose files are still being read, so that none opens after the node has released its data directory.
func (s *Maps) StopOpening() {
	s.openMu.Lock()
	defer s.openMu.Unlock()
	s.stopOpening()
	s.opening.Wait()
}

// Fault says why the agent does not hold a map of its configuration.
type Fault struct {
	Name string
	Err  error // wraps [shard.ErrTaken] if programs hold the map
}

// Faults returns the maps that the agent should hold and does not. Those that it is still opening are not among them.
func (s *Maps) Faults() (all []Fault) {
	for _, one := range s.shares {
		err := one.state.Load().err
		hasEnded := errors.Is(err, shard.ErrClosed) || errors.Is(err, context.Canceled)
		if errors.Is(err, shard.ErrTaken) || (err != nil && !hasEnded) {
			all = append(all, Fault{one.Name, err})
		}
	}
	return all
}
