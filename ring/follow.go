package ring

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Follow keeps a hash ring of the node's LiveMembers, until ctx ends or the node is closed. node is a *hearsay.Node; [Of]
// takes a simulated node, too. The zone and the weight of each member are read from its metadata, as [Options] say. A new
// member is placed once its metadata has arrived, and a member that restarts keeps its place meanwhile.
//
// The functions in changed are called after the ring has changed, one after another, with the ring before and after.
// Use [Moves] there to find the keys to hand over. [Keeper.Ring] keeps following the members while a function runs.
// The next call then covers all changes of that time, so each call begins with the ring with which the previous call ended.
//
// Right after its start a node knows nobody, and the ring gives it all keys. Call WaitReady of the node before you act on
// the ring. Errors: [ErrOptions].
func Follow[D Node[view.Member]](ctx context.Context, node interface {
	Events(ctx context.Context) iter.Seq[view.Event]
	Discovery() D
}, opts Options, changed ...func(before, after *Ring),
) (*Keeper, error) {
	events := node.Events(ctx) // before the members are read, so that no change is missed
	members := node.Discovery()
	f, err := newFollower(ctx, members, placement.SourceOf(members), opts, changed)
	if err != nil {
		return nil, err
	}
	go func() {
		for e := range events {
			f.notify(e.Member.ID)
		}
	}()
	return f.Keeper, nil
}

// Source is what [Of] needs of a node. A hearsay.AnyNode is one, and so are real and simulated nodes.
type Source interface {
	LiveMembers() []view.Member
	LookupID(id member.NodeID) (view.Member, bool)
	LastMetaOf(id member.NodeID) map[string][]byte
	HandleEvents(ctx context.Context, f func(context.Context, view.Event))
}

// Of is [Follow] for any node, real or simulated. The functions in changed run as event handlers of the node. If node is
// a type of your own, the ring changes only between two calls of these functions.
func Of(ctx context.Context, node Source, opts Options, changed ...func(before, after *Ring)) (*Keeper, error) {
	f, err := newFollower(ctx, discovered{node}, placement.SourceOf(node), opts, changed)
	if err != nil {
		return nil, err
	}
	node.HandleEvents(ctx, func(_ context.Context, e view.Event) { f.notify(e.Member.ID) })
	f.Update() // what has changed before the subscription; the next event reports it
	return f.Keeper, nil
}

// follower calls functions when the ring of a keeper has changed.
type follower struct {
	*Keeper
	changed  []func(before, after *Ring)
	reported *Ring // the last ring that the functions were given
}

func newFollower(ctx context.Context, node Node[view.Member], source placement.Source, opts Options, changed []func(before, after *Ring)) (*follower, error) {
	k, err := newKeeper(node, source, memberOf, opts)
	if err != nil {
		return nil, err
	}
	if source != nil {
		k.follows = func() bool { return ctx.Err() == nil }
	}
	return &follower{Keeper: k, changed: changed, reported: k.Ring()}, nil
}

func memberOf(m view.Member) Member {
	return Member{ID: m.ID, Epoch: member.Epoch(m.Epoch), State: m.State}
}

// notify handles an event about a member. The ID is zero after a Resync and for partitions, which stands for all members.
func (f *follower) notify(id member.NodeID) {
	if f.source == nil {
		f.Update(id)
	}
	before, after := f.reported, f.Ring()
	if before == after {
		return
	}
	f.reported = after
	for _, call := range f.changed {
		call(before, after)
	}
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
