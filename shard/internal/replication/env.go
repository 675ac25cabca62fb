package replication

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// The driver makes the calls for one shard one at a time. The machine calls the following interfaces from within those calls, so
// none of their methods may block, or call the shard other than to read it.

// Env is the member around a shard.
type Env interface {
	// NewWriter returns a random number that is not 0.
	NewWriter() uint64
	// NameOf returns the name of a member, for the text of an error.
	NameOf(member.NodeID) string
	// FateOf returns what the failure detector says about a member that is not in the view.
	FateOf(member.NodeID) Fate
	// AwaitsOthers reports whether a member that is not in the view may still return with copies, from its disk or from behind a partition.
	AwaitsOthers() bool

	// Changed says that there may be claims, offers or reports to send, or that the shard has been placed.
	Changed()
	// Resized says that the size of the copy has changed, or whether this member is the primary.
	Resized()
	// Proposed says that the primary has changed a key.
	Proposed(replica.Item)
	// SteppedDown says that this member is no longer the primary.
	SteppedDown()
	// Violated says that an invariant does not hold, which is a bug. The member must stop at once, as if it had crashed.
	Violated(invariant string)
}

// Disk is the disk of this member or of a peer. It gives each entry a ticket, and syncs the entries in the order of their tickets.
type Disk interface {
	// Synced returns the ticket up to which the disk has all entries.
	Synced() uint64
	// Notify asks for one call of [Durable.HandleSync] after the next sync.
	Notify(*Durable)
}

// Log is this member's disk.
type Log interface {
	Disk
	// Change adds a change of a shard's copy.
	Change(shard int, c replica.Change) (ticket uint64)
	// Note replaces a shard's note.
	Note(shard int, n holders.Note) (ticket uint64)
	// Replace replaces a shard's copy and its note. from is the copy that the disk has been given so far, or nil. The log frees both.
	Replace(shard int, from, to *replica.Replica, n holders.Note) (ticket uint64)
	// Ticket returns the ticket of the last entry.
	Ticket() uint64
}

// Peer is another member, for as long as it is reachable without a break.
type Peer interface {
	Disk
	// Status returns the peer's latest status, which may be newer than that in a shard's view.
	Status() *place.Status
	// Schedule asks for a call of [Progress.NextPart], whose result is to be sent to the peer.
	Schedule(*Progress)
	// Snapshot asks for a call of [Progress.BeginSnapshot], when the peer can take a copy of some size.
	Snapshot(f *Progress, bytes int64)
}

// assert checks an invariant. No order or loss of messages can make it fail.
//
// The call in which one fails runs on to its end, so the shard cuts itself off: it acknowledges nothing more, and gives its disk nothing more.
func (s *Shard) assert(holds bool, invariant string) {
	if holds {
		return
	}
	s.isBroken = true
	if s.log != nil {
		s.log = closedLog{}
	}
	s.env.Violated(invariant)
}

// closedLog takes the place of the disk of a broken shard. It drops all entries, and never syncs them.
type closedLog struct{}

func (closedLog) Synced() uint64                                                       { return 0 }
func (closedLog) Notify(*Durable)                                                      {}
func (closedLog) Ticket() uint64                                                       { return 1 }
func (closedLog) Change(int, replica.Change) uint64                                    { return 1 }
func (closedLog) Note(int, holders.Note) uint64                                        { return 1 }
func (closedLog) Replace(int, *replica.Replica, *replica.Replica, holders.Note) uint64 { return 1 }
