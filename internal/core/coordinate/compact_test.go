package coordinate

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// A compact coordinate is off by at most 1/16,000 of its largest length, and is exact below 33 ms.
func TestACompactCoordinateIsNearlyTheSame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		most := rapid.IntRange(0, wire.CoordinateMax).Draw(t, "most")
		length := rapid.Int32Range(-int32(most), int32(most))
		in := wire.Coordinate{
			Height: uint32(rapid.IntRange(0, most).Draw(t, "height")), Adjustment: length.Draw(t, "adjustment"),
			Error: uint16(rapid.IntRange(0, wire.CoordinateErrorMax).Draw(t, "error")),
		}
		for i := range in.Axes {
			in.Axes[i] = length.Draw(t, "axis")
		}
		small := compacted(&in)
		out := small.coordinate()
		unit := int64(most / 16_000)
		if most < 1<<15 {
			unit = 0
		}
		far := abs(int64(in.Height)-int64(out.Height)) > unit || abs(int64(in.Adjustment)-int64(out.Adjustment)) > unit || in.Error != out.Error
		for i := range in.Axes {
			far = far || abs(int64(in.Axes[i])-int64(out.Axes[i])) > unit
		}
		if far {
			t.Errorf("%s became %s, more than %d µs off", in.Describe(), out.Describe(), unit)
		}
	})
}
