package catalog

import (
	"context"
	"time"
)

const (
	// syncEvery is how often a starting catalogue checks whether a member has answered.
	syncEvery = 20 * time.Millisecond
	// syncMax is how long it waits, after it has met a member, for all that this member knows.
	// Joins take no longer.
	syncMax = 10 * time.Second
	// loadMax is how long it waits for the shared facts, in which nodes without an agent are
	// stored. That is enough for some 100,000 facts.
	loadMax = 3 * time.Second
)

// joining waits until the catalogue holds what the cluster knew when this node joined it.
type joining struct {
	*common
	members   *members
	externals *externals

	synced chan struct{} // closed at the end
}

// Synced reports whether the catalogue holds what the cluster knew when this node joined it. Until
// then an empty answer may be wrong. A node without seeds returns true at once.
func (j *joining) Synced() bool {
	select {
	case <-j.synced:
		return true
	default:
		return false
	}
}

// WaitSynced waits until [Catalog.Synced] returns true. It returns false if ctx or the catalogue
// ends first.
func (j *joining) WaitSynced(ctx context.Context) bool {
	select {
	case <-j.synced:
	case <-ctx.Done():
	case <-j.ctx.Done():
	}
	return j.Synced() && ctx.Err() == nil
}

// run waits for the first exchange with a member, and then reads all nodes.
func (j *joining) run() {
	ticker := time.NewTicker(syncEvery)
	defer ticker.Stop()
	var ready time.Time
	for {
		if j.cfg.Node.Ready() == nil {
			if ready.IsZero() {
				ready = time.Now()
			}
			if j.complete(time.Since(ready)) {
				j.members.readAll()
				j.externals.readAll()
				close(j.synced)
				return
			}
		}
		select {
		case <-ticker.C:
		case <-j.ctx.Done():
			return
		}
	}
}

// complete reports whether a node that has been ready for the given time has all that a catalogue
// needs, or has waited long enough.
func (j *joining) complete(waited time.Duration) bool {
	s := j.cfg.Node.Stats()
	hasMembers := s.Joins > 0 || s.Alive+s.Suspect < 2 || waited > syncMax
	return hasMembers && (waited > loadMax || !j.cfg.Node.Lag().Loading)
}
