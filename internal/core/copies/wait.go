package copies

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Wait waits until some live members show a write of this node, and as many have it on their disks, the disk of this
// node among them. Where there are fewer disks, it waits for those that there are.
//
// The machine runs a wait for all readers beside it, whose result it passes to [Writer.OnConfirmed].
type Wait struct {
	Dot     wire.Dot
	Members int // this node included; 0: all
	// Lenient makes it the wait of a write that needs no quorum; see lenient.go. It then lasts at least as long as the
	// wait for readers, any disk may stand in for that of this node, and a single disk will do if the others are late.
	Lenient bool
	// Then, if set, is called in the step that sets Outcome, and ThenConfirmed in the step that sets Lacking. They may
	// read members, and must not step the machine.
	Then, ThenConfirmed func()

	Outcome Outcome
	// Disks is how many live members had saved the write when Outcome was set.
	Disks int
	// Failed are the members whose disks have failed to save the write.
	Failed []member.NodeID
	// Lacking are the live members that were not known to show the write when the wait for readers ended, ordered by ID.
	Lacking []member.NodeID

	confirmed bool // the wait for readers has ended
	misses    int  // members that have turned out to have no disk meanwhile
	// Of a lenient wait:
	sawDisk              bool         // some member that was live during it has a disk
	forOthers, forAnyone effect.Timer // run from the end of the wait for readers, for further disks and for the first one
}

// Outcome says how a [Wait] has ended.
type Outcome uint8

// The outcomes.
const (
	Pending Outcome = iota
	Reached         // the write is on enough disks, or on all that there are; see Wait.Disks
	Unsaved         // a disk that was needed has failed
	Unknown         // this node has not made the write in its present epoch
)

// The errors of a [Wait].
var (
	ErrDot     = errors.New("not a write of this node in its present epoch")
	ErrUnsaved = errors.New("a disk that is to hold a copy fails or hangs")
)

// tooFewDisks is the [ErrUnsaved] of a wait that has all disks that there are.
type tooFewDisks struct{ disks, wanted int }

// Error implements error.
func (e tooFewDisks) Error() string {
	return fmt.Sprintf("only %d of %d copies are known to be on a disk: members have no data directory", e.disks, e.wanted)
}

// Unwrap returns [ErrUnsaved].
func (tooFewDisks) Unwrap() error { return ErrUnsaved }

// Err returns the error of a wait that has ended: nil, [ErrDot] or [ErrUnsaved].
func (wait *Wait) Err() error {
	switch {
	case wait.Outcome == Unknown:
		return ErrDot
	case wait.Outcome == Reached && wait.Disks < wait.Members && !wait.Lenient:
		return tooFewDisks{wait.Disks, wait.Members}
	case wait.Outcome != Unsaved:
		return nil
	case len(wait.Failed) == 0: // no member with a disk has answered
		return ErrUnsaved
	case slices.Contains(wait.Failed, wait.Dot.Origin):
		return fmt.Errorf("%w at this node", ErrUnsaved)
	}
	return fmt.Errorf("%w at %d of the other members", ErrUnsaved, len(wait.Failed))
}

func (wait *Wait) end(outcome Outcome) {
	wait.Outcome = outcome
	if wait.Then != nil {
		wait.Then()
	}
}

// lacks reports whether the wait for readers has ended without a member.
func (wait *Wait) lacks(id member.NodeID) bool {
	_, found := slices.BinarySearchFunc(wait.Lacking, id, member.NodeID.Compare)
	return found
}
