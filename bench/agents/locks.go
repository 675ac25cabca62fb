package agents

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// Locks measures locks from etcd beside those of Consul, and whether etcd slows down the keys that stay on gossip.
// The temporary directory must be on a disk.
func Locks() harness.Workload {
	var s site
	var etcd, other string
	var rounds int
	return s.workload(harness.Workload{
		Name: "locks", About: "agents: time to acquire and hand over a lock with etcd, beside Consul", Nodes: []int{5}, Runs: 3,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.StringVar(&etcd, "etcd", "etcd", "the `file` of etcd")
			flags.StringVar(&other, "other", "", "the `file` of another hearsay, to compare the requests for gossiped keys")
			flags.IntVar(&rounds, "rounds", 100, "turns of each system")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes < servers+2 || rounds < 1 {
			return errors.New("want at least 5 nodes and 1 round")
		}
		ours, err := s.startWithEtcd(ctx, etcd)
		if err != nil {
			return err
		}
		locking := []*cluster{ours}
		if s.consul != "" {
			theirs, err := s.startConsul(ctx)
			if err != nil {
				return err
			}
			locking = append(locking, theirs)
		}
		gossiping := []*cluster{ours, {site: &s, name: "hearsay without etcd", program: s.hearsay}}
		if other != "" {
			gossiping = append(gossiping, &cluster{site: &s, name: "other", program: other})
		}
		for _, c := range gossiping[1:] {
			if err := c.form(ctx, s.nodes); err != nil {
				return err
			}
		}
		if err := timeLocks(ctx, f, locking, rounds); err != nil {
			return err
		}
		return timeGossipedKeys(ctx, f, gossiping, rounds)
	})
}

// startEtcd starts an etcd with as many members as Consul has servers.
func (s *site) startEtcd(ctx context.Context, etcd string) (members []*agent, urls []string, err error) {
	var peers []string
	for range servers {
		m := s.newAgent()
		members = append(members, m)
		peers = append(peers, m.name+"=http://"+m.ip+":2380")
		urls = append(urls, "http://"+m.ip+":2379")
	}
	for i, m := range members {
		peer := "http://" + m.ip + ":2380"
		m.Process, err = launch.Start(exec.Command(etcd, "--name", m.name, "--data-dir", m.dir, "--initial-cluster", strings.Join(peers, ","),
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i]))
		if err != nil {
			return nil, nil, err
		}
	}
	for _, url := range urls {
		if err := await(ctx, "GET", url+"/health", nil); err != nil {
			return nil, nil, err
		}
	}
	return members, urls, nil
}

// startWithEtcd starts an etcd, and agents that store locks/ in it.
func (s *site) startWithEtcd(ctx context.Context, etcd string) (c *cluster, err error) {
	_, urls, err := s.startEtcd(ctx, etcd)
	if err != nil {
		return nil, err
	}
	// Agents inherit the environment, and each measurement is a process of its own.
	if err := errors.Join(os.Setenv("HEARSAY_ETCD", strings.Join(urls, ",")), os.Setenv("HEARSAY_ETCD_PREFIXES", "locks/")); err != nil {
		return nil, err
	}
	c, err = s.startHearsay(ctx)
	return c, errors.Join(err, os.Unsetenv("HEARSAY_ETCD"), os.Unsetenv("HEARSAY_ETCD_PREFIXES"))
}

// timeLocks lets the systems take turns. In each turn, a lock passes between the clients of two agents.
func timeLocks(ctx context.Context, f *harness.Figures, all []*cluster, rounds int) error {
	clients := make([][]contender, len(all))
	for i, c := range all {
		for _, a := range c.agents[len(c.agents)-2:] {
			client, err := newContender(ctx, a)
			if err != nil {
				return err
			}
			clients[i] = append(clients[i], client)
		}
	}
	var watch stopwatch
	for range rounds {
		for i, c := range all {
			first, second := clients[i][0], clients[i][1]
			acquire := func() error { return first.do(ctx, "acquire") }
			err := errors.Join(
				watch.time("acquire after another agent's release", c, acquire),
				watch.time("release", c, func() error { return first.do(ctx, "release") }),
				watch.time("acquire after the same agent's release", c, acquire),
			)
			if err != nil {
				return err
			}
			acquired, err := second.queue(ctx)
			if err != nil {
				return err
			}
			handOver := func() error { return errors.Join(first.do(ctx, "release"), <-acquired) }
			if err := errors.Join(watch.time("hand-over", c, handOver), second.do(ctx, "release")); err != nil {
				return err
			}
		}
	}
	watch.report(f, all)
	return nil
}

// contender is a client with a session.
type contender struct{ lock, session string }

func newContender(ctx context.Context, a *agent) (contender, error) {
	var session struct{ ID string }
	// Consul refuses a session until its catalog has the node.
	err := launch.Await(ctx, time.Minute, 50*time.Millisecond, func() error {
		body, _, err := request(ctx, "PUT", a.url("/v1/session/create"), []byte(`{"TTL":"1h"}`))
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &session)
	})
	return contender{a.url("/v1/kv/locks/bench"), session.ID}, err
}

// do acquires or releases the lock. A refusal is an error.
func (c contender) do(ctx context.Context, verb string) error {
	body, _, err := request(ctx, "PUT", c.lock+"?"+verb+"="+c.session, nil)
	if err == nil && strings.TrimSpace(string(body)) != "true" {
		return fmt.Errorf("%s %s: %s", verb, c.lock, body)
	}
	return err
}

// queue starts a blocking query for a lock that is held, and acquires the lock when the query returns.
func (c contender) queue(ctx context.Context) (acquired <-chan error, err error) {
	_, header, err := request(ctx, "GET", c.lock, nil)
	if err != nil {
		return nil, err
	}
	result := make(chan error, 1)
	go func() {
		result <- errors.Join(send(ctx, "GET", c.lock+"?index="+header.Get("X-Consul-Index"), nil), c.do(ctx, "acquire"))
	}()
	return result, harness.Sleep(ctx, 30*time.Millisecond) // for the query to block
}

// timeGossipedKeys lets the clusters take turns at writing and reading a key that is not in etcd.
func timeGossipedKeys(ctx context.Context, f *harness.Figures, all []*cluster, rounds int) error {
	const perTurn = 10
	var watch stopwatch
	for range rounds {
		for _, c := range all {
			url := c.last().url("/v1/kv/config/bench")
			for i := range perTurn {
				value := fmt.Appendf(nil, "%0100d", i)
				err := errors.Join(
					watch.time("write of a gossiped key", c, func() error { return send(ctx, "PUT", url, value) }),
					watch.time("read of a gossiped key", c, func() error { return send(ctx, "GET", url, nil) }),
				)
				if err != nil {
					return err
				}
			}
		}
	}
	watch.report(f, all)
	return nil
}

// stopwatch collects the durations of operations on several clusters.
type stopwatch struct {
	operations []string // in the order of their first use
	times      map[string]map[*cluster][]time.Duration
}

func (w *stopwatch) time(operation string, c *cluster, do func() error) error {
	if w.times == nil {
		w.times = make(map[string]map[*cluster][]time.Duration)
	}
	if w.times[operation] == nil {
		w.operations = append(w.operations, operation)
		w.times[operation] = make(map[*cluster][]time.Duration)
	}
	begun := time.Now()
	err := do()
	w.times[operation][c] = append(w.times[operation][c], time.Since(begun))
	return err
}

func (w *stopwatch) report(f *harness.Figures, all []*cluster) {
	for _, operation := range w.operations {
		for _, c := range all {
			times := w.times[operation][c]
			f.Millis(c.name+": "+operation+", median", harness.Quantile(times, len(times), 0.5, 0))
		}
	}
}
