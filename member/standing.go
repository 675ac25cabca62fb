package member

import "fmt"

// Standing says whether a member counts. Each node decides it in one place, from the member's [State]
// and from what else it knows.
type Standing uint8

// The standings.
const (
	// Present: it is alive.
	Present Standing = iota + 1
	// Silent: it is suspect or dead, and may be running behind a partition.
	Silent
	// Ended: it has left, is proven to have crashed, or was retired.
	Ended
	// Replaced: it is dead or has left, and another member has taken its name. That lasts until it
	// returns itself, whatever becomes of the other one.
	Replaced
)

var standingNames = [...]string{Present: "present", Silent: "silent", Ended: "ended", Replaced: "replaced"}

// String returns the standing in lower case, or "standing(N)" for an unknown one.
func (s Standing) String() string {
	if s < Present || s > Replaced {
		return fmt.Sprintf("standing(%d)", uint8(s))
	}
	return standingNames[s]
}
