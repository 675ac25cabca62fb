package rotation

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/member"
)

var stories = flag.Int("stories", 3, "how many random stories of rotations the oracle judges")

// Members miss rotations and an expulsion, and write before they leave and as soon as they are back. The swarm
// has no encryption, so these are real nodes.
func TestRotationsAndExpulsionsKeepTheGuarantees(t *testing.T) {
	testsize.Large(t)
	for seed := range *stories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 8
				j := newJudged(t, size, uint64(seed))
				j.work(j.all()...)
				stay := j.all()[:[]int{2, 5, 4}[seed%3]]
				expels := seed%3 == 2 // that waits for members that have crashed
				for i := len(stay); i < size; i++ {
					j.stop(i, expels || j.dice.IntN(2) == 0)
					j.note(i, nil)
				}
				j.awaitLive(len(stay), j.nodes[:len(stay)]...)
				for range 1 + j.dice.IntN(3) {
					j.nodes[j.dice.IntN(len(stay))].rotate(t)
					j.work(stay...)
				}
				core := j.all()
				if bad := len(stay) - 1; expels {
					j.nodes[0].expel(t, Order{Members: Members{fmt.Sprint("n", bad)}})
					j.oracle.Expelled(bad)
					j.stop(bad, false)
					j.note(bad, nil)
					core = slices.Delete(core, bad, bad+1)
				}
				for i := len(stay); i < size; i++ {
					j.start(i)
					j.note(i, j.nodes[i].Node)
					j.work(i)
				}
				j.settle(core)
				j.work(core...)
				j.settle(core)
				j.oracle.End(core)
			})
		})
	}
}

// judged is a cluster under the oracle. It implements [oracle.Cluster].
type judged struct {
	*cluster
	oracle *oracle.Oracle
	dice   *rand.Rand
	began  time.Time
	runs   []*hearsay.Node // as the oracle knows them; nil: down
	data   []*oracle.Data
	writes int
}

func newJudged(t *testing.T, size int, seed uint64) *judged {
	j := &judged{
		cluster: newCluster(t, size), dice: rand.New(rand.NewPCG(testseed.Shift(seed), 0)), began: time.Now(),
		runs: make([]*hearsay.Node, size), data: make([]*oracle.Data, size),
	}
	j.oracle = oracle.New(j, size, oracle.Bounds{}, j.violated)
	for i, n := range j.nodes {
		j.note(i, n.Node)
	}
	return j
}

func (j *judged) violated(rule oracle.Rule, node int, what string) {
	j.t.Fatalf("guarantee %d, n%d: %s", oracle.Rules[rule].Guarantee, node, what)
}

func (j *judged) all() (nodes []int) {
	for i := range j.nodes {
		nodes = append(nodes, i)
	}
	return nodes
}

// note tells the oracle which process a node has now.
func (j *judged) note(i int, run *hearsay.Node) {
	if j.runs[i] == run {
		return
	}
	if j.runs[i] != nil {
		j.data[i] = j.oracle.Stopped(i, false)
	}
	if j.runs[i] = run; run != nil {
		j.oracle.Started(i, j.data[i])
	}
}

// look shows the oracle all nodes that run. A keyring may have restarted its node.
func (j *judged) look() {
	synctest.Wait()
	for i, n := range j.nodes {
		if j.runs[i] != nil {
			j.note(i, n.Node)
			j.oracle.Look(i)
		}
	}
}

// work makes some nodes write or delete a key. Some of the calls wait for a second copy.
func (j *judged) work(nodes ...int) {
	for _, i := range nodes {
		j.look()
		j.writes++
		w := &oracle.Write{Key: fmt.Sprint("k", j.writes), Earliest: j.Now(), Latest: j.Now() + time.Second}
		facts := j.nodes[i].Facts("")
		var dot hearsay.Dot
		var err error
		if w.Deletes = j.dice.IntN(4) == 0; w.Deletes {
			w.Key = fmt.Sprint("k", 1+j.dice.IntN(j.writes))
			dot, err = facts.Delete(j.t.Context(), w.Key)
		} else {
			w.Value = w.Key
			dot, err = facts.Put(j.t.Context(), w.Key, w.Value)
		}
		if err != nil || dot == (hearsay.Dot{}) {
			continue
		}
		j.oracle.Wrote(i, w)
		ctx, cancel := context.WithTimeout(j.t.Context(), time.Duration(j.dice.IntN(2))*50*time.Millisecond)
		if err := j.nodes[i].WaitReplicated(ctx, dot, 2); err == nil || errors.Is(err, hearsay.ErrUnsaved) { // two show it, with or without disks
			j.look()
			j.oracle.Confirmed(w, 2)
		}
		cancel()
	}
}

// settle waits until the oracle expects nothing more of some nodes.
func (j *judged) settle(core []int) {
	j.await("the guarantees", func() bool {
		j.look()
		return !j.oracle.Unsettled(core, nil)
	})
}

func (j *judged) Now() time.Duration { return time.Since(j.began) }

func (j *judged) Link(int, int) oracle.Link { return oracle.Sound }

func (j *judged) Fact(node int, key string) (string, bool) {
	f, exists := j.nodes[node].Facts("").Get(key)
	return f.Value, exists
}

func (j *judged) Meta(int, int, string) string { return "" }

func (j *judged) Lists(node, other int) oracle.State {
	if m, known := j.nodes[node].LookupID(j.nodes[other].Self().ID); known && m.State == member.Alive {
		return oracle.Alive
	}
	return oracle.Dead
}

func (j *judged) Current(node int) bool { return j.nodes[node].Freshness().Age == 0 }

func (j *judged) Offered(int) ([]oracle.Instance, bool) { return nil, false }
