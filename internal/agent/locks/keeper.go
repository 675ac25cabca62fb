package locks

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// renewEvery leaves a session without a TTL at least 25 s for a restart of its agent.
	renewEvery = 4 * time.Second
	// visitsMax bounds the sessions that are renewed or destroyed at the same time.
	visitsMax = 16
)

// ownSession is a session that this agent renews, or whose checks it watches.
type ownSession struct {
	*leasedSession
	hasFailed atomic.Bool // a check has failed, so the session must end even if the check recovers
	isBusy    atomic.Bool // a visit is under way, and owns the field below
	visited   time.Time
}

// Host identifies a host from its boot to its shutdown. An empty field is unknown.
type Host struct {
	Boot   string `json:",omitempty"` // changes with each boot
	NodeID string `json:",omitempty"` // only if it outlasts a restart of the agent
}

// differsFrom reports whether two hosts are known to differ. In doubt a session stays, because its holder may still work.
func (h Host) differsFrom(other Host) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(h.Boot, other.Boot) || differ(h.NodeID, other.NodeID)
}

// isKeptBy reports whether the agent of a node on a host has to renew the session or to watch its checks. A session
// of another host is left to expire rather than destroyed, because that host may still run under the same name.
func (r *sessionRow) isKeptBy(node string, host Host) bool {
	switch {
	case r.Node != node:
		return false
	case r.ttl() != 0: // its client renews it
		return r.needsAgent()
	case r.Host == nil: // it has a short lease even if it is endless
		return true
	}
	return r.needsAgent() && !r.Host.differsFrom(host)
}

func (s *Store) adopt(r *sessionRow, visited time.Time) {
	if r.isKeptBy(s.cfg.Node, s.cfg.Host) {
		s.own.LoadOrStore(r.ID, &ownSession{leasedSession: &r.leasedSession, visited: visited})
	}
}

// failedCheck returns a check of the session that is critical or missing.
func (s *Store) failedCheck(se *Session) (id string, found bool) {
	for _, id := range se.checks() {
		if !s.cfg.IsHealthy(id) {
			return id, true
		}
	}
	return "", false
}

// keepOwn renews this host's sessions without a TTL, and destroys the sessions whose checks fail, until ctx ends.
func (s *Store) keepOwn(ctx context.Context) {
	var visits sync.WaitGroup
	defer visits.Wait()
	visits.Go(func() { s.adoptEarlier(ctx) })
	slots := make(chan struct{}, visitsMax)
	sleep.Every(ctx, tick, func() {
		for _, value := range s.own.Range {
			se := value.(*ownSession)
			if _, failed := s.failedCheck(&se.Session); failed {
				se.hasFailed.Store(true)
			}
			if se.isBusy.Load() || (!se.hasFailed.Load() && time.Since(se.visited) < renewEvery) {
				continue
			}
			se.isBusy.Store(true)
			visits.Go(func() {
				slots <- struct{}{}
				if s.visit(ctx, se) == nil { // otherwise the status has the error, and the next tick tries again
					se.visited = time.Now()
				}
				<-slots
				se.isBusy.Store(false)
			})
		}
	})
}

// adoptEarlier finds the sessions from before the agent's start.
func (s *Store) adoptEarlier(ctx context.Context) {
	for ctx.Err() == nil {
		if n, err := s.read(ctx, below(sessionRows)); err == nil {
			for id := range n.sessions {
				var r sessionRow
				if json.Unmarshal(n.rows[sessionRows+id].value, &r) == nil {
					s.adopt(&r, time.Time{})
				}
			}
			return
		}
		sleep.For(ctx, renewEvery)
	}
}

func (s *Store) visit(ctx context.Context, se *ownSession) error {
	n, err := s.find(ctx, se.ID)
	switch {
	case err != nil:
	case n.sessions[se.ID] == nil:
		s.own.Delete(se.ID)
	case se.hasFailed.Load():
		err = s.Destroy(ctx, se.ID, permitAll)
	case se.ttl() == 0:
		_, err = s.renewLeases(ctx, n.sessions[se.ID], n)
	}
	return err
}
