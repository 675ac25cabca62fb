package host

import (
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// syncs is the [replication.Disk] of a member, which may be this one.
type syncs struct {
	synced atomic.Uint64

	mu          sync.Mutex
	subscribers []*replication.Durable
}

func (d *syncs) Synced() uint64 { return d.synced.Load() }

func (d *syncs) Notify(subscriber *replication.Durable) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.subscribers = append(d.subscribers, subscriber)
}

// noteSync notes that a disk has synced all up to a ticket, and tells the shards that have waited for that.
func (h *Host) noteSync(d *syncs, ticket uint64) {
	d.mu.Lock()
	d.synced.Store(max(d.synced.Load(), ticket))
	subscribers := d.subscribers
	d.subscribers = nil
	d.mu.Unlock()
	for _, subscriber := range subscribers {
		s := h.shards[subscriber.Shard()]
		s.mu.Lock()
		subscriber.HandleSync(d)
		s.mu.Unlock()
	}
}
