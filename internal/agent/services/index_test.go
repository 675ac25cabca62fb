package services

import (
	"testing"
	"time"
)

// A client that moves to another agent would wait through a change if both gave the same index to different responses.
func TestTwoAgentsGiveDifferentIndexesToDifferentResponses(t *testing.T) {
	for name, prepare := range map[string]func(r *rig){
		"by the clock": func(r *rig) { r.now = r.now.Add(time.Minute) },
		"after a restart with the same reservation": func(r *rig) {
			r.agents[1].disk = r.agents[0].disk
			for _, a := range r.agents {
				a.crash(0)
			}
		},
	} {
		r := newRig(t, "a", "b")
		prepare(r)
		given := make(map[uint64]string)
		for i, id := range []string{"web-1", "web-2", "web-3", "web-4"} {
			a := r.agents[i%2]
			r.now = r.now.Add(time.Millisecond)
			a.register(id)
			index := a.Index(TopicService("web"))
			if earlier, isGiven := given[index]; isGiven {
				t.Errorf("%s: the index %d stands for both %q and %q", name, index, earlier, a.shows("web"))
			}
			given[index] = a.shows("web")
		}
	}
}
