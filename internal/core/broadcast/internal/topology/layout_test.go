package topology

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestSpansWithinSpans(t *testing.T) {
	for _, tt := range []struct {
		inner, outer wire.Span
		want         bool
	}{
		{wire.Span{After: 2, To: 5}, wire.Span{After: 1, To: 9}, true},
		{wire.Span{After: 1, To: 9}, wire.Span{After: 1, To: 9}, true},
		{wire.Span{After: 1, To: 9}, wire.Span{After: 2, To: 9}, false},
		{wire.Span{After: 1, To: 9}, wire.Span{After: 1, To: 8}, false},
		{wire.Span{After: 9, To: 1}, wire.Span{After: 8, To: 2}, true}, // around the end
		{wire.Span{After: 9, To: 1}, wire.Span{After: 1, To: 9}, false},
		{wire.Span{After: 7, To: 7}, wire.Span{After: 1, To: 9}, false}, // the whole ring
		{wire.Span{After: 1, To: 9}, wire.Span{After: 7, To: 7}, true},
	} {
		if Within(tt.inner, tt.outer) != tt.want {
			t.Errorf("%v within %v: not %v", tt.inner, tt.outer, tt.want)
		}
	}
}

// The pieces of a plan cover their span without overlaps. So each other member lies in exactly one, even if
// the node that makes the plan does not know it.
func TestPlansTileTheRing(t *testing.T) {
	for _, n := range []int{26, 100, 1000, 5000} {
		d := layoutOf(clusterOf(n), nil)
		at := position(d.self)
		plan := d.cut(planKey{span: wire.Span{After: at, To: at}, fanout: 1000})
		after := at
		reached := 0
		for _, p := range plan {
			if p.Span.After != after {
				t.Fatalf("n=%d: a gap at %x", n, after)
			}
			after = p.Span.To
			reached += len(d.Members(p.Span))
			if !Within(wire.Span{After: position(p.To) - 1, To: position(p.To)}, p.Span) {
				t.Fatalf("n=%d: the delegate is outside its span", n)
			}
		}
		if after != at-1 || reached != n-1 {
			t.Errorf("n=%d: %d pieces of %d members, the last ends at %x", n, len(plan), reached, after)
		}
	}
}

func TestFanouts(t *testing.T) {
	for _, tt := range []struct{ n, depth, limit, want int }{
		{0, 0, 100, 0},
		{24, 0, 100, 24},
		{25, 0, 100, 5},
		{1000, 0, 100, 32},
		{4096, 0, 100, 64},
		{4097, 0, 100, 17},
		{96, 1, 100, 96},
		{97, 1, 100, 10},
		{24, 0, 3, 3},
		{1000, 1, 3, 3},
	} {
		if got := fanout(tt.n, tt.depth, tt.limit); got != tt.want {
			t.Errorf("fanout%v = %d", tt, got)
		}
	}
}

type cluster []effect.Contact

func (c cluster) Version() uint64        { return uint64(len(c)) }
func (c cluster) Live() []effect.Contact { return c }
func (c cluster) Count() int             { return len(c) }

func clusterOf(n int) cluster {
	c := make(cluster, n)
	for i := range c {
		binary.BigEndian.PutUint64(c[i].ID[:], scramble(uint64(i)))
	}
	slices.SortFunc(c, func(a, b effect.Contact) int { return a.ID.Compare(b.ID) })
	return c
}

// layoutOf returns the layout of the member in the middle of a cluster.
func layoutOf(c cluster, place func(member.NodeID) Place) *Layout[member.NodeID] {
	l := New(c[len(c)/2].ID, place, func(peer effect.Contact) member.NodeID { return peer.ID })
	l.Refresh(1, c)
	return &l
}

func TestAPlanFollowsTheMemberList(t *testing.T) {
	c := clusterOf(10)
	l := layoutOf(c, nil)
	for _, n := range []int{10, 8} {
		l.Refresh(1, c[:n])
		if got := len(l.Plan(Message{Chunk: NoChunk}, Whole(l.self, 0))); got != n-1 {
			t.Fatalf("%d targets among %d members", got, n)
		}
	}
}

func TestThePartsAroundAMemberLeaveOutOnlyThatMember(t *testing.T) {
	c := clusterOf(6)
	l := layoutOf(c, nil)
	var got []int
	for part := range Around(Whole(l.self, 0), c[0].ID) {
		got = append(got, l.Members(part)...)
	}
	if want := []int{4, 5, 1, 2}; !slices.Equal(got, want) {
		t.Fatalf("members %v, want %v", got, want)
	}
}

func TestAMemberThatMovesIsInBothZonesForAWhile(t *testing.T) {
	c := clusterOf(8)
	l := layoutOf(c, func(id member.NodeID) Place {
		if id == c[0].ID {
			return Place{Zone: "b", Former: "a", Since: 1}
		}
		return Place{Zone: "a"}
	})
	isIn := func(zone string) bool { return slices.Contains(l.Members(Whole(l.self, wire.ZoneOf(zone))), 0) }
	if !isIn("a") || !isIn("b") {
		t.Fatalf("during the move: %v", l.Zones())
	}
	l.Refresh(member.Time(1).Add(moveTime), c)
	if isIn("a") || !isIn("b") {
		t.Fatalf("after the move: %v", l.Zones())
	}
}
