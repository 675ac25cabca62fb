package problem

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/door"
)

// hasSkippedRelease reports whether all peers of the agent are too old for it. The fault is then on this host, so the
// remedies for an old member and for a failing join would mislead.
func (s *Sight) hasSkippedRelease() bool { return errors.Is(s.Loading, door.ErrOldCluster) }

func releaseSkipped(s *Sight) finding { return foundIf(s.hasSkippedRelease(), "%v", s.Loading) }

func oldRelease(s *Sight) finding { return foundIf(!s.hasSkippedRelease(), "%s", s.OldRelease) }

func joinFailing(s *Sight) finding { return foundIf(!s.hasSkippedRelease(), "%s", s.JoinProblem) }
