package udp

import (
	"sync"
	"sync/atomic"
	"time"
)

// sendPatience is how long Send may wait for a full send buffer to drain. The driver of a
// node must not wait for long, hence a write deadline. Setting one for each packet would be
// too expensive, so the deadline is moved whenever half of it has passed, and a Send waits
// between sendPatience/2 and sendPatience. That must be shorter than the least probe
// timeout, or a full link would look like dead peers, and longer than it takes to drain
// DefaultSendBuffer at 100 Mbit/s (21 ms).
const sendPatience = 100 * time.Millisecond

// patience keeps the write deadline of a socket in the future.
type patience struct {
	extend func(time.Time) error // SetWriteDeadline

	renewed atomic.Int64 // when, in nanoseconds since birth; 0: never
	mu      sync.Mutex   // held while renewing, so that an older deadline never replaces a newer one
}

var birth = time.Now()

// renew makes sure that the deadline is at least sendPatience/2 away.
func (p *patience) renew() error {
	if p.fresh() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fresh() {
		return nil // another sender has renewed it meanwhile
	}
	now := time.Now()
	if err := p.extend(now.Add(sendPatience)); err != nil {
		return err
	}
	p.renewed.Store(int64(now.Sub(birth)))
	return nil
}

func (p *patience) fresh() bool {
	renewed := p.renewed.Load()
	return renewed != 0 && int64(time.Since(birth))-renewed < int64(sendPatience/2)
}
