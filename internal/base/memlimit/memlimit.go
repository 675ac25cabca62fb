// Package memlimit says how much memory the process may use.
package memlimit

import (
	"math"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// None is the limit of a process that has none.
const None int64 = math.MaxInt64

// isDerived is set once [SetDerived] has been called. It belongs to the process, as Go's limit does.
var isDerived atomic.Bool

// SetDerived sets Go's soft limit to a figure that the caller has derived from the cgroup and from what lies outside Go's heap. From
// then on, that limit does not count as the program's own.
func SetDerived(limit int64) {
	isDerived.Store(true)
	debug.SetMemoryLimit(limit)
}

// ofProgram returns the limit that GOMEMLIMIT or the program has given Go.
func ofProgram() int64 {
	limit := debug.SetMemoryLimit(-1)
	if isDerived.Load() {
		return None
	}
	return limit
}

// ProgramLimitsGo reports whether GOMEMLIMIT or the program has given Go a limit.
func ProgramLimitsGo() bool { return ofProgram() != None }

var ownCgroup = sync.OnceValue(func() Cgroup { return FindCgroup(os.DirFS("/")) })

// OfCgroup returns the limit of the process's cgroup in bytes. It reads a few files.
func OfCgroup() int64 { return ownCgroup().Limit() }

// OfProcess returns [OfCgroup], or the program's limit for Go if that is lower.
func OfProcess() int64 { return min(OfCgroup(), ofProgram()) }
