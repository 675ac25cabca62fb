package freshness

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Status is what a node knows of the age of its data. It stays true while time passes, so a reader
// gets the right age even if the node has stopped running.
type Status struct {
	// Proven is when the node is known to have lacked nothing; member.Never if it has no peers that
	// could have more.
	Proven member.Time
	// Grace is for how long after Proven the node is current.
	Grace time.Duration
	Cause Cause
	// Missing members are suspect or dead without proof of a crash. The members in Behind have data
	// that is overdue here. Both slices are replaced, never changed.
	Missing, Behind []member.NodeID
	// Unmet are the members of an earlier epoch that the node has not found again, if they are at least as
	// many as those that it has. It then takes no evidence, until a member that is sure of its data answers.
	Unmet []member.Name
	// Apart is set while the node may be on the smaller side of a partition, whatever the Cause is.
	Apart bool
	// Disordered is set while readers may see a write of a shared fact without an earlier one of its writer.
	// The node is then behind at once, whatever its evidence.
	Disordered bool
}

// Cause says what keeps Status.Proven from advancing.
type Cause uint8

// The causes.
const (
	NoContact Cause = iota
	NeverSynced
	Minority
	Behind
)

// unknownAge is the age of data that was never compared. It is above any limit that a client sets.
const unknownAge = 365 * 24 * time.Hour

// Age returns the time since Proven; 0 while the node is current.
func (s *Status) Age(now member.Time) time.Duration {
	switch {
	case s.Cause == NeverSynced:
		return unknownAge
	case s.Disordered:
		return max(now.Sub(min(s.Proven, now)), s.Grace)
	case s.Proven == member.Never || now.Sub(s.Proven) <= s.Grace:
		return 0
	}
	return now.Sub(s.Proven)
}
