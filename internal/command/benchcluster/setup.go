package benchcluster

import (
	"fmt"
	"time"
)

// Setup says what the nodes of a cluster do.
type Setup struct {
	// Sealed nodes encrypt datagrams and streams. Records are signed and verified in any case.
	Sealed bool
	// Metadata is the size of the value that each node publishes about itself, in bytes. If it is
	// more than 0, the program also subscribes to the events of each node.
	Metadata int
	// Stagger is the time between the starts of two nodes; 0 starts all at once. It lets a cluster
	// form whose joins would overload the machine.
	Stagger time.Duration
	// Seeds is how many of the first nodes are the seeds of all; 0 means 1. They start before the others.
	Seeds int

	// The rest applies only to hearsay, since the other libraries have nothing like it.

	// Disk gives each node a data directory, in the system's temporary directory.
	Disk bool
	// Facts is how many shared facts the first seed writes before the other nodes start. The join lasts until all have them.
	Facts int
	// WaitReady calls that method at each node. The join lasts until all calls have returned.
	WaitReady bool
	// ShareSignatures lets the nodes use the process's cache of good signatures, so that a large cluster forms sooner.
	// CPU time and heap are then understated.
	ShareSignatures bool
}

// Production returns the settings that the manual recommends, with a little data.
func Production() Setup {
	return Setup{Sealed: true, Metadata: 64, Seeds: 3, Disk: true, Facts: 100, WaitReady: true}
}

// SeedsAmong returns how many nodes of a cluster are seeds.
func (s Setup) SeedsAmong(nodes int) int { return min(max(s.Seeds, 1), nodes) }

// MetadataMax is the largest [Setup.Metadata] that all libraries can carry.
const MetadataMax = 512

// Validate returns an error if no cluster can be made of s.
func (s Setup) Validate() error {
	if s.Metadata < 0 || s.Metadata > MetadataMax {
		return fmt.Errorf("%w: %d bytes of metadata, want 0 to %d", ErrOptions, s.Metadata, MetadataMax)
	}
	if s.Stagger < 0 {
		return fmt.Errorf("%w: stagger of %v, want 0 or more", ErrOptions, s.Stagger)
	}
	if s.Seeds < 0 || s.Facts < 0 {
		return fmt.Errorf("%w: %d seeds and %d facts, want no negative number", ErrOptions, s.Seeds, s.Facts)
	}
	return nil
}
