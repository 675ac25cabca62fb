package swarm

import (
	"testing"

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
		{"an MTU without UDP", fault{MTU: 1400}, fault{NoUDP: true}, false},
		{"NAT", fault{NAT: true}, fault{}, true},
		{"NAT on both sides", fault{NAT: true}, fault{NAT: true}, false},
	} {
		ps := paths{play: &play{s: &Schedule{Nodes: 2}}, links: []link{{}, {LinkFault: tt.there}, {LinkFault: tt.back}, {}}}
		if ps.usable(0, 1) != tt.want || ps.usable(1, 0) != tt.want {
			t.Errorf("%s: usable is not %t", tt.name, tt.want)
		}
	}
}
