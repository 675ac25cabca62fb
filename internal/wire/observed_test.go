package wire_test

import (
	"net/netip"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var observedGoldens = []golden{
	{
		name:     "observed",
		message:  &wire.Observed{Addr: netip.MustParseAddrPort("203.0.113.9:50123")},
		size:     9,
		describe: "observed 203.0.113.9:50123",
		text: `
			29          ; type
			07          ; length, uvarint
			04          ; family
			cb 00 71 09 ; address
			c3 cb       ; port`,
	},
}

func TestObservedGoldens(t *testing.T) { checkGoldens(t, observedGoldens) }
