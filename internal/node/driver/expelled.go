package driver

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// KeyProof says that a node has proven a ring key.
type KeyProof struct {
	Node member.NodeID
	Key  seal.KeyID
}

// expelled are the nodes with which this node exchanges nothing, whatever keys they have. The machine does
// not know of them: to it they are silent.
type expelled struct {
	ids atomic.Pointer[[]member.NodeID] // sorted; nil if there are none

	mu     sync.Mutex
	proofs map[KeyProof]bool // since the last call of SetExpelled
}

// set replaces the list, and reports whether that has changed it.
func (e *expelled) set(ids []member.NodeID) (changed bool) {
	if len(ids) == 0 {
		return e.ids.Swap(nil) != nil
	}
	sorted := slices.SortedFunc(slices.Values(ids), member.NodeID.Compare)
	old := e.ids.Swap(&sorted)
	return old == nil || !slices.Equal(*old, sorted)
}

func (e *expelled) has(id member.NodeID) bool {
	ids := e.ids.Load()
	if ids == nil {
		return false
	}
	_, found := slices.BinarySearchFunc(*ids, id, member.NodeID.Compare)
	return found
}

// refuse is [seal.Config].Refuse.
func (e *expelled) refuse(peer member.NodeID, proven seal.KeyID) bool {
	if !e.has(peer) {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.proofs == nil {
		e.proofs = make(map[KeyProof]bool)
	}
	e.proofs[KeyProof{peer, proven}] = true
	return true
}

type expelledKey struct{}

// WithExpelled returns a context for [New], with which the driver refuses some nodes from its first packet on.
func WithExpelled(ctx context.Context, ids []member.NodeID) context.Context {
	return context.WithValue(ctx, expelledKey{}, ids)
}

func expelledIn(ctx context.Context) []member.NodeID {
	ids, _ := ctx.Value(expelledKey{}).([]member.NodeID)
	return ids
}

// SetExpelled replaces the nodes that the driver refuses, and closes their streams. It returns the keys that refused nodes
// have proven since the last call.
func (d *Driver) SetExpelled(ids []member.NodeID) []KeyProof {
	if d.expelled.set(ids) {
		d.streams.CloseRefused()
		d.Connections.CloseRefused()
	}
	e := &d.expelled
	e.mu.Lock()
	defer e.mu.Unlock()
	proofs := slices.Collect(maps.Keys(e.proofs))
	e.proofs = nil
	return proofs
}
