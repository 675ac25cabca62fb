package facts

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// aged returns the end of a round in which all know 1,000 writes of each writer. Each of the dead members,
// which follow the live ones, has died in another round.
func aged(live, dead, writers int) (*absent, map[wire.Ref]*knowledge, []Member) {
	var entries []byte
	parts := make(map[wire.Ref]*knowledge)
	for i := range writers {
		known := runs{{To: 1000}}
		parts[wire.Ref(i+1)] = &knowledge{common: known}
		entries = appendVector(entries, wire.Ref(i+1), known)
	}
	a, members := &absent{of: make(map[member.NodeID]proof)}, make([]Member, live+dead)
	for i := range members {
		binary.BigEndian.PutUint32(members[i].ID[:], uint32(i))
		a.of[members[i].ID] = proof{counted: true, common: &vector{entries}, agreed: &vector{entries}}
	}
	return a, parts, members
}

func TestManyDeadMembersTakeSeveralRoundsAndAllCount(t *testing.T) {
	const live, dead, writers = 3, 50, 1000
	a, parts, members := aged(live, dead, writers)
	if all := a.seenByAll(parts, members[:live], members); all != nil {
		t.Fatal("one round has read all proofs")
	}
	// Meanwhile a member has died that lacks writes of the first writer, and one has joined that lacks some of the second.
	lacking := appendVector(appendVector(appendVector(nil, 1, runs{{To: 7}}), 2, runs{{To: 1000}}), 3, runs{{To: 1000}})
	a.of[members[live-1].ID] = proof{counted: true, common: &vector{lacking}}
	parts[2] = &knowledge{common: runs{{To: 9}}}
	all := a.seenByAll(parts, members[:live-1], members)
	for ref, want := range map[wire.Ref]runs{1: {{To: 7}}, 2: {{To: 9}}, 3: {{To: 1000}}, 4: nil} {
		if !slices.Equal(all[ref], want) {
			t.Errorf("all have seen %v of writer %d, want %v", all[ref], ref, want)
		}
	}
	if a.seen != nil {
		t.Error("the next round would not begin anew")
	}
}

func BenchmarkSeenByAll(b *testing.B) {
	for _, writers := range []int{10, 100, 1000, 10_000} {
		b.Run(fmt.Sprint(writers, "-writers"), func(b *testing.B) {
			a, parts, members := aged(10_000, 3000, writers)
			for b.Loop() {
				a.seenByAll(parts, members[:10_000], members)
			}
		})
	}
}
