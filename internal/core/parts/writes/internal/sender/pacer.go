package sender

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// PauseMin is the shortest pause between two batches while earlier batches are in flight.
	PauseMin = 5 * time.Millisecond
	// PacerBurst is the number of pauses by which a node may run ahead of its pace. The first 20 writes of a burst are
	// therefore broadcast one by one, and later writes share batches.
	PacerBurst = 20
)

// Pacer keeps a program that writes in a loop from costing a datagram for each write and member. It is a token bucket
// that holds [PacerBurst] batches, and gains a batch with each pause.
//
// Invariant: the next batch is due at most one pause after the last attempt. Batches that were sent before they were
// due, for example because they were full, do not delay later batches.
type Pacer struct{ due member.Time }

// Due returns the earliest time for the next batch.
func (p *Pacer) Due() member.Time { return p.due }

// OnAttempt notes an attempt to send a batch, whether or not it succeeded.
func (p *Pacer) OnAttempt(now member.Time, pause time.Duration) {
	p.due = min(max(p.due, now.Add(-PacerBurst*pause)), now).Add(pause)
}
