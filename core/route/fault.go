package route

import "github.com/hearsay-gossip/hearsay/member"

// Fault says what does not work between two members.
type Fault uint8

// The faults.
const (
	NoDatagrams Fault = iota
	NoStreams
	NoLargePackets
)

// Broken is a fault that tests have confirmed.
type Broken struct {
	Peer  member.NodeID
	Fault Fault
	Since member.Time
}
