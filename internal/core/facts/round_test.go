package facts

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A dead member holds back a deletion, and then each node writes once. The nodes disagree about which
// writers a round must name, since in the rig each knows only of itself that it may still write.
// The rounds must end all the same.
func TestRoundsEndWhenNothingChanges(t *testing.T) {
	for seed := range uint64(20) {
		drawn, r, dead := rand.New(rand.NewPCG(seed, 0)), newRig(5), member.NodeID{9}
		for _, n := range r.nodes {
			c := n.cfg.Members.(*club)
			_, members, _ := c.Set()
			c.fixed, c.dead = append(members, Member{dead, 1}), []member.NodeID{dead}
		}
		r.nodes[0].put(r.now, Change{Key: "garbage"})
		r.nodes[0].erase(r.now, "garbage")
		for i, n := range r.nodes {
			n.put(r.now, Change{Key: fmt.Sprint(i)})
			r.settle(1 + drawn.IntN(15))
		}
		r.settle(60)
		before := r.heard[wire.TypeRound]
		r.settle(60)
		if more := r.heard[wire.TypeRound] - before; before == 0 || more != 0 || !r.nodes[0].Forgetting() {
			t.Errorf("seed %d: %d messages of rounds, and %d more at rest; forgetting: %v", seed, before, more, r.nodes[0].Forgetting())
		}
	}
}
