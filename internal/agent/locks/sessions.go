package locks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"uuid"
)

// revokeAbove is the life above which the leases of a destroyed session are revoked. Shorter leases cannot pile up in etcd.
const revokeAbove = time.Minute

// Permit returns an error unless the client may change the sessions of a node.
type Permit func(node string) error

func permitAll(string) error { return nil }

// Create creates a session, and returns its ID.
func (s *Store) Create(ctx context.Context, r *SessionRequest, permit Permit) (string, error) {
	described, err := r.session(s.cfg.Node)
	if err := cmp.Or(permit(described.Node), err); err != nil {
		return "", err
	}
	if id, failed := s.failedCheck(&described); failed {
		return "", SessionError(fmt.Sprintf("Check %.256q is missing or in critical state", id))
	}
	se := &sessionRow{leasedSession{Session: described}, &s.cfg.Host}
	se.ID = newID()
	stopwatchLease, err := s.grantLeases(ctx, &se.leasedSession)
	if err == nil {
		err = s.insert(ctx, se, stopwatchLease)
	}
	if err != nil {
		// This also ends the session if etcd has stored it after all. The client may be gone, and need not wait for a failing etcd.
		go s.revokeLong(context.WithoutCancel(ctx), &se.leasedSession, stopwatchLease)
		return "", err
	}
	s.adopt(se, time.Now())
	return se.ID, nil
}

// insert writes the rows of a new session.
func (s *Store) insert(ctx context.Context, se *sessionRow, stopwatchLease int64) error {
	p := newPlan()
	p.put(sessionRows+se.ID, encode(se), se.Lease)
	if stopwatchLease != 0 {
		p.putStopwatch(&se.leasedSession, stopwatchLease)
	}
	revision, err := s.etcd.commit(ctx, p)
	for revision == 0 && err == nil { // the format is missing or unknown, and a read deals with both
		if _, err = s.read(ctx); err == nil {
			revision, err = s.etcd.commit(ctx, p)
		}
	}
	if err != nil {
		return err
	}
	rows := make(map[string]row)
	p.applyTo(rows, revision)
	s.guesses.note("", se.ID, rows)
	return nil
}

// revokeLong tries to revoke those leases of a session that would not expire soon.
func (s *Store) revokeLong(ctx context.Context, se *leasedSession, stopwatchLease int64) {
	s.etcd.revoke(ctx, stopwatchLease)
	if se.isEndless() || se.life() > revokeAbove {
		s.etcd.revoke(ctx, se.Lease)
		s.etcd.revoke(ctx, se.DelayLease)
	}
}

func newID() string { return uuid.NewV4().String() }

// grantLeases sets the leases of a session, and returns that of its stopwatch, if it needs one. It asks for all leases
// at once, so that etcd can write them to its disks together.
func (s *Store) grantLeases(ctx context.Context, se *leasedSession) (stopwatchLease int64, err error) {
	if se.isEndless() { // only Destroy starts its lock delay
		se.Lease, err = s.etcd.grant(context.WithoutCancel(ctx), endlessLife) // only the response has the ID to revoke
		return 0, err
	}
	var others sync.WaitGroup
	var errDelay, errStopwatch error
	if se.delay() > 0 {
		others.Go(func() { se.DelayLease, errDelay = s.etcd.grant(ctx, se.life()+se.delay()) })
		others.Go(func() { stopwatchLease, errStopwatch = s.grantStopwatch(ctx, se) })
	}
	se.Lease, err = s.etcd.grant(ctx, se.life())
	others.Wait()
	return stopwatchLease, cmp.Or(err, errDelay, errStopwatch)
}

// Sessions returns the session with an ID, or all sessions in the order of their IDs if id is empty. It also returns
// the index of the result.
func (s *Store) Sessions(ctx context.Context, id string, b Blocking) ([]Session, uint64, error) {
	where := only(sessionRows + id)
	if id == "" {
		where = below(sessionRows)
	}
	n, index, err := s.block(ctx, where, b, func() (*snapshot, uint64, error) {
		n, err := s.loadShared(ctx, where, b)
		if err != nil {
			return nil, 0, err
		}
		if se := n.sessions[id]; se != nil {
			return n, se.ModifyIndex, nil
		}
		// An expiry leaves no row with an index. The client's index stays valid while the sessions are the same as then.
		if b.Index != 0 && b.Index < n.revision {
			if same, _, err := s.unchanged(ctx, where, b.Index); same || err != nil {
				return n, b.Index, err
			}
		}
		return n, n.revision, nil
	})
	if err != nil {
		return nil, 0, err
	}
	list := []Session{}
	for _, id := range slices.Sorted(maps.Keys(n.sessions)) {
		list = append(list, n.sessions[id].Session)
	}
	return list, index, nil
}

// find returns a snapshot with a session and its stopwatch.
func (s *Store) find(ctx context.Context, id string) (*snapshot, error) {
	n, err := s.read(ctx, only(sessionRows+id), only(stopwatchRows+id))
	if err != nil {
		return nil, err
	}
	s.guesses.note("", id, n.rows)
	return n, nil
}

// Renew restarts the TTL of a session. It returns nil if the session has ended.
func (s *Store) Renew(ctx context.Context, id string, permit Permit) (*Session, error) {
	n, err := s.find(ctx, id)
	if err != nil || n.sessions[id] == nil {
		return nil, err
	}
	se := n.sessions[id]
	if err := permit(se.Node); err != nil {
		return nil, err
	}
	if alive, err := s.renewLeases(ctx, se, n); !alive {
		return nil, err
	}
	return &se.Session, nil
}

// renewLeases renews the longer leases first, so that a failure in between cannot shorten the lock delay. The snapshot
// comes from find.
func (s *Store) renewLeases(ctx context.Context, se *leasedSession, n *snapshot) (alive bool, err error) {
	if se.DelayLease != 0 {
		if err := s.renewStopwatch(ctx, se, n); err != nil {
			return false, err
		}
		if alive, err := s.etcd.renew(ctx, se.DelayLease); !alive {
			return false, err
		}
	}
	return s.etcd.renew(ctx, se.Lease)
}

// Destroy frees the keys of a session, and ends it. A session with many keys takes several commits. The session
// ends with the last commit, so a call that has failed can be repeated.
func (s *Store) Destroy(ctx context.Context, id string, permit Permit) error {
	for {
		n, err := s.read(ctx, only(sessionRows+id), only(stopwatchRows+id), below(lockRow(id, "")))
		if err != nil || n.sessions[id] == nil {
			return err
		}
		se := n.sessions[id]
		if err := permit(se.Node); err != nil {
			return err
		}
		p, err := s.planDestroy(ctx, se, n)
		if err != nil {
			return err
		}
		revision, err := s.etcd.commit(ctx, p)
		if err != nil {
			return err
		}
		if revision != 0 && p.deletes[only(sessionRows+id)] {
			s.own.Delete(id)
			s.revokeLong(ctx, se, n.rows[stopwatchRows+id].lease)
			return nil
		}
	}
}

// DestroyAllOf destroys the sessions of a node, and returns how many it has destroyed.
func (s *Store) DestroyAllOf(ctx context.Context, node string) (count int, err error) {
	return s.destroyEach(ctx, func(se *Session) bool { return se.Node == node })
}

// DestroyEndlessOf is like [Store.DestroyAllOf], but leaves the sessions that can expire.
func (s *Store) DestroyEndlessOf(ctx context.Context, node string) (count int, err error) {
	return s.destroyEach(ctx, func(se *Session) bool { return se.Node == node && se.isEndless() })
}

func (s *Store) destroyEach(ctx context.Context, matches func(*Session) bool) (count int, err error) {
	sessions, _, err := s.Sessions(ctx, "", Blocking{})
	if err != nil {
		return 0, err
	}
	for _, se := range sessions {
		if !matches(&se) {
			continue
		}
		if err := s.Destroy(ctx, se.ID, permitAll); err != nil {
			return count, err
		}
		count++
	}
	return count, nil
}

// planDestroy returns the next commit of Destroy. The snapshot has the session's lock rows.
func (s *Store) planDestroy(ctx context.Context, se *leasedSession, locks *snapshot) (*plan, error) {
	p, prefix := newPlan(), lockRow(se.ID, "")
	p.revisions[sessionRows+se.ID] = se.ModifyIndex
	p.unwritten[below(prefix)] = locks.revision
	var held []string
	for name := range locks.rows {
		if key, isLock := strings.CutPrefix(name, prefix); isLock {
			held = append(held, key)
		}
	}
	some := held[:min(len(held), freeKeys)]
	if len(some) > 0 {
		n, err := s.readKeys(ctx, some)
		var delay int64 // the lock delay counts from now, so it needs a new lease
		if err == nil && se.delay() > 0 {
			delay, err = s.etcd.grant(ctx, se.delay())
		}
		if err != nil {
			return nil, err
		}
		some = n.fitting(some)
		for _, key := range some {
			p.delete(prefix + key)
			if n.pairs[key].Session != se.ID {
				continue
			}
			n.free(p, key)
			p.delay(key, delay)
		}
	}
	if len(some) == len(held) {
		p.delete(sessionRows+se.ID, stopwatchRows+se.ID)
	}
	return p, nil
}
