package ring

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
)

// listing is a node whose members and table a test sets.
type listing struct {
	members []Member
	table   placement.Table
	edition uint64
	// meanwhile, if set, runs once between a read of the members and the next read of the table.
	meanwhile func()
}

func (l *listing) Members() []Member {
	members, f := l.members, l.meanwhile
	if f != nil {
		l.meanwhile = nil
		f()
	}
	return members
}

func (l *listing) LookupID(id member.NodeID) (Member, bool) {
	for _, m := range l.members {
		if m.ID == id {
			return m, true
		}
	}
	return Member{ID: id, State: member.Alive}, false
}

func (*listing) MetaOf(member.NodeID) map[string][]byte { return nil }
func (*listing) Refresh(placement.Keys)                 {}
func (l *listing) Table(placement.Keys) placement.Table { return l.table }
func (l *listing) Edition() uint64                      { return l.edition }

func (l *listing) list(ids ...member.NodeID) {
	l.members, l.table = nil, placement.Table{}
	for _, id := range ids {
		l.members = append(l.members, Member{ID: id, Epoch: 1, State: member.Alive})
		l.table[id] = placement.Values{Epoch: 1, Kept: true}
	}
	l.edition++
}

func keeperOf(t *testing.T, node *listing, source placement.Source, opts Options) *Keeper {
	t.Helper()
	k, err := newKeeper(node, source, func(m Member) Member { return m }, opts)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestAForgottenMemberLeavesTheRing(t *testing.T) {
	for _, about := range []member.NodeID{{2}, {}} { // a Resync has no member
		node := new(listing)
		node.list(member.NodeID{1}, member.NodeID{2})
		k := keeperOf(t, node, nil, Options{})
		node.list(member.NodeID{1})
		if _, after := k.Update(about); after.Len() != 1 {
			t.Errorf("after an event about %v, the ring has %v", about, after.Members())
		}
	}
}

func TestAnUpdateKeepsAMemberInItsGracePeriod(t *testing.T) {
	node := new(listing)
	node.list(member.NodeID{1}, member.NodeID{2})
	k := keeperOf(t, node, node, Options{Grace: time.Minute})
	node.members = node.members[:1]
	if _, after := k.Update(member.NodeID{2}); after.Len() != 2 {
		t.Errorf("the ring has %v", after.Members())
	}
}

func TestARingDoesNotMixTwoMoments(t *testing.T) {
	node := new(listing)
	k := keeperOf(t, node, node, Options{})
	k.follows = func() bool { return true }
	node.list(member.NodeID{1})
	node.meanwhile = func() { node.list(member.NodeID{2}) }
	if r := k.Ring(); r.Len() != 1 {
		t.Errorf("one member has replaced another, and the ring has %v", r.Members())
	}
}
