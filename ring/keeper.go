package ring

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Node is what a [Keeper] reads members from; M is the type that it has for a member. A
// *hearsay.Node and its Discovery are a Node[hearsay.Member], those of the simulator a
// Node[sim.Member]. This package imports neither.
type Node[M any] interface {
	Members() []M
	LookupID(id member.NodeID) (M, bool)
	MetaOf(id member.NodeID) map[string][]byte
}

// Keeper holds the newest ring of the members that a node knows. Its methods are safe for
// concurrent use. Most programs get one from [Follow].
type Keeper struct {
	everybody func() []Member
	lookup    func(member.NodeID) (Member, bool)

	ring atomic.Pointer[Ring]
	mu   sync.Mutex // held by Update
}

// NewKeeper returns a keeper of the ring of all members that the node knows. describe returns
// the ID, Epoch and State of a member; its zone and weight are read from its metadata. Subscribe
// to the events of the node first, and call [Keeper.Update] for each of them. Errors:
// [ErrOptions].
func NewKeeper[M any](node Node[M], describe func(M) Member, opts Options) (*Keeper, error) {
	empty, err := New(opts, nil)
	if err != nil {
		return nil, err
	}
	opts = empty.opts
	read := func(m M) Member {
		on := describe(m)
		if on.State.Gone() { // it has no metadata
			return on
		}
		return opts.read(on, node.MetaOf(on.ID))
	}
	k := &Keeper{
		everybody: func() []Member {
			var all []Member
			for _, m := range node.Members() {
				all = append(all, read(m))
			}
			return all
		},
		lookup: func(id member.NodeID) (Member, bool) {
			m, known := node.LookupID(id)
			if !known {
				return Member{}, false
			}
			return read(m), true
		},
	}
	k.ring.Store(empty)
	k.Update()
	return k, nil
}

// Ring returns the newest ring. It takes no lock.
func (k *Keeper) Ring() *Ring { return k.ring.Load() }

// Update reads some members again, and replaces the ring if they have changed. Call it with the
// member of each event. Without any ID, or with a zero one, as a Resync has, it reads all
// members. It returns the ring before and after; they are the same if nothing has changed. It
// reads metadata from the node, so it must not be called where the node waits for the caller.
func (k *Keeper) Update(about ...member.NodeID) (before, after *Ring) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before = k.ring.Load()
	members := k.look(before, about)
	after = before.With(members)
	k.ring.Store(after)
	return before, after
}

func (k *Keeper) look(r *Ring, about []member.NodeID) []Member {
	if len(about) == 0 || slices.ContainsFunc(about, member.NodeID.IsZero) {
		return k.everybody()
	}
	members := make([]Member, 0, len(r.members)+len(about))
	for _, m := range r.members {
		if !slices.Contains(about, m.ID) {
			members = append(members, m)
		}
	}
	for _, id := range about {
		if m, known := k.lookup(id); known {
			members = append(members, m)
		}
	}
	return members
}

// Follow keeps the ring of the members that a node may talk to, until ctx ends or the node is
// closed. node is a *hearsay.Node; [Of] takes a simulated one, too. The zone and the weight of each
// member are read from its metadata, as [Options] say. After each change of the ring the functions in changed are called,
// one after another, with the ring before and after it.
//
// Right after its start a node knows nobody, and the ring gives it all keys. Call WaitReady of
// the node before you act on the ring. Errors: [ErrOptions].
func Follow[D Node[view.Member]](ctx context.Context, node interface {
	Events(ctx context.Context) iter.Seq[view.Event]
	Discovery() D
}, opts Options, changed ...func(before, after *Ring),
) (*Keeper, error) {
	events := node.Events(ctx) // before the members are read, so that no change is missed
	k, err := NewKeeper(node.Discovery(), memberOf, opts)
	if err != nil {
		return nil, err
	}
	go func() {
		for e := range events {
			k.notify(&e, changed)
		}
	}()
	return k, nil
}

func memberOf(m view.Member) Member {
	return Member{ID: m.ID, Epoch: member.Epoch(m.Epoch), State: m.State}
}

// notify updates the ring after an event, and calls some functions if it has changed.
func (k *Keeper) notify(e *view.Event, changed []func(before, after *Ring)) {
	before, after := k.Update(e.Member.ID) // the ID is zero after a Resync and for partitions, which stands for all members
	for _, f := range changed {
		if before != after {
			f(before, after)
		}
	}
}

// Source is what [Of] needs of a node. A hearsay.AnyNode is one, and so are real and simulated nodes.
type Source interface {
	LiveMembers() []view.Member
	LookupID(id member.NodeID) (view.Member, bool)
	LastMetaOf(id member.NodeID) map[string][]byte
	HandleEvents(ctx context.Context, f func(context.Context, view.Event))
}

// Of is [Follow] for any node, real or simulated. The functions in changed run as event handlers of
// the node.
func Of(ctx context.Context, node Source, opts Options, changed ...func(before, after *Ring)) (*Keeper, error) {
	k, err := NewKeeper(discovered{node}, memberOf, opts)
	if err != nil {
		return nil, err
	}
	node.HandleEvents(ctx, func(_ context.Context, e view.Event) { k.notify(&e, changed) })
	k.Update() // what has changed before the subscription
	return k, nil
}

// discovered shows the members of a source that a program may talk to.
type discovered struct{ Source }

func (d discovered) Members() []view.Member { return d.LiveMembers() }

func (d discovered) LookupID(id member.NodeID) (view.Member, bool) {
	if m, known := d.Source.LookupID(id); known {
		return m.Discovered()
	}
	return view.Member{}, false
}

func (d discovered) MetaOf(id member.NodeID) map[string][]byte { return d.LastMetaOf(id) }
