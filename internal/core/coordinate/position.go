package coordinate

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Lengths are in units of 1/64 µs, errors in units of 1/65,536. With coarser units, a member
// would stop moving about a microsecond away from its best position. Finer ones would not improve
// estimates, and the square of the longest distance must fit into 64 bits: with 8 axes of 20 s it
// is 1.3·10¹⁹.
const (
	micro     = 64              // a microsecond
	lengthMax = 10_000_000 * 64 // wire.CoordinateMax
	whole     = 1 << 16         // an error of 100 %
	errorUnit = whole / 1024    // the unit of [wire.Coordinate]
)

// position is a [wire.Coordinate] at full precision.
type position struct {
	axes       [wire.CoordinateAxes]int64
	height     int64
	adjustment int64
	wrong      int64 // the error
}

func positionOf(c *wire.Coordinate) (p position) {
	for i, a := range c.Axes {
		p.axes[i] = int64(a) * micro
	}
	p.height, p.adjustment = int64(c.Height)*micro, int64(c.Adjustment)*micro
	p.wrong = int64(c.Error) * errorUnit
	return p
}

func (p *position) coordinate() (c wire.Coordinate) {
	for i, a := range p.axes {
		c.Axes[i] = int32(divide(a, micro))
	}
	c.Height, c.Adjustment = uint32(divide(p.height, micro)), int32(divide(p.adjustment, micro))
	c.Error = uint16(divide(p.wrong, errorUnit))
	return c
}

// within reports whether the position is within the limits of [wire.Coordinate].
func (p *position) within() bool {
	for _, a := range p.axes {
		if a < -lengthMax || a > lengthMax {
			return false
		}
	}
	return p.height <= lengthMax && -lengthMax <= p.adjustment && p.adjustment <= lengthMax
}

// from returns the vector from another position to this one, and its length.
func (p *position) from(other *position) (way [wire.CoordinateAxes]int64, length int64) {
	var sum uint64
	for i := range way {
		way[i] = p.axes[i] - other.axes[i]
		sum += uint64(way[i] * way[i])
	}
	return way, int64(root(sum))
}

// Estimate returns the estimated round-trip time between two members.
func Estimate(a, b *wire.Coordinate) time.Duration {
	p, q := positionOf(a), positionOf(b)
	_, length := p.from(&q)
	return time.Duration(estimate(&p, &q, length)) * time.Microsecond / micro
}

func estimate(p, q *position, length int64) int64 {
	raw := length + p.height + q.height
	if adjusted := raw + p.adjustment + q.adjustment; adjusted > 0 {
		return adjusted
	}
	return raw
}

// direction returns the vector along which a member moves away from another one with exactly the
// same position. It follows from the member's ID, so that members that all start at the origin
// move apart.
func direction(id member.NodeID) (way [wire.CoordinateAxes]int64, length int64) {
	var sum uint64
	for i := range way {
		way[i] = int64(int16(uint16(id[2*i])<<8 | uint16(id[2*i+1])))
		sum += uint64(way[i] * way[i])
	}
	return way, int64(root(sum))
}

// divide returns a/b, rounded to the nearest number. Rounding towards 0 would draw all members
// towards the origin.
func divide(a, b int64) int64 {
	if a < 0 {
		return -((-a + b/2) / b)
	}
	return (a + b/2) / b
}

// root returns the square root, rounded down, by Newton's method from above.
func root(n uint64) uint64 {
	if n == 0 {
		return 0
	}
	x := uint64(1) << ((bits.Len64(n) + 1) / 2)
	for {
		next := (x + n/x) / 2
		if next >= x {
			return x
		}
		x = next
	}
}

// compact is a [wire.Coordinate] in half of the memory. Its lengths have 15 significant bits in a
// unit that they share: a microsecond if all are below 33 ms, and at most a 16,000th of the largest
// one otherwise. Positions are never that exact.
type compact struct {
	axes       [wire.CoordinateAxes]int16
	height     uint16
	adjustment int16
	wrong      uint16
	unit       uint8 // a length of 1 stands for 1<<unit microseconds
}

func compacted(c *wire.Coordinate) compact {
	used := uint32(abs(int64(c.Adjustment))) | c.Height
	for _, a := range c.Axes {
		used |= uint32(abs(int64(a)))
	}
	out := compact{wrong: c.Error, unit: uint8(max(bits.Len32(used)-15, 0))}
	for i, a := range c.Axes {
		out.axes[i] = int16(a / (1 << out.unit))
	}
	out.height, out.adjustment = uint16(c.Height>>out.unit), int16(c.Adjustment/(1<<out.unit))
	return out
}

func (c *compact) coordinate() wire.Coordinate {
	out := wire.Coordinate{Height: uint32(c.height) << c.unit, Adjustment: int32(c.adjustment) << c.unit, Error: c.wrong}
	for i, a := range c.axes {
		out.Axes[i] = int32(a) << c.unit
	}
	return out
}
