package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var coordinateGoldens = []golden{
	{
		name: "coordinate",
		message: &wire.Coordinate{
			Axes: [wire.CoordinateAxes]int32{0, 1, -1, 63, -64, 64, 1_000, -10_000_000}, Height: 250, Adjustment: -12, Error: 102,
		},
		size:     19,
		describe: "coordinate (0 1 -1 63 -64 64 1000 -10000000) height=250 adjustment=-12 error=102",
		text: `
			18          ; type
			11          ; length, uvarint
			00          ; axis 1, uvarint
			02          ; axis 2, uvarint
			01          ; axis 3, uvarint
			7e          ; axis 4, uvarint
			7f          ; axis 5, uvarint
			80 01       ; axis 6, uvarint
			d0 0f       ; axis 7, uvarint
			ff d9 c4 09 ; axis 8, uvarint
			fa 01       ; height, uvarint
			17          ; adjustment, uvarint
			66          ; error, uvarint`,
	},
}

func TestCoordinateGoldens(t *testing.T) { checkGoldens(t, coordinateGoldens) }

func TestCoordinateLimits(t *testing.T) {
	const limit, above = "80 da c4 09", "81 da c4 09" // zigzag of ±10,000,000, and one beyond
	checkVariants(t, []variant{
		{"10 s", "coordinate", []string{"axis 1", limit}, ""},
		{"beyond -10 s", "coordinate", []string{"axis 1", above}, "coordinate axis"},
		{"2^64-1", "coordinate", []string{"axis 8", repeat("ff", 9) + "01"}, "coordinate axis"},
		{"height of 10 s", "coordinate", []string{"height", "80 ad e2 04"}, ""},
		{"height above 10 s", "coordinate", []string{"height", "81 ad e2 04"}, "coordinate height"},
		{"adjustment beyond -10 s", "coordinate", []string{"adjustment", above}, "coordinate adjustment"},
		{"a guess", "coordinate", []string{"error", "80 0c"}, ""},
		{"worse than a guess", "coordinate", []string{"error", "81 0c"}, "coordinate error"},
	})
}
