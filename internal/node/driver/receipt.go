package driver

import (
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/view"
)

// Receipt follows how many members have a message or a query of this node. The loop updates it, and
// any goroutine may read it.
type Receipt struct {
	id    view.MessageID
	begun core.Time
	done  chan struct{}

	mu       sync.Mutex
	progress view.Progress
}

// ID returns the identity of the message.
func (r *Receipt) ID() view.MessageID { return r.id }

// Progress returns how far the message has come until now.
func (r *Receipt) Progress() view.Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.progress
}

// Done returns a channel that is closed when the receipt will not change any more.
func (r *Receipt) Done() <-chan struct{} { return r.done }

// update sets the progress; only the loop calls it.
func (r *Receipt) update(now core.Time, reached int, done bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.Reached, r.progress.Done = reached, done
	r.progress.Elapsed = now.Sub(r.begun)
}

// since returns the time that has passed since the message was published.
func (r *Receipt) since(now core.Time) time.Duration { return now.Sub(r.begun) }
