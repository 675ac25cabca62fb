//go:build e2e && large && linux

package e2e

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	fiftyHosts = 50
	// muffledLoss is the percentage of outgoing packets that two hosts lose: too much to be
	// healthy, too little to be declared dead.
	muffledLoss = 80
	// muffledTime is the time within which such a member must be marked as degraded.
	muffledTime = time.Minute
	// apart is how long the halves are cut off from each other: longer than it takes to
	// declare a member dead.
	apart = 40 * time.Second
)

// TestFiftyHosts is run by .ci/run large: it takes 83 s. It tests the failure
// detector on real sockets, with one agent per host, and 5 ms of delay and 1 % loss
// between hosts. The faults are two members with heavy packet loss, a cut into halves,
// and a crash.
func TestFiftyHosts(t *testing.T) {
	netlab.Require(t)
	lab, err := netlab.NewTAP(t, fiftyHosts, 1, quiet)
	if err != nil {
		t.Fatal(err)
	}
	plans := members(t, fiftyHosts)
	for i := range plans {
		plans[i].host = lab.Host(i)
		plans[i].bind, plans[i].web = at(lab.Host(i), gossipPort), fmt.Sprintf("127.0.0.1:%d", webPort)
	}
	agents := cluster(t, plans)

	muffle(t, lab, agents)
	halves(t, lab, agents)

	victim := agents[fiftyHosts-1]
	victim.Kill()
	listed := alive(agents...).but("dead", victim)
	took := await(t, deathLimit, "all list the killed dead", soon(listed, others(agents, victim)...))
	t.Logf("one of %d killed: dead everywhere after %v", fiftyHosts, took)
}

// quiet is the network path between two healthy hosts.
var quiet = netlab.Path{Delay: 5 * time.Millisecond, Jitter: time.Millisecond, Loss: 1}

// muffle makes two hosts lose most of what they send. No healthy node may declare a
// healthy member dead, and the two must be marked as degraded.
func muffle(t *testing.T, lab *netlab.Lab, agents []*agent) {
	t.Helper()
	muffled, well := agents[:2], agents[2:]
	before := make(map[*agent]uint64, len(well))
	for _, a := range well {
		before[a] = deaths(t, a)
	}
	path := quiet
	path.Loss = muffledLoss
	lose(t, lab, len(muffled), path)
	took := await(t, muffledTime, "the muffled are marked as degraded", func() error {
		listed := well[0].members(t)
		var errs []error
		for _, a := range muffled {
			if m := find(listed, a.plan.name)[0]; m.Degraded == "" {
				errs = append(errs, fmt.Errorf("%s is %s and not degraded", m.Name, m.State))
			}
		}
		return errors.Join(errs...)
	})
	t.Logf("two hosts lose %d %% of what they send: marked after %v", muffledLoss, took)
	for _, a := range well {
		if seen := deaths(t, a) - before[a]; seen != 0 {
			t.Errorf("%s saw %d deaths", a.plan.name, seen)
		}
	}
	lose(t, lab, len(muffled), quiet)
}

// lose sets the path from each of the first hosts to all others.
func lose(t *testing.T, lab *netlab.Lab, first int, path netlab.Path) {
	t.Helper()
	for from := range first {
		for to := range fiftyHosts {
			if from == to {
				continue
			}
			if err := lab.SetPath(from, to, path); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// halves cuts the cluster in two for longer than it takes to declare a member dead.
// Neither half loses a member of its own, and views are full again soon after the heal.
func halves(t *testing.T, lab *netlab.Lab, agents []*agent) {
	t.Helper()
	hosts := make([]int, fiftyHosts)
	for i := range hosts {
		hosts[i] = i
	}
	middle := fiftyHosts / 2
	if err := lab.CutBoth(hosts[:middle], hosts[middle:]); err != nil {
		t.Fatal(err)
	}
	hold(t, apart, "nobody is lost within a half", func() error {
		return errors.Join(
			losesNone(t, agents[0], agents[:middle]),
			losesNone(t, agents[middle], agents[middle:]),
		)
	})
	if err := lab.Heal(); err != nil {
		t.Fatal(err)
	}
	took := await(t, healLimit, "full views after the cut", soon(alive(agents...), agents...))
	t.Logf("cut in halves for %v: full views %v after the heal", apart, took)
}

// losesNone returns an error if agent a lists a member of half as dead.
func losesNone(t *testing.T, a *agent, half []*agent) error {
	t.Helper()
	listed := a.members(t)
	for _, other := range half {
		if m := find(listed, other.plan.name); len(m) != 1 || m[0].State == "dead" {
			return fmt.Errorf("%s lists %+v", a.plan.name, m)
		}
	}
	return nil
}

// soon is like agree, but does not ask an agent again once it has shown the view.
func soon(v view, agents ...*agent) func() error {
	return func() error {
		var differs error
		for len(agents) > 0 && differs == nil {
			if differs = agree(v, agents[0])(); differs == nil {
				agents = agents[1:]
			}
		}
		return differs
	}
}
