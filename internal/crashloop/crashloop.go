// Package crashloop keeps the loss marker after a crash from causing the next crash. Real and simulated nodes both use it.
//
// A program may exit when it has missed messages, so that its supervisor starts it with an empty cache. That exit is a crash, too,
// and the next run would get the marker again. A node therefore counts the consecutive runs that have ended soon after they
// received the marker, and omits the marker when there were two. A single such run is no evidence: a host may well fail twice.
package crashloop

import "time"

// Soon is the time after the receipt of the marker within which the end of a run counts.
const Soon = 15 * time.Second

// Count is how many consecutive runs have ended soon after they received the marker.
type Count uint8

// IsLoop reports whether the next run must get no marker.
func (c Count) IsLoop() bool { return c >= 2 }
