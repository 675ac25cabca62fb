package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// These thresholds are shared by several estimators and policies.
const (
	// Slack is how much longer than twice the shortest round trip a prompt response may take. A busy scheduler or a
	// burst of messages delays responses by some 10 ms. Probes are repeated after 100 ms, so a longer queue is what
	// causes extra work.
	Slack = 100 * time.Millisecond
	// QueueSign is how long a response must have waited to show that it has passed a queue.
	QueueSign = 10 * time.Millisecond
	// WaitMin is the shortest wait that counts. It is CoDel's target for a queue (RFC 8289 section 4.3).
	WaitMin = 5 * time.Millisecond

	// FreshPeriods is for how many probe periods an observation describes the present.
	FreshPeriods = 3
	// LostPeriods is after how many periods a missing response counts as lost.
	LostPeriods = 4
	// UnansweredPeriods is how long an estimate lasts if no peer responds. A node probes at least once in eight periods.
	UnansweredPeriods = 10
	// RecoveryPeriods is how long a node remains careful after a queue has gone.
	RecoveryPeriods = 30
	// keptPeriods is for how long a peer's lag or stall counts if it is not repeated.
	keptPeriods = 30
)

// Sample is one measured round trip.
type Sample struct {
	Peer member.NodeID
	Took time.Duration
	// Exact is false if the datagram was sent several times, so that the response may be for another copy.
	Exact bool
}

// response is a round trip that an estimator remembers.
type response struct {
	peer member.NodeID
	at   member.Time
	took time.Duration
}

// peerSet tells whether an observation holds for more than a single peer.
type peerSet struct {
	first member.NodeID // zero if it holds for no peer
	all   bool          // it holds for a second peer, or the node has only one peer
}

func (s *peerSet) add(id member.NodeID, peers int) {
	if s.first.IsZero() {
		s.first = id
	}
	s.all = s.all || id != s.first || peers == 1
}
