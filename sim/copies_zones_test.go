package sim_test

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/sim"
)

// labInZones returns a lab in which each node has the zone of its letter.
func labInZones(t *testing.T, zones string) (*sim.Lab, *saveRequests) {
	lab, requests := labWithCopies(t, len(zones), true)
	for i := range zones {
		must(t, lab.Node(i).SetMeta(t.Context(), broadcast.ZoneKey, []byte{zones[i]}))
	}
	lab.Advance(5 * time.Second)
	return lab, requests
}

func TestCopiesGoToDifferentZones(t *testing.T) {
	t.Parallel()
	for _, zones := range []string{"aaaaaabc", "abcaaaaa", "aaabbbcc"} {
		for copies := 2; copies <= 4; copies++ {
			lab, requests := labInZones(t, zones)
			requireDisks(t, lab, copies, copies)
			reached := map[byte]bool{'a': true}
			for to := range requests.to {
				reached[zones[to]] = true
			}
			if len(reached) != min(copies, 3) || requests.total() != copies-1 {
				t.Errorf("%s, %d copies: asked %v", zones, copies, requests.to)
			}
		}
	}
}

func TestCopiesWaitForAFarZone(t *testing.T) {
	t.Parallel()
	lab, requests := labInZones(t, "aaaaaaab")
	far := sim.Path{Delay: 100 * time.Millisecond}
	lab.SetPath(sim.Span(0, 7), []int{7}, far)
	lab.SetPath([]int{7}, sim.Span(0, 7), far)
	lab.Advance(2 * time.Minute)
	for range 5 {
		requireDisks(t, lab, 2, 2)
	}
	if len(requests.to) != 1 || requests.holder() != 7 {
		t.Errorf("asked %v", requests.to)
	}
}

func TestCopiesDoWithoutAZoneWhileItIsDown(t *testing.T) {
	t.Parallel()
	lab, requests := labInZones(t, "aaabbbbb")
	lab.Cut(sim.Span(0, 3), sim.Span(3, 8))
	began := lab.Now()
	requireDisks(t, lab, 2, 2)
	if took := lab.Now() - began; took > 500*time.Millisecond {
		t.Errorf("two copies take %v", took)
	}
	lab.Heal()
	lab.Advance(time.Minute)
	for range 2 { // the first one shows that the members answer again
		clear(requests.to)
		_, err := replicate(t, lab, 2)
		must(t, err)
		lab.Advance(time.Second)
	}
	if requests.holder() < 3 {
		t.Errorf("after the fault, asked %v", requests.to)
	}
}
