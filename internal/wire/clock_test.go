package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var clockGoldens = []golden{
	{
		name:     "clock",
		message:  &wire.Clock{Millis: 1_700_000_000_000},
		size:     8,
		describe: "clock 1700000000000",
		text: `
			25                ; type
			06                ; length, uvarint
			80 d0 95 ff bc 31 ; millis, uvarint`,
	},
}

func TestClockGoldens(t *testing.T) { checkGoldens(t, clockGoldens) }
