package locks

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"
)

// A leader of etcd that returns from a pause may revoke every lease that is shorter than the pause, although another
// leader has renewed it meanwhile. That ends a session early, and removes the delay rows of its locks too. The agent
// that frees such a lock therefore has to find out whether the session was still in use.
//
// For that purpose, a session with a lock delay has a stopwatch: a third lease, which is renewed with the other two,
// and is longer than the delay lease by stopwatchReserve. Its remaining TTL shows how long the delay lease should
// still have lasted. The agent moves the delay row to a new lease for that time, but for at most the lock delay.
// Nobody renews the new lease, so no leader can consider it expired too early.
//
// Only the clock of etcd's leader is involved. An election restarts all leases, which can only lengthen the delay.

const (
	// stopwatchReserve is the longest pause of a leader that the lock delay survives. It is also how long an expired
	// session leaves a lease and a row in etcd. Each election restarts that time, so it must be shorter than the usual
	// time between elections.
	stopwatchReserve = time.Hour

	// freeKeys and freeBytes bound the keys that one commit frees. With one more value of the largest size, the commit
	// is still below etcd's default limit of 1.5 MiB.
	freeKeys, freeBytes = 24, 256 << 10
)

// grantStopwatch returns the lease for the stopwatch row of a session.
func (s *Store) grantStopwatch(ctx context.Context, se *leasedSession) (int64, error) {
	return s.etcd.grant(ctx, se.life()+se.delay()+stopwatchReserve)
}

// renewStopwatch restarts the stopwatch of a session. A session of release 0.8 gets its stopwatch here.
func (s *Store) renewStopwatch(ctx context.Context, se *leasedSession, n *snapshot) error {
	if r, exists := n.rows[stopwatchRows+se.ID]; exists {
		_, err := s.etcd.renew(ctx, r.lease)
		return err
	}
	// A full etcd refuses these writes, but still renews leases. The session must not end for that reason, and the next
	// renewal tries again.
	if lease, err := s.grantStopwatch(ctx, se); err == nil {
		p := newPlan()
		p.revisions[sessionRows+se.ID], p.revisions[stopwatchRows+se.ID] = se.ModifyIndex, 0
		p.putStopwatch(se, lease)
		_, _ = s.etcd.commit(ctx, p)
	}
	return nil
}

// freeExpired tries to free keys whose holders have expired. The caller reads again to see which keys remain.
func (s *Store) freeExpired(ctx context.Context, keys []string) error {
	for some := range slices.Chunk(keys, freeKeys) {
		n, err := s.readKeys(ctx, some)
		if err != nil {
			return err
		}
		expired := n.fitting(n.expired())
		delays, err := s.grantRestOfDelays(ctx, n, expired)
		if err != nil {
			return err
		}
		p := newPlan()
		for _, key := range expired {
			n.free(p, key)
			p.delay(key, delays[n.pairs[key].Session])
		}
		if len(p.puts) > 0 {
			if _, err := s.etcd.commit(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// grantRestOfDelays returns the results of grantRestOfDelay for the holders of some keys, by session. It works on all
// holders at once, because the loss of a zone can end many sessions together.
func (s *Store) grantRestOfDelays(ctx context.Context, n *snapshot, keys []string) (map[string]int64, error) {
	var holders []string
	for _, key := range keys {
		if id := n.pairs[key].Session; !slices.Contains(holders, id) {
			holders = append(holders, id)
		}
	}
	leases, errs := make([]int64, len(holders)), make([]error, len(holders))
	var all sync.WaitGroup
	for i, id := range holders {
		all.Go(func() { leases[i], errs[i] = s.grantRestOfDelay(ctx, id) })
	}
	all.Wait()
	delays := make(map[string]int64)
	for i, id := range holders {
		delays[id] = leases[i]
	}
	return delays, cmp.Or(errs...)
}

// grantRestOfDelay returns a lease for the rest of the lock delay of a session that etcd has ended. It returns 0 if
// the delay is over, or if the session has no stopwatch.
func (s *Store) grantRestOfDelay(ctx context.Context, id string) (int64, error) {
	n, err := s.read(ctx, only(stopwatchRows+id))
	if err != nil {
		return 0, err
	}
	r, exists := n.rows[stopwatchRows+id]
	if !exists {
		return 0, nil
	}
	var w stopwatch
	if err := json.Unmarshal(r.value, &w); err != nil {
		return 0, fmt.Errorf("row %q in etcd is damaged: %w", stopwatchRows+id, err)
	}
	onStopwatch, err := s.etcd.timeToLive(ctx, r.lease)
	if err != nil {
		return 0, err
	}
	// The delay lease is renewed after the stopwatch, so it has more time left if the agent was slow between the two.
	onDelayLease, err := s.etcd.timeToLive(ctx, w.DelayLease)
	if err != nil {
		return 0, err
	}
	rest := min(max(onStopwatch-stopwatchReserve, onDelayLease), w.Delay)
	if rest <= 0 {
		return 0, nil
	}
	return s.etcd.grant(ctx, rest)
}

func (s *Store) readKeys(ctx context.Context, keys []string) (*snapshot, error) {
	var spans []span
	for _, key := range keys {
		spans = append(spans, spanOf(key, false))
	}
	return s.read(ctx, spans...)
}

// fitting returns the first keys whose values fit into one commit.
func (n *snapshot) fitting(keys []string) []string {
	size := 0
	for i, key := range keys {
		if size > freeBytes {
			return keys[:i]
		}
		size += len(n.pairs[key].Value)
	}
	return keys
}
