package core

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/wire"
)

// stale reports whether a message is a request that has waited here for so long that nobody awaits its answer.
//
// That takes long for a ping: a late ack ends a suspicion, and gets this node more time to refute the next (swim/late.go). The
// same holds for the answer of a witness. But a helper's answer counts only within the probe that asked for it.
func (m *Machine) stale(msg wire.Message, waited time.Duration) bool {
	switch msg := msg.(type) {
	case *wire.Ping:
		return waited > m.longestSuspicion()
	case *wire.PingReq:
		if asksWitness := msg.Budget >= m.cfg.Timing.ProbePeriod; asksWitness {
			return waited > max(m.longestSuspicion(), msg.Budget)
		}
		return waited > msg.Budget
	}
	return false
}

// longestSuspicion returns a time that no suspicion outlasts.
func (m *Machine) longestSuspicion() time.Duration {
	t := &m.cfg.Timing
	if !t.SuspicionGrows {
		return t.SuspicionMax
	}
	log10 := bits.Len(uint(m.Len()))/3 + 1 // or more
	return t.SuspicionMax * time.Duration(log10)
}
