package host

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// doubts are the reasons of a ready node to think that its members are not all that there are. A shard starts empty if no member
// has a copy, which is right only without them.
type doubts struct {
	host       *Host
	awaited    atomic.Pointer[error] // why the member does not join the map although its node is ready
	formerKeys atomic.Bool           // the map is known to have had keys, beyond what the roster has seen
	isSplit    atomic.Bool           // otherSide is not empty

	mu sync.Mutex // held during a review; it comes before the roster's lock
	// otherSide has the members that may have copies behind a partition of which this is the smaller side, each with
	// the last time at which the node said so.
	otherSide map[member.NodeID]time.Time
}

// healPatience is how long the members behind a partition still count after this side has ceased to be the smaller one.
// They return one by one, and all nodes agree on the member list within 45 s.
const healPatience = time.Minute

func newDoubts(h *Host) *doubts { return &doubts{host: h, otherSide: map[member.NodeID]time.Time{}} }

func (d *doubts) noteFormerKeys() { d.formerKeys.Store(true) }
func (d *doubts) mayHaveHadKeys() bool {
	return d.formerKeys.Load() || d.host.view.Load().MayHaveHadKeys
}
func (d *doubts) hasOtherSide() bool { return d.isSplit.Load() }

// awaitCluster waits until the node knows the running members that may have the map, and reads their statuses.
func (d *doubts) awaitCluster() error {
	h := d.host
	defer d.awaited.Store(nil)
	for h.ctx.Err() == nil {
		if err := h.node.WaitReady(h.ctx); err != nil {
			return err
		}
		h.roster.ReadMetadata()
		reason := door.Inside.MayLackMembers(h.node)
		if reason == nil || d.missesPeers() || h.cfg.Cache || h.view.Load().Any(isEstablished) {
			return nil
		}
		if d.awaited.Swap(&reason) == nil {
			h.log.Info("map has not started", "reason", reason)
		}
		sleep.For(h.ctx, pace.PauseMax)
	}
	return h.ctx.Err()
}

// missesPeers reports whether the node lacks at least half of the cluster of its last run. They may not be running, so the member joins
// the map all the same.
func (d *doubts) missesPeers() bool {
	return len(d.host.node.Freshness().Unmet) > 0 && door.Inside.MayLackMembers(d.host.node) != nil
}

// review says on the status whether the node may lack members that have copies. When that ends, the incomplete shards are claimed again.
func (d *doubts) review() {
	h := d.host
	missing := door.Inside.OtherSide(h.node)
	missesPeers := d.missesPeers()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range missing {
		d.otherSide[id] = time.Now()
	}
	maps.DeleteFunc(d.otherSide, func(id member.NodeID, noted time.Time) bool {
		return time.Since(noted) > healPatience || !d.mayHideCopies(id)
	})
	d.isSplit.Store(len(d.otherSide) > 0)
	isUnsure := missesPeers || len(d.otherSide) > 0
	h.roster.Amend(func(self *place.Status) bool {
		isNews := self.Unsure != isUnsure
		self.Unsure = isUnsure
		return isNews
	})
}

// mayHideCopies reports whether a member may have copies that a claim would not find.
func (d *doubts) mayHideCopies(id member.NodeID) bool {
	h := d.host
	m, listed := h.node.LookupID(id)
	if !listed || m.Standing == member.Ended || m.Standing == member.Replaced {
		return false
	}
	if c, known := h.roster.StatusOf(id); known {
		return c.Phase != place.Gone && h.view.Load().peers[c.Run] == nil
	}
	// A member without a status has not opened the map, unless the node lacks its metadata. That is so if it has only just
	// returned, or if it went missing before the node's start.
	return m.Standing == member.Present || m.Since.Before(h.site.Started)
}

// WaitsFor implements [call.Holder].
func (h *Host) WaitsFor() error {
	if err := h.node.Ready(); err != nil {
		return err
	}
	if reason := h.doubts.awaited.Load(); reason != nil {
		return *reason
	}
	return nil
}

// Reconsider looks at once which absent members the map still has to wait for.
func (h *Host) Reconsider() {
	h.doubts.review()
	h.ledger.review()
}
