package hearsay

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/loading"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
)

// Loading reports whether the node knows what its cluster knew when it started: the members, their
// metadata and the shared facts. The sequence has the present state and then its changes: nil when
// the node is loaded, and otherwise the reason. It ends when the node will stay loaded, with ctx, or
// when the node leaves or is closed; the last reason is then [ErrLeft] or [ErrClosed], unless it was
// loaded. A slow reader gets only the latest state. Most programs need only [Node.WaitReady].
//
// The first call makes the node ask a member for all that it has. Until that has arrived, the node
// publishes the metadata "hearsay/loading", so that others do not load from it.
//
// If no member is loaded, the node waits up to 30 s from its start for its seeds and [Config.PeerNames]. It then
// counts as loaded, unless it is alone although it has seeds other than itself, even if their names do not exist, unless it has peers or facts of an earlier run. Such a first node
// loads again if it later meets a cluster that knows more. A node without facts or peers of an earlier run
// is never first while [Node.LackedKey] shows that its cluster exists.
func (n *Node) Loading(ctx context.Context) iter.Seq[error] {
	n.loader.start.Do(n.beginLoading)
	return func(yield func(error) bool) {
		for s := n.loader.state.Load(); yield(s.err) && !s.final; s = n.loader.state.Load() {
			select {
			case <-s.replaced:
			case <-ctx.Done():
				return
			}
		}
	}
}

// Ready returns nil if the node may serve: it has finished its initial sync, or it is the first of its
// cluster. Otherwise it returns the reason of [Node.Loading], which is [ErrAlone] while no member has answered.
// The first call of either begins the sync. Use [Node.WaitReady] unless you must not block.
//
// A node whose seeds are names that do not exist is ready, since in Kubernetes a name may exist only
// once a pod is. It is not loaded, so it cannot tell that a key does not exist. Such a node, and a
// first one, are not ready while they sync from a cluster that they meet later. Any other node stays ready.
func (n *Node) Ready() error {
	n.loader.start.Do(n.beginLoading)
	return n.readiness(n.loader.state.Load().err)
}

// WaitReady waits until [Node.Ready] returns nil. Before that, members, their metadata and shared
// facts may be missing. The error is [ErrClosed], [ErrLeft], or that of the context together with the
// reason why the node is not ready.
func (n *Node) WaitReady(ctx context.Context) (err error) {
	for unloaded := range n.Loading(ctx) {
		if err = n.readiness(unloaded); err == nil {
			return nil
		}
	}
	if errors.Is(err, ErrAlone) {
		n.driver.Read(func(l *driver.Loop) { err = errors.Join(err, l.SeedError()) })
	}
	return fmt.Errorf("wait for the initial sync: %w", errors.Join(ctx.Err(), err))
}

// readiness turns the reason why the node is not loaded into the reason why it is not ready.
func (n *Node) readiness(unloaded error) error {
	switch {
	case unloaded == nil || errors.Is(unloaded, loading.ErrNoName):
		return nil
	case errors.Is(unloaded, loading.ErrPeers) && !n.driver.Ready():
		return ErrAlone
	}
	return unloaded
}

func (n *Node) beginLoading() {
	n.driver.Read(func(l *driver.Loop) {
		n.loader.blank = l.Machine.SharedRoots().Context == 0 && len(n.loader.peers) == 0
	})
	machine := loading.New(0) // the driver's time begins at the start
	n.loader.state.Store(&loadState{err: ErrClosed, replaced: make(chan struct{})})
	if pause := n.load(machine); pause > 0 {
		go n.keepLoading(machine, pause)
	}
}

// loader is the part of a node that [Node.Loading] starts.
type loader struct {
	peers []string // whom the node expects, by name
	blank bool     // the node had no facts or peers when it began to load; what clients write later makes it no member
	start sync.Once
	state atomic.Pointer[loadState]
}

// refused reports whether the node waits outside a cluster whose key it lacks.
func (l *loader) refused() bool {
	s := l.state.Load()
	return s != nil && errors.Is(s.err, loading.ErrRefused)
}

// loadState is a decision as readers see it.
type loadState struct {
	err      error
	final    bool
	replaced chan struct{} // closed when there is a newer state
}

const (
	// loadEvery is how often a node that is loading looks how far it has got. Its first reads wait
	// up to that much longer than they must.
	loadEvery = 20 * time.Millisecond
	// loadShare is added for each member, since a look reads all of them. It is some twenty times what that takes.
	loadShare = 25 * time.Microsecond
	// aloneEvery is the same for a node that waits for members, which it may do for ever.
	aloneEvery = 100 * time.Millisecond
)

func (n *Node) keepLoading(machine *loading.Machine, pause time.Duration) {
	for ; pause > 0; pause = n.load(machine) {
		select {
		case <-time.After(pause):
		case <-n.Done():
		}
	}
}

// load makes one step, and returns the pause until the next one; 0 if there is none.
func (n *Node) load(machine *loading.Machine) (pause time.Duration) {
	var d loading.Decision
	err := n.driver.Write(context.Background(), func(l *driver.Loop) error {
		_, lacked := n.LackedKey()
		machine.Refused, machine.Unnamed = lacked && n.loader.blank, l.NoAddress()
		d = l.Lens.Load(l.Now(), machine, l.NoSeed(), n.loader.peers, l.Step)
		pause = loadEvery + time.Duration(l.Machine.Len())*loadShare
		if l.Machine.Live() < 2 && (d.Err == nil || loading.Allows(d.Err, loading.Facts)) {
			pause = aloneEvery
		}
		if d.Err == nil {
			l.DeliverEvents()
			l.PublishFacts()
		}
		return nil
	})
	old := n.loader.state.Load()
	if err != nil { // the node has left or is closed
		if d.Final = true; old.err != nil {
			d.Err = loading.Error{Cause: err}
		}
	}
	if old.err != d.Err || d.Final { //nolint:errorlint // the errors of a decision are plain values
		n.loader.state.Store(&loadState{d.Err, d.Final, make(chan struct{})})
		close(old.replaced)
	}
	if d.Final {
		return 0
	}
	return pause
}
