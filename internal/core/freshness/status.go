package freshness

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Status is what a node knows of the age of its data. It stays true while time passes, so a reader
// gets the right age even if the node has stopped running.
type Status struct {
	// Proof is that for all data, and Meta that for metadata alone.
	Proof
	Meta Proof
	// Grace is for how long after a proof the node is current.
	Grace time.Duration
	// Missing and Unmet are those of the census. The members in Behind have data that is overdue here.
	// The slices are replaced, never changed.
	Missing, Behind []member.NodeID
	Unmet           []member.Name
	// Apart is set while the node may be on the smaller side of a partition, whatever the Cause is.
	Apart bool
	// Disordered is set while readers may see a write of a shared fact without an earlier one of its writer.
	// The node is then behind at once, whatever its evidence.
	Disordered bool
	// Merging is set while the node lacks facts of another cluster that it has met. It is then behind at once, too.
	Merging bool
	// Unsent is set while members say that they cannot get metadata of this node.
	Unsent bool
}

// Proof says when the node is known to have lacked nothing of some data.
type Proof struct {
	// Proven is member.Never if it has no peers that could have more.
	Proven member.Time
	Cause  Cause
}

// Cause says what keeps Proof.Proven from advancing.
type Cause uint8

// The causes.
const (
	NoContact Cause = iota
	NeverSynced
	Minority
	Behind
)

// Unloaded returns the status of a node that is not loaded. Its peers may lack the same, so it has no evidence.
func (s Status) Unloaded() Status {
	s.Proof, s.Meta = Proof{none, NeverSynced}, Proof{none, NeverSynced}
	return s
}

// unknownAge is the age of data that was never compared. It is above any limit that a client sets.
const unknownAge = 365 * 24 * time.Hour

// Age returns the age of all data; 0 while the node is current.
func (s *Status) Age(now member.Time) time.Duration {
	if s.Disordered || s.Merging {
		return max(s.age(now, 0), s.Grace)
	}
	return s.age(now, s.Grace)
}

// MetaAge returns the age of the metadata.
func (s *Status) MetaAge(now member.Time) time.Duration { return s.Meta.age(now, s.Grace) }

func (p Proof) age(now member.Time, grace time.Duration) time.Duration {
	switch {
	case p.Cause == NeverSynced:
		return unknownAge
	case p.Proven == member.Never || now.Sub(p.Proven) <= grace:
		return 0
	}
	return now.Sub(p.Proven)
}

// SameButForTimes reports whether two states differ at most in the times of their proofs.
func (s Status) SameButForTimes(o *Status) bool {
	return s.Cause == o.Cause && s.Meta.Cause == o.Meta.Cause && s.Grace == o.Grace &&
		s.Apart == o.Apart && s.Disordered == o.Disordered && s.Merging == o.Merging && s.Unsent == o.Unsent &&
		slices.Equal(s.Missing, o.Missing) && slices.Equal(s.Behind, o.Behind) && slices.Equal(s.Unmet, o.Unmet)
}
