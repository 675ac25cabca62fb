package hearsay

import (
	"context"
	"errors"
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
// loaded. A slow reader gets only the latest state.
//
// The first call makes the node ask a member for all that it has. Until that has arrived, the node
// publishes the metadata "hearsay/loading", so that others do not load from it.
//
// If no member is loaded, the node waits up to 30 s for its seeds and [Config.PeerNames]. It then
// counts as loaded, unless it is alone although it has seeds other than itself. Such a first node
// loads again if it later meets a cluster that knows more. A node without facts or peers of an earlier run
// is never first while [Node.LackedKey] shows that its cluster exists.
func (n *Node) Loading(ctx context.Context) iter.Seq[error] {
	n.loader.start.Do(func() {
		n.driver.Read(func(l *driver.Loop) {
			n.loader.blank = l.Machine.SharedRoots().Context == 0 && len(n.loader.peers) == 0
		})
		machine := loading.New(n.driver.Now())
		n.loader.state.Store(&loadState{err: ErrClosed, replaced: make(chan struct{})})
		if pause := n.load(machine); pause > 0 {
			go n.keepLoading(machine, pause)
		}
	})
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

// loader is the part of a node that [Node.Loading] starts.
type loader struct {
	peers []string
	blank bool // the node had no facts or peers when it began to load; what clients write later makes it no member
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
		machine.Refuse(lacked && n.loader.blank)
		d = l.Lens.Load(l.Now(), machine, l.NoSeed(), n.loader.peers, l.Step)
		if pause = loadEvery; l.Machine.Live() < 2 && (d.Err == nil || loading.Allows(d.Err, loading.Facts)) {
			pause = aloneEvery
		}
		if d.Err == nil {
			l.PublishMembers()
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
