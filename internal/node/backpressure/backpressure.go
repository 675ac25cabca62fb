// Package backpressure refuses messages while a node has no room for them.
package backpressure

import (
	"runtime"
	"sync/atomic"
)

// Valve refuses publishers after the driver has refused one, until there is room again. So an
// application that tries again and again does not keep the driver from serving peers. The zero
// value is open. Its methods are safe for concurrent use.
type Valve struct {
	refused atomic.Int64 // smallest size that was refused, plus one; 0: none
}

// Admits reports whether the driver may accept a size. If not, it yields the processor, since other
// goroutines may be about to make room.
func (v *Valve) Admits(size int) bool {
	if least := v.refused.Load(); least == 0 || int64(size) < least-1 {
		return true
	}
	runtime.Gosched()
	return false
}

// Shut notes that the driver has refused a message of a size. Larger ones are refused as well
// from then on.
func (v *Valve) Shut(size int) {
	if least := v.refused.Load(); least == 0 || int64(size) < least-1 {
		v.refused.Store(int64(size) + 1)
	}
}

// Open notes that there may be room again.
func (v *Valve) Open() { v.refused.Store(0) }
