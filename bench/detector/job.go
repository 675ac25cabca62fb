package detector

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// The systems.
const (
	sysMemberlist = "memberlist"
	sysHearsay    = "hearsay"
)

// systems returns both systems, in the order of the columns.
func systems() []string { return []string{sysMemberlist, sysHearsay} }

// job describes one trial of one system.
type job struct {
	Row, Label string
	Nodes      int
	Trial      int // from 0
	Seed       uint64
	System     string
}

// nodesMax bounds the tables of all pairs of nodes.
const nodesMax = 5000

// In the rows called fast both systems are tuned to detect early: hearsay by its suspicion time,
// memberlist by its multiplier.
const (
	fastSuspicion  = 2 * time.Second
	fastMultiplier = 2
)

// seed returns the random seed of a trial: the same for both systems.
func (j job) seed() uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d/%s/%s/%d/%d", j.Seed, j.Row, j.Label, j.Nodes, j.Trial)
	return h.Sum64()
}

// open makes the cluster of a job and the world around it.
func (j job) open() (*world, error) {
	seed := j.seed()
	network, events := newNetwork(seed, j.Nodes), newJournal(j.Nodes)
	random := rand.New(rand.NewPCG(seed, seed))
	r, _ := rowOf(j.Row)
	if j.System == sysMemberlist {
		return newWorld(newMemberlists(network, events, r), network, events, random), nil
	}
	timing := core.LAN()
	if r.fast {
		timing.Suspicion = fastSuspicion
	}
	s, err := newSimulated(network, events, timing)
	if err != nil {
		return nil, err
	}
	return newWorld(s, network, events, random), nil
}

// measure makes a trial. For memberlist it must be called within a bubble of
// testing/synctest.
func measure(j job) (harness.Figures, error) {
	if j.Nodes > nodesMax {
		return nil, fmt.Errorf("%d nodes, want %d at most", j.Nodes, nodesMax)
	}
	w, err := j.open()
	if err != nil {
		return nil, err
	}
	r, _ := rowOf(j.Row)
	r.script(w, r.variant(j.Label, j.Trial))
	return w.figures, errors.Join(w.err, w.Close())
}
