//go:build e2e && linux

package locks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

const (
	// windDown is how long a holder keeps working after it has learned that its lock is lost. The lock delay has to cover that.
	windDown = 5 * time.Second
	// longFault exceeds the 35 s of a TTL of 10 s with the default lock delay, so that a returning leader may revoke both leases.
	longFault = 38 * time.Second
)

// A job at each agent competes for a lock with the default lock delay, and watches the lock while it holds it.
func TestHoldersThatWatchTheirLockNeverOverlap(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "locks/")
	random := rand.New(rand.NewPCG(testseed.Shift(uint64(2)), 0))
	leader := func(*server) *server { return c.leader() }
	holder := func(agent *server) *server { return agent }
	preferred := func(agent *server) *server { return c.members[agent.number-size] }
	for i, r := range []contest{
		{name: "pause the member of an impatient holder", fault: c.pause, victim: preferred, length: faultLength, ttl: "10s", timeout: impatience},
		{name: "pause the leader", fault: c.pause, victim: leader, length: longFault, ttl: "10s"},
		{name: "hang the leader's disk", fault: c.hangDisk, victim: leader, length: longFault, ttl: "10s"},
		{name: "revoke renewed leases", fault: c.revokeLeases, victim: leader, ttl: "10s", endsSession: true},
		{name: "reboot the holder's host", fault: c.reboot, victim: holder, length: time.Second, endsSession: true},
	} {
		terms := r.play(c, fmt.Sprint("locks/", i), random)
		t.Logf("%s: %v", r.name, terms)
		for j := 1; j < len(terms); j++ {
			if terms[j].start < terms[j-1].end {
				t.Errorf("%s: the holders %v and %v overlap", r.name, terms[j-1], terms[j])
			}
		}
	}
}

// revokeLeases does what a leader may do when it returns from a pause of a minute. Whether it does so is a race.
func (c *cluster) revokeLeases(victims ...*server) (repair func()) {
	call := func(path, id string, into any) error {
		return victims[0].call(c.t.Context(), "POST", urlOf(victims[0].number, 2379)+"/v3/lease/"+path, fmt.Sprintf(`{"ID":%q}`, id), into)
	}
	var all struct{ Leases []struct{ ID string } }
	must(c.t, call("leases", "0", &all))
	for _, l := range all.Leases {
		var lease struct{ GrantedTTL string }
		must(c.t, call("timetolive", l.ID, &lease))
		if seconds, err := strconv.Atoi(lease.GrantedTTL); err == nil && seconds <= 60 {
			_ = call("revoke", l.ID, new(any)) // it may have expired meanwhile
		}
	}
	return func() {}
}

// contest is a fault that begins while a job holds the lock.
type contest struct {
	name        string
	fault       fault
	victim      func(holder *server) *server
	length      time.Duration
	ttl         string        // of the sessions; without it, their agents renew them
	timeout     time.Duration // of all requests but the watch, if the jobs are impatient
	endsSession bool          // the lock must get a new holder
}

// term is the time for which a job has worked as the holder, counted from origin.
type term struct {
	agent      *server
	session    string
	start, end time.Duration // end is 0 while the job works
}

func (t term) String() string {
	return fmt.Sprintf("a%d from %.1f to %.1f s", t.agent.number-size, t.start.Seconds(), t.end.Seconds())
}

// jobs are the contenders for one key.
type jobs struct {
	contest
	key string

	mu    sync.Mutex
	terms []*term // in the order of their starts
}

// play returns the terms of the holders. After the fault, the lock must have a holder that etcd confirms.
func (r contest) play(c *cluster, key string, random *rand.Rand) (terms []term) {
	j := &jobs{contest: r, key: key}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(c.t.Context())
	defer stop()
	crash := make(map[*server]context.CancelFunc)
	for _, a := range c.agents {
		ctx, cancel := context.WithCancel(ctx)
		crash[a] = cancel
		late := time.Duration(random.IntN(500)) * time.Millisecond
		running.Go(func() {
			for pause := late; sleep.For(ctx, pause); pause = time.Second {
				j.compete(ctx, a)
			}
		})
	}
	first := j.awaitHolder(c.t, "")
	sleep.For(ctx, time.Duration(random.IntN(4000))*time.Millisecond) // some part of the time between renewals
	victim := r.victim(first.agent)
	if cancel, isAgent := crash[victim]; isAgent {
		cancel()
	}
	repair := r.fault(victim)
	sleep.For(ctx, r.length)
	repair()
	sleep.For(ctx, windDown) // for a returning leader to revoke leases
	if r.endsSession {
		j.awaitHolder(c.t, first.session)
	} else {
		j.awaitHolder(c.t, "")
	}
	stop()
	running.Wait()
	for _, t := range j.terms {
		terms = append(terms, *t)
	}
	return terms
}

// awaitHolder returns the term of a holder with another session than former.
func (j *jobs) awaitHolder(t *testing.T, former string) (holder term) {
	t.Helper()
	await(t, "a holder: "+j.name, func() error {
		j.mu.Lock()
		i := slices.IndexFunc(j.terms, func(t *term) bool { return t.end == 0 && t.session != former })
		if i >= 0 {
			holder = *j.terms[i]
		}
		j.mu.Unlock()
		if i < 0 {
			return errors.New("no job holds the lock")
		}
		_, err := j.watch(t.Context(), holder, 0)
		return err
	})
	return holder
}

// compete creates a session, waits for the lock, and holds it until it is lost. A job whose ctx ends has crashed,
// and leaves its session behind.
func (j *jobs) compete(ctx context.Context, a *server) {
	put := func(ctx context.Context, path, body string, into any) error {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(j.timeout, patience))
		defer cancel()
		return a.call(ctx, "PUT", agentURL+path, body, into)
	}
	var session struct{ ID string }
	if put(ctx, "session/create", fmt.Sprintf(`{"TTL":%q}`, j.ttl), &session) != nil {
		return
	}
	var renewing sync.WaitGroup
	defer renewing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if j.ttl != "" {
		renewing.Go(func() {
			sleep.Every(ctx, 3*time.Second, func() { _ = put(ctx, "session/renew/"+session.ID, "", new(any)) }) // the watch shows the result
		})
	}
	for acquired := false; !acquired; {
		if !sleep.For(ctx, 300*time.Millisecond) || put(ctx, "kv/"+j.key+"?acquire="+session.ID, "", &acquired) != nil {
			return
		}
	}
	mine := &term{agent: a, session: session.ID}
	j.mu.Lock()
	mine.start = time.Since(origin)
	j.terms = append(j.terms, mine)
	j.mu.Unlock()
	for index, err := uint64(0), error(nil); err == nil; {
		index, err = j.watch(ctx, *mine, index)
	}
	j.mu.Lock()
	mine.end = time.Since(origin) + windDown
	j.mu.Unlock()
}

// watch makes one consistent blocking query. It returns an error unless the holder still has the lock.
func (j *jobs) watch(ctx context.Context, holder term, index uint64) (uint64, error) {
	var pairs [1]struct {
		Session     string
		ModifyIndex uint64
	}
	err := holder.agent.call(ctx, "GET", fmt.Sprintf("%skv/%s?consistent&wait=30s&index=%d", agentURL, j.key, index), "", &pairs)
	if err == nil && pairs[0].Session != holder.session {
		err = errors.New("the lock is lost")
	}
	return pairs[0].ModifyIndex, err
}
