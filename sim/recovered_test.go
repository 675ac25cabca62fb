package sim_test

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// The services of a member are in its metadata, and are offered as soon as it is alive again.
func TestAMemberThatRecoversBringsItsMetadata(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes = 5
	slow := 0
	for seed := range uint64(30) {
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed})
		must(t, lab.Node(0).Meta().Set(t.Context(), "service", make([]byte, 2000)))
		lab.Advance(5 * time.Second)
		lab.Cut([]int{0, 1}, sim.Span(2, nodes))
		lab.Advance(3 * time.Second)
		must(t, lab.Node(0).Meta().Set(t.Context(), "service", []byte("new")))
		lab.Advance(15 * time.Second)
		lab.Heal()
		stale := 0
		for range 3000 {
			lab.Advance(10 * time.Millisecond)
			for i := 2; i < nodes; i++ {
				m, _ := lab.Node(i).LookupID(lab.Node(0).ID())
				if m.State == member.Alive && string(lab.Node(i).MetaOf(m.ID)["service"]) != "new" {
					stale++
					break
				}
			}
		}
		if stale > 30 {
			slow++
			t.Logf("seed %d: the member was alive with old metadata for %d ms", seed, 10*stale)
		}
	}
	if slow > 3 {
		t.Errorf("%d of 30 runs show old metadata for more than 300 ms", slow)
	}
}
