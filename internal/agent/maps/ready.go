package maps

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
)

// "Ready" tells a rolling restart that the next host may stop, so an agent is not ready until each of its maps has first settled. A map
// that never will must not stop the rollout that would repair it. Once a map has let the agent go, it never holds it back again.

const (
	// stallLimit is how long a map may hold the agent back without making progress.
	stallLimit = 5 * time.Minute
	// startupReview is how often the progress is noted if no probe asks.
	startupReview = 5 * time.Second
)

// progress is how far a share has come. Each field changes only a limited number of times, so a map that flaps counts as stalled.
type progress struct {
	read        int64
	isOpen      bool
	isNodeReady bool
	phase       sharding.Phase
	unsettled   int // the fewest shards in this phase
}

// startup follows a share until it no longer holds the agent back.
type startup struct {
	mu         sync.Mutex
	isOver     bool
	progress   progress
	progressAt time.Time
	isLast     bool // the agent has once found no older member that serves the map
}

func (s *Maps) watchStartup(one *share) {
	for s.review(one) != "" {
		if !sleep.For(s.openCtx, startupReview) {
			return
		}
	}
}

// review notes the progress of a share. It returns why that has not settled, or "" if it has, has failed, or has been given up.
func (s *Maps) review(one *share) (cause string) {
	up, state := &one.startup, one.state.Load()
	up.mu.Lock()
	defer up.mu.Unlock()
	up.isOver = up.isOver || state.err != nil
	if up.isOver {
		return ""
	}
	now := progress{read: one.read.Load(), isNodeReady: up.progress.isNodeReady || s.node.Ready() == nil}
	cause = fmt.Sprintf("reading the files of the map %q", one.Name)
	if state.open != nil {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		if state.open.WaitSettled(ended) == nil {
			up.isOver = true
			return ""
		}
		status := s.statusOf(one.Name)
		cause = fmt.Sprintf("waiting for the map %q to settle; see hearsay map status", one.Name)
		now.read, now.isOpen, now.phase, now.unsettled = 0, true, status.Phase, len(status.Unsettled)
		if up.progress.isOpen && up.progress.phase == now.phase {
			now.unsettled = min(now.unsettled, up.progress.unsettled)
		}
	}
	if now != up.progress || up.progressAt.IsZero() {
		up.progress, up.progressAt = now, time.Now()
	}
	return cause
}

func (s *Maps) statusOf(name string) sharding.Status {
	for _, status := range door.Inside.MapStatuses(s.node) {
		if status.Name == name {
			return status
		}
	}
	return sharding.Status{}
}

// Unsettled returns the maps that keep the agent from being ready. Call it only if nothing else does: a map is given up for good,
// and it may have made no progress only because the node was waiting.
func (s *Maps) Unsettled() (all []api.UnsettledMap) {
	for _, one := range s.shares {
		if cause := s.review(one); cause != "" {
			if isLast, isStalled := s.judge(one); !isStalled {
				all = append(all, api.UnsettledMap{Name: one.Name, Cause: cause, ServedElsewhere: !isLast})
			}
		}
	}
	return all
}

// judge gives up a share that has stalled, and says whether the agent has been the last member of its map.
func (s *Maps) judge(one *share) (isLast, isStalled bool) {
	up := &one.startup
	up.mu.Lock()
	defer up.mu.Unlock()
	if time.Since(up.progressAt) >= stallLimit {
		up.isOver = true
		s.node.Logger().Info("no longer waiting for a map that makes no progress", "map", one.Name)
		return false, true
	}
	if up.isLast || s.isServedElsewhere(one.Name) {
		return up.isLast, false
	}
	up.isLast = s.node.Ready() == nil // until then, the node may not know the other members
	return true, false
}

// isServedElsewhere reports whether a member that has started before this agent serves a map, as in a rolling restart. Later ones do not
// count, because they may be waiting for the map themselves. So the oldest agent passes a load balancer's probe, whichever
// of its maps are unsettled.
func (s *Maps) isServedElsewhere(name string) bool {
	self := s.node.Self()
	for id, text := range s.node.MetaByMember(sharding.KeyPrefix + name) {
		var status sharding.MemberStatus
		m, _ := s.node.LookupID(id)
		isCurrent := json.Unmarshal(text, &status) == nil && status.Epoch >= m.Epoch
		isOlder := cmp.Or(cmp.Compare(m.Epoch, self.Epoch), id.Compare(self.ID)) < 0
		if isCurrent && isOlder && status.Phase == sharding.Serving {
			return true
		}
	}
	return false
}
