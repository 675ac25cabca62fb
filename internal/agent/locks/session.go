package locks

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// The bounds and defaults of Consul.
	ttlMin, ttlMax         = 10 * time.Second, 24 * time.Hour
	delayDefault, delayMax = 15 * time.Second, time.Minute

	// delayMin is the shortest lock delay that has an effect. Clients ask for 1 ms when they want no delay, and etcd
	// would round that up to its shortest lease of about 2 s.
	delayMin = 100 * time.Millisecond
	// agentTTL applies to a session without a TTL, which its agent renews. It leaves time for a restart of the agent.
	agentTTL = 15 * time.Second
	// endlessLife is the lease of a session that only a request can end. It has a lease at all because a renewal
	// asks etcd whether the lease still exists, also at agents of the last release, which share the rows.
	endlessLife = 100 * 365 * 24 * time.Hour

	behaviorRelease, behaviorDelete = "release", "delete"
	nodeHealthCheck                 = "serfHealth"
)

// Session is a session in the shape of Consul's API. Its fields are also part of the row format.
type Session struct {
	ID, Name, Node           string
	LockDelay                time.Duration
	Behavior, TTL            string
	NodeChecks               []string
	ServiceChecks            []struct{ ID string }
	CreateIndex, ModifyIndex uint64
}

// SessionRequest is the body of a request for a new session.
type SessionRequest struct {
	Name, Node         string
	LockDelay          any // a duration such as "15s", or a number
	Behavior, TTL      string
	Checks, NodeChecks []string
	ServiceChecks      []struct{ ID string }
}

// SessionError is the refusal of a session that Consul also refuses, with status 500.
type SessionError string

// Error implements error.
func (e SessionError) Error() string { return string(e) }

// session returns the session that a request describes at the agent of a node. It has no ID yet.
func (r *SessionRequest) session(node string) (Session, error) {
	delay, errDelay := parseDelay(r.LockDelay)
	s := Session{
		Name: r.Name, Node: cmp.Or(r.Node, node), LockDelay: delay, Behavior: cmp.Or(r.Behavior, behaviorRelease), TTL: r.TTL,
		NodeChecks: slices.Concat(r.NodeChecks, r.Checks), ServiceChecks: r.ServiceChecks,
	}
	if r.NodeChecks == nil && r.Checks == nil {
		s.NodeChecks = []string{nodeHealthCheck}
	}
	ttl, errTTL := time.ParseDuration(cmp.Or(s.TTL, "0s"))
	switch {
	case errDelay != nil:
		return s, fmt.Errorf("%w: LockDelay: %w", ErrInvalid, errDelay)
	case s.Behavior != behaviorRelease && s.Behavior != behaviorDelete:
		return s, SessionError(fmt.Sprintf("Invalid Behavior %.40q: want release or delete", s.Behavior))
	case errTTL != nil:
		return s, SessionError(fmt.Sprintf("Invalid Session TTL %.40q: want a duration such as 15s", s.TTL))
	case ttl != 0 && (ttl < ttlMin || ttl > ttlMax): // Patroni takes the minimum from this text
		return s, SessionError(fmt.Sprintf("Invalid Session TTL '%d', must be between [%v=%v]", ttl, ttlMin, ttlMax))
	case s.needsAgent() && s.Node != node:
		return s, fmt.Errorf("%w: a session for another node needs a TTL, and can have no checks; for one that never expires, give an empty list of Checks", ErrUnsupported)
	}
	return s, nil
}

func parseDelay(value any) (time.Duration, error) {
	switch v := value.(type) {
	case nil:
		return delayDefault, nil
	case string:
		return time.ParseDuration(v)
	case float64:
		if v < 1000 { // Consul takes small numbers as seconds, and large numbers as nanoseconds
			v *= float64(time.Second)
		}
		return time.Duration(min(max(v, 0), 1<<62)), nil
	}
	return 0, fmt.Errorf("want a duration such as %v", delayDefault)
}

// checks returns the IDs of the checks whose failure ends the session. Gossip's failure detector is not among them,
// because a holder would not learn of its verdict.
func (s *Session) checks() []string {
	ids := slices.DeleteFunc(slices.Clone(s.NodeChecks), func(id string) bool { return id == nodeHealthCheck })
	for _, c := range s.ServiceChecks {
		ids = append(ids, c.ID)
	}
	return ids
}

func (s *Session) ttl() time.Duration {
	ttl, _ := time.ParseDuration(s.TTL) // it is valid or empty
	return ttl
}

// isEndless reports whether the session has neither a TTL nor a check, not even that of its node's health.
func (s *Session) isEndless() bool {
	return s.ttl() == 0 && len(s.NodeChecks)+len(s.ServiceChecks) == 0
}

// life returns how long a session that is not endless lasts without a renewal. Consul waits for twice the TTL, and
// Patroni relies on that.
func (s *Session) life() time.Duration { return 2 * cmp.Or(s.ttl(), agentTTL) }

// delay returns the effective lock delay.
func (s *Session) delay() time.Duration {
	if s.LockDelay < delayMin {
		return 0
	}
	return min(s.LockDelay, delayMax)
}

// needsAgent reports whether the agent of the session's node may have to renew the session or to watch its checks.
func (s *Session) needsAgent() bool {
	return !s.isEndless() && (s.ttl() == 0 || len(s.checks()) > 0)
}
