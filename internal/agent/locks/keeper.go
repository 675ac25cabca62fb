package locks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sleep"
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

func (s *Store) adopt(se *leasedSession, visited time.Time) {
	if se.Node == s.cfg.Node && se.needsAgent() {
		s.own.LoadOrStore(se.ID, &ownSession{leasedSession: se, visited: visited})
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

// keepOwn renews this node's sessions without a TTL, and destroys the sessions whose checks fail, until ctx ends.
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
			for _, se := range n.sessions {
				s.adopt(se, time.Time{})
			}
			return
		}
		sleep.For(ctx, renewEvery)
	}
}

func (s *Store) visit(ctx context.Context, se *ownSession) error {
	current, err := s.find(ctx, se.ID)
	switch {
	case err != nil:
	case current == nil:
		s.own.Delete(se.ID)
	case se.hasFailed.Load():
		err = s.Destroy(ctx, se.ID, func(string) error { return nil })
	case se.ttl() == 0:
		_, err = s.renewLeases(ctx, current)
	}
	return err
}
