package flow

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// AgreeingPeers is how many peers in a row must know the same as this node before it assumes that all do.
// It is the feedback of Demers (1987 section 1.4), for all rumors at once. If a share s of the
// members lacks something, k peers in a row all have it with probability (1−s)^k.
const AgreeingPeers = 3

const (
	// settle is how long a node must have learnt nothing new before a difference is worth an
	// exchange. Until then, the rumor that explains it may still be on its way. A few gossip
	// intervals would be safer, but a node that joins waits for this.
	settle = 300 * time.Millisecond
	// unsettled is how long a stream of changes can put off an exchange.
	unsettled = time.Second
)

// Settled reports whether a difference is likely to remain if nobody compares more than hashes.
// changed is when this node learnt something last, and exchanged when it began its last exchange.
// A node that is slow waits slowness times as long for the end of a stream of changes.
func Settled(now, changed, exchanged member.Time, slowness int) bool {
	return now.Sub(changed) >= settle || now.Sub(exchanged) >= time.Duration(slowness)*unsettled
}
