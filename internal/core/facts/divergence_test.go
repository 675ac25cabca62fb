package facts

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestOnlyUnexplainedDifferencesCountAsDivergences(t *testing.T) {
	for name, test := range map[string]struct {
		cause  func(*rig)
		counts bool
	}{
		"a lease ends at one node first": {cause: func(r *rig) {
			n := r.nodes[1]
			n.audit.onDots(r.now, r.nodes[2].peer, n.verdict("lease", wire.FateDead))
		}},
		"a node has missed a forgotten deletion": {cause: func(r *rig) {
			r.without(2, func() {
				r.nodes[0].erase(r.now, "value")
				r.settle(100)
			})
			// It gets the dot, and its ping overtakes its audit.
			away, peer := r.nodes[2], r.nodes[0]
			away.context.learn(away.context.originOf(peer.own.id, peer.own.epoch), peer.own.known[0])
			away.audit.schedule(r.now)
			roots, _ := away.Roots()
			peer.OnRoots(r.now, away.peer, &roots)
		}},
		"a node loses a value":        {counts: true, cause: func(r *rig) { r.nodes[1].keys.bury(r.nodes[1].Lookup("value")) }},
		"no audit finds what differs": {counts: true, cause: func(r *rig) { r.nodes[1].keys.hash++ }},
	} {
		r := newRig(3)
		r.nodes[0].put(r.now, Change{Key: "lease", Value: "1", Lease: true})
		r.nodes[0].put(r.now, Change{Key: "value", Value: "1"})
		r.settle(3)
		r.now = r.now.Add(time.Hour)
		test.cause(r)
		r.settle(100)
		var count uint64
		for _, n := range r.nodes {
			count += n.Stats().Divergences
		}
		if (count > 0) != test.counts {
			t.Errorf("%s: %d divergences", name, count)
		}
	}
}
