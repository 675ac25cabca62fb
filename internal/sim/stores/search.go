package stores

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

// Summary is what many runs have shown.
type Summary struct {
	Runs   int
	Checks [check.Count]uint64
	Time   time.Duration // virtual
	// Found is the violation of the smallest random seed; nil: none.
	Found *check.Violation
}

// Near returns a function that makes a plan for a random seed: that of a file, with other random
// choices in the network. Without a file it returns [Draw]. Plans that are similar to one that has
// failed find further failures sooner.
func Near(file string) (func(swarm.Seed) *Plan, error) {
	if file == "" {
		return Draw, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	p, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return func(seed swarm.Seed) *Plan {
		other := *p
		other.Seed = seed
		return &other
	}, nil
}

// Search plays the plans of runs random seeds in parallel, beginning with first. It stops after the
// first violation. plan is [Draw], or a result of [Near].
func Search(plan func(swarm.Seed) *Plan, first swarm.Seed, runs int) Summary {
	var group sync.WaitGroup
	var lock sync.Mutex
	var sum Summary
	next := first
	take := func() (swarm.Seed, bool) {
		lock.Lock()
		defer lock.Unlock()
		next++
		return next - 1, next-1-first < swarm.Seed(runs) && sum.Found == nil
	}
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for seed, more := take(); more; seed, more = take() {
				r := Run(plan(seed), nil)
				lock.Lock()
				sum.add(&r)
				lock.Unlock()
			}
		})
	}
	group.Wait()
	return sum
}

func (s *Summary) add(r *Result) {
	s.Runs++
	s.Time += r.Time
	for i := range s.Checks {
		s.Checks[i] += r.Checks[i]
	}
	if r.Found != nil && (s.Found == nil || r.Found.Seed < s.Found.Seed) {
		s.Found = r.Found
	}
}
