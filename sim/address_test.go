package sim

import (
	"net/netip"
	"testing"
	"time"
)

// When a running node's address changes, the others learn the new one and do not declare it dead.
func TestARunningNodeMoves(t *testing.T) {
	t.Parallel()
	c := formed(t, 20, 1)
	for i, text := range []string{"10.9.9.1:7946", "10.9.9.2:7946"} {
		addr := netip.MustParseAddrPort(text)
		c.Readdress(4, addr)
		until(t, c, 10*time.Second, "the new address everywhere", func() bool {
			for n := range 20 {
				if v, known := c.Machine(n).Lookup(c.Machine(4).Member(0).ID); !known || v.Addr != addr {
					return false
				}
			}
			return true
		})
		if got := c.Stats().Deaths; got != 0 {
			t.Errorf("%d deaths after move %d", got, i+1)
		}
	}
	c.Run(time.Minute)
	if !c.Full() || c.Stats().Deaths != 0 {
		t.Errorf("%d deaths a minute later; full views: %t", c.Stats().Deaths, c.Full())
	}
}
