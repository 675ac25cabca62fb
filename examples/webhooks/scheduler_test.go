package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A cluster has a scheduler at each of three nodes. Its receiver refuses as many attempts at a job as the body has bytes.
type cluster struct {
	*hearsaytest.Cluster
	t     *testing.T
	began time.Time

	mu         sync.Mutex
	schedulers [3]*Scheduler
	attempts   map[string][]time.Duration // the seconds at which each job was sent
	senders    map[int]bool
}

func start(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, attempts: map[string][]time.Duration{}, senders: map[int]bool{}}
	c.Cluster = hearsaytest.New(t, hearsaytest.Options{Nodes: len(c.schedulers), Program: func(ctx context.Context, i int, node *hearsay.Node) {
		s, err := NewScheduler(ctx, node, func(_ context.Context, id string, job Job) error { return c.receive(i, id, job) })
		if err != nil {
			t.Error(err)
			return
		}
		c.mu.Lock()
		c.schedulers[i] = s
		c.mu.Unlock()
		_ = s.Run(ctx) // a crash closes the map
	}})
	for i := range c.schedulers {
		c.settle(i)
	}
	c.began = time.Now()
	return c
}

func (c *cluster) receive(from int, id string, job Job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.senders[from] = true
	c.attempts[id] = append(c.attempts[id], time.Since(c.began).Truncate(time.Second))
	if len(c.attempts[id]) <= len(job.Body) {
		return errors.New("refused")
	}
	return nil
}

func (c *cluster) settle(i int) {
	c.t.Helper()
	synctest.Wait() // for the program of the node
	if err := c.schedulers[i].jobs.WaitSettled(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) submit(i int, target, body string, want int) {
	c.t.Helper()
	w := httptest.NewRecorder()
	handler(c.schedulers[i]).ServeHTTP(w, httptest.NewRequestWithContext(c.t.Context(), http.MethodPut, target, strings.NewReader(body)))
	if w.Code != want {
		c.t.Fatalf("%s has the status %d, want %d: %s", target, w.Code, want, w.Body)
	}
}

func (c *cluster) expect(id string, want ...time.Duration) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.attempts[id], want) {
		c.t.Errorf("job %s was sent after %v, want %v", id, c.attempts[id], want)
	}
}

func TestJobIsSentWhenDueAndRetriedUntilAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		c.submit(0, "/jobs/easy?in=5s&url=http://receiver.test/", "", http.StatusAccepted)
		c.submit(1, "/jobs/hard?in=0s&url=http://receiver.test/", "no", http.StatusAccepted)
		c.submit(1, "/jobs/bad?in=soon&url=http://receiver.test/", "", http.StatusBadRequest)
		time.Sleep(10 * time.Second)
		c.submit(2, "/jobs/easy?in=0s&url=http://receiver.test/", "", http.StatusAccepted)
		time.Sleep(time.Minute)
		c.expect("easy", 5*time.Second)
		c.expect("hard", 0, 11*time.Second, 23*time.Second)
		c.expect("bad")
		for e, err := range c.schedulers[0].jobs.All(t.Context(), openPrefix) {
			t.Errorf("%s is still open: %v", e.Key, err)
		}
	})
}

func TestJobsFollowTheirKeysThroughARestartAndACrash(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		const jobs = 30
		for id := range jobs {
			c.submit(id%3, fmt.Sprintf("/jobs/%d?in=2m&url=http://receiver.test/", id), "", http.StatusAccepted)
		}
		if err := c.Restart(0); err != nil {
			t.Fatal(err)
		}
		c.settle(0)
		c.Crash(1)
		time.Sleep(3 * time.Minute)
		for id := range jobs {
			c.expect(fmt.Sprint(id), 2*time.Minute)
		}
		if len(c.senders) != 2 {
			t.Errorf("the jobs were sent by %v", c.senders)
		}
	})
}

func TestPostSendsTheBodyAndTheID(t *testing.T) {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || string(body) != "hello" || r.Header.Get("Idempotency-Key") != "7" {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer receiver.Close()
	if err := post(t.Context(), "7", Job{URL: receiver.URL, Body: "hello"}); err != nil {
		t.Error(err)
	}
	if err := post(t.Context(), "7", Job{URL: receiver.URL, Body: "other"}); err == nil {
		t.Error("a refusal is no error")
	}
}
