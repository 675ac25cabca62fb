package drops

import (
	"net/netip"
	"testing"

	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAFloodOfRefusalsAllocatesNothing(t *testing.T) {
	c, from := NewCounter(), netip.MustParseAddrPort("127.0.0.1:7946")
	if allocs := testing.AllocsPerRun(100, func() { c.Refused(from, seal.AuthFail) }); allocs != 0 {
		t.Errorf("%v allocations for each refusal", allocs)
	}
}
