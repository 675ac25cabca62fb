package wire

// Protocol is a version of the protocol. A node puts the newest one that it speaks into its [Record].
//
// A cluster mixes at most two releases. If a change needs to know what a peer speaks, raise [ProtocolVersion], and ask
// for the peer's version in one place. The release after that raises [ProtocolOldest], and removes the question.
type Protocol uint8

const (
	// ProtocolVersion is the version that this code speaks.
	ProtocolVersion Protocol = 10
	// ProtocolOldest is the oldest version that a live member may speak.
	ProtocolOldest Protocol = 10
	// ReleaseOldest is the first release that speaks [ProtocolOldest].
	ReleaseOldest = "0.12"
)

// Obsolete reports whether a version is older than [ProtocolOldest].
func (p Protocol) Obsolete() bool { return p < ProtocolOldest }
