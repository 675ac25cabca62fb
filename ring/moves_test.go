package ring

import (
	"fmt"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestMovesAreTheKeysWhoseHomesHaveChanged(t *testing.T) {
	var members []Member
	for i := range byte(8) {
		members = append(members, Member{ID: member.NodeID{i + 1}, Zone: fmt.Sprint(i % 3), State: member.Alive})
	}
	for _, sets := range [][2][]Member{{nil, members[:1]}, {members[:1], members[:5]}, {members[:6], members[2:]}, {members, members}} {
		before, err := New(Options{}, sets[0])
		if err != nil {
			t.Fatal(err)
		}
		after := before.With(sets[1])
		for _, m := range members {
			gained, lost := Moves(before, after, m.ID)
			for k := range 500 {
				key := fmt.Append(nil, k)
				_, was := before.Replicas(key).Homes().Find(m.ID)
				_, is := after.Replicas(key).Homes().Find(m.ID)
				if gained.Contains(key) != (is && !was) || lost.Contains(key) != (was && !is) {
					t.Fatalf("from %d to %d members, key %d: home before %v, after %v", before.Len(), after.Len(), k, was, is)
				}
			}
		}
	}
}

func BenchmarkMoves(b *testing.B) {
	for _, size := range []int{100, 1000} {
		b.Run(fmt.Sprint(size, " members"), func(b *testing.B) {
			members := cluster(size+1, 3)
			before, after := mustNew(b, Options{}, members[:size]), mustNew(b, Options{}, members)
			for b.Loop() {
				Moves(before, after, members[0].ID)
			}
		})
	}
}
