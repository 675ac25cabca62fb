package swarm

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
)

func TestWhichPathsAreUsable(t *testing.T) {
	type fault = sim.LinkFault
	const dropped = sim.TCPDropped
	for _, tt := range []struct {
		name        string
		there, back fault
		want        bool
	}{
		{"no UDP", fault{NoUDP: true}, fault{NoUDP: true}, true},
		{"no TCP", fault{TCP: dropped}, fault{TCP: dropped}, true},
		{"only the other side dials", fault{NoUDP: true, TCP: dropped}, fault{}, true},
		{"neither", fault{NoUDP: true, TCP: dropped}, fault{TCP: dropped}, false},
		{"the least MTU", fault{MTU: 1280}, fault{}, true},
		{"a smaller MTU", fault{MTU: 576}, fault{}, false},
		{"an MTU without UDP", fault{MTU: 1400}, fault{NoUDP: true}, true},
		{"a smaller MTU without UDP", fault{MTU: 1000}, fault{NoUDP: true}, false},
		{"NAT", fault{NAT: true}, fault{}, true},
		{"NAT on both sides", fault{NAT: true}, fault{NAT: true}, false},
	} {
		ps := paths{play: &play{s: &Schedule{Nodes: 2}}, links: []link{{}, {LinkFault: tt.there}, {LinkFault: tt.back}, {}}}
		usable := func(a, b int) bool { return ps.between(a, b) >= oracle.Usable }
		if usable(0, 1) != tt.want || usable(1, 0) != tt.want {
			t.Errorf("%s: usable is not %t", tt.name, tt.want)
		}
	}
}

// Each half failure of a host lasts until the bounds of the guarantees have passed, and breaks none.
func TestDataFlowsAroundEachHalfFailure(t *testing.T) {
	testsize.Medium(t)
	host := []int{2}
	for _, op := range halfFailures {
		in, out := Fault{ID: 1, To: host}, Fault{ID: 2, From: host}
		for _, faults := range [][]Fault{{in}, {out}, {in, out}} {
			s := &Schedule{Seed: testseed.Shift[Seed](1), Nodes: 4, Seeds: 1, Preset: "LAN", Horizon: 70 * second, Faults: slices.Clone(faults)}
			for i := range s.Faults {
				f := &s.Faults[i]
				f.Op, f.At, f.For = op, 20*second, s.Horizon
				if op == Hole {
					f.Size = mtuMin
				}
			}
			for node := 1; node <= 2; node++ {
				s.Workload = append(s.Workload,
					Write{At: 25 * second, Node: node, Do: put, Key: "a", Len: valueMax},
					Write{At: 25 * second, Node: node, Do: share, Key: key2(node), Len: valueMax},
					Write{At: 26 * second, Node: node, Do: put, Key: "b"})
			}
			result, err := Run(s, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if checks := result.tally.Rules[oracle.Flows]; result.Violation != nil || checks == 0 {
				t.Errorf("%s, %d directions: %d checks, %v", s.Faults[0].Describe(), len(faults), checks, result.Violation)
			}
		}
	}
}
