// Package maps gives an agent the sharded maps of its cluster by name, as maps of raw bytes. The agent holds a share of those in its
// configuration. It connects to the others when a client asks for them, if agents hold them or all their programs expose them.
package maps

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/hinge"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/shard"
)

var inside = hinge.Open((*shard.Map[[]byte])(nil))

var (
	// ErrNotExposed means that programs hold a map, and that some of them keep its keys to themselves.
	ErrNotExposed = errors.New("the map is closed to agents, since not all of its programs have opened it with Exposed")
	// ErrUnknown means that no member has or had a map.
	ErrUnknown = errors.New("no member holds such a map")
)

// Maps are the maps of an agent. The methods are safe for concurrent use.
type Maps struct {
	node   *hearsay.Node
	shares []*share // in the order of the configuration

	openMu      sync.Mutex // held while opening is added to or waited for
	opening     sync.WaitGroup
	openCtx     context.Context // bounds the reading of files
	stopOpening context.CancelFunc
	closeCtx    context.Context // bounds all hand-overs
	giveUp      context.CancelFunc

	mu        sync.RWMutex
	connected map[string]Map // only maps that exist, so clients cannot make it grow
}

// Map is a map that clients may use at the moment. It must not be closed.
type Map struct {
	*shard.Map[[]byte]
	OfAgents bool // otherwise programs hold it
	counter  counter
}

// Start begins to hold some maps, and does not wait for their files. They end with the node, but [Maps.StopOpening] must come first.
func Start(node *hearsay.Node, held []Config) *Maps {
	s := &Maps{node: node, connected: map[string]Map{}}
	s.openCtx, s.stopOpening = context.WithCancel(context.Background())
	s.closeCtx, s.giveUp = context.WithCancel(context.Background())
	for _, cfg := range held {
		one := &share{Config: cfg}
		s.shares = append(s.shares, one)
		s.open(one)
		go s.watchStartup(one)
	}
	return s
}

// Lookup returns a map for one request, since its holders may change. It does not wait. The error wraps [ErrNotExposed],
// [ErrUnknown] or [shard.ErrUnavailable].
func (s *Maps) Lookup(name string) (Map, error) {
	m, err := s.lookup(name)
	if err != nil {
		return Map{}, fmt.Errorf("map %.100q: %w", name, err)
	}
	return m, nil
}

func (s *Maps) lookup(name string) (Map, error) {
	m, isOpening := s.held(name)
	isOwn := m.Map != nil || isOpening
	if m.Map == nil {
		var err error
		if m, err = s.connect(name, isOpening); err != nil {
			return Map{}, err
		}
	}
	switch inside.Access(m.Map) {
	case sharding.OfAgents:
		m.OfAgents = true
		return m, nil
	case sharding.Exposed:
		return m, nil
	case sharding.Closed:
		return Map{}, ErrNotExposed
	case sharding.Unheld:
	}
	if isOwn && s.node.Ready() == nil { // calls wait for this agent's own share
		m.OfAgents = true
		return m, nil
	}
	return Map{}, s.whyUnheld(name)
}

// held returns the agent's share of a map, if that is open.
func (s *Maps) held(name string) (_ Map, isOpening bool) {
	for _, one := range s.shares {
		if one.Name == name {
			state := one.state.Load()
			return Map{Map: state.open, counter: state.counter}, state.open == nil && state.err == nil
		}
	}
	return Map{}, false
}

// connect returns the connection to a map, and makes one if the map exists.
func (s *Maps) connect(name string, exists bool) (Map, error) {
	s.mu.RLock()
	m, isConnected := s.connected[name]
	s.mu.RUnlock()
	if isConnected {
		return m, nil
	}
	if !exists && !inside.IsKnown(s.node, name) {
		return Map{}, s.whyUnheld(name)
	}
	visited, err := inside.Visit(s.node, name)
	if err != nil {
		return Map{}, fmt.Errorf("%w: %w", shard.ErrUnavailable, err)
	}
	m = Map{Map: visited, counter: declareCounter(visited)}
	s.mu.Lock()
	first, isLate := s.connected[name]
	if !isLate {
		first, s.connected[name] = m, m
	}
	s.mu.Unlock()
	if isLate {
		_ = m.Close(context.Background()) // a connection always closes
	}
	return first, nil
}

// whyUnheld returns the error for a map of which no holder is in sight. It calls a map unknown only if the node would know of it.
func (s *Maps) whyUnheld(name string) error {
	if err := s.node.Ready(); err != nil {
		return fmt.Errorf("%w: %w", shard.ErrUnavailable, err)
	}
	for _, f := range s.Faults() {
		if f.Name == name {
			return fmt.Errorf("%w: %w", shard.ErrUnavailable, f.Err)
		}
	}
	if inside.IsKnown(s.node, name) {
		return fmt.Errorf("%w: none of the map's members is running", shard.ErrUnavailable)
	}
	return ErrUnknown
}
