package place

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/member"
)

// Phase is how far a run has come. It only increases.
type Phase uint8

// The phases. Their numbers are part of the protocol.
const (
	Waiting  Phase = iota // for the node to know its cluster; unknown to the others
	Greeting              // makes itself known, and has no data but that on its disk
	Copying               // follows the shards that it will have
	Serving               // owns and follows shards
	Draining              // still serves, while its successors copy its shards
	Leaving               // keeps its copies until the owners release them
	Gone
)

// Serves reports whether a member in this phase owns shards.
func (p Phase) Serves() bool { return p == Serving || p == Draining }

// WillServe reports whether a member in this phase owns shards when all have finished copying and draining.
func (p Phase) WillServe() bool { return p == Copying || p == Serving }

// Health is the state of a member's disk.
type Health uint8

// The states of a disk.
const (
	Working Health = iota
	Slow           // other disks should count in its place
	Failed         // nobody should wait for it
)

// Protocol is the version of the messages between members. Release 0.12 has version 1.
const Protocol = 2

// TakesSpans reports whether a member understands requests for several shards.
func (c Status) TakesSpans() bool { return c.Protocol >= 2 }

// Status is the member status: what a member says about its run, which lasts from Open to Close. It travels as JSON.
type Status struct {
	ID       member.NodeID
	Epoch    uint64 // of the node
	Opening  uint64 // rises with each run within the epoch
	Run      uint64 // random
	Zone     string
	Phase    Phase
	Full     bool
	Revision uint64 // counts the changes of the status

	Protocol int    `json:",omitzero"`
	MaxBytes int64  `json:",omitzero"`
	Cache    bool   `json:",omitzero"`
	Disk     uint64 `json:",omitzero"` // identifies the member's files; 0 if it has none
	Health   Health `json:",omitzero"`
	// Short is set while the disk has no room for more data. It still saves overwrites and deletions. Unlike Full, it refuses no write by itself.
	Short bool `json:",omitzero"`
	// NamesNoPeer is set while the disk does not work, and has copies but names no other holder. After a crash, the member would
	// serve them without the writes that others have acknowledged since.
	NamesNoPeer bool `json:"Unaware,omitzero"`
	// Keeps is set by a member that stops, and leaves its copies on its disk.
	Keeps bool `json:",omitzero"`
	// Awaits are the members that have stopped with their copies, and whose places this member keeps free.
	Awaits []Resting `json:",omitempty"`
	// Unsure is set while the member's node may lack a part of its cluster. No shard then starts empty.
	Unsure bool `json:",omitzero"`
	// GivenUp counts how often the member has ceased to wait for others. Owners then claim their incomplete shards again.
	GivenUp uint64 `json:",omitzero"`
	// Agent is set if the member is an agent, and Exposed if it is a program that lets agents serve the keys.
	Agent   bool `json:",omitzero"`
	Exposed bool `json:",omitzero"`
	// Relays is set if the member passes requests on to its peers, and answers the probes by which others choose a route to it.
	Relays bool `json:",omitzero"`
	// Since is when the run began, in Unix microseconds by the member's clock.
	Since int64 `json:",omitzero"`
}

// Resting is a member that is expected back with its copies.
type Resting struct {
	ID   member.NodeID
	Zone string `json:",omitzero"`
}

// Compare orders the statuses of one member by their age.
func (c Status) Compare(other Status) int {
	return cmp.Or(cmp.Compare(c.Epoch, other.Epoch), cmp.Compare(c.Opening, other.Opening),
		cmp.Compare(c.Phase, other.Phase), cmp.Compare(c.Revision, other.Revision))
}

// Replaces reports whether a status is news to a member that has another of the same member. A member of release 0.12 drops the fields
// that it does not know when it passes a status on, so a status with Relays, which all later holders set, replaces an equally old one without.
func (c Status) Replaces(known Status) bool {
	isFuller := c.Relays && !known.Relays
	age := c.Compare(known)
	return age > 0 || (age == 0 && isFuller)
}

// Precedes reports whether a member had the map before another. Clocks decide only if both or neither take data. A member that is
// leaving may never have got that far.
func (c Status) Precedes(other Status) bool {
	takesData := Between(Copying, Draining)
	if takesData(c.Phase) != takesData(other.Phase) {
		return takesData(c.Phase)
	}
	return cmp.Or(cmp.Compare(c.Since, other.Since), cmp.Compare(c.Run, other.Run)) < 0
}

// Holder returns the number by which a copy on a disk refers to the member. That of a member without a disk ends with its run.
func (c Status) Holder() uint64 { return cmp.Or(c.Disk, c.Run) }
