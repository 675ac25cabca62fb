package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestTheLimitOfARestoreFollowsItsProgress(t *testing.T) {
	const limit = 20 * time.Second
	for _, c := range []struct {
		name  string
		size  int64
		works time.Duration // for how long the steps grow
		err   error
		ends  time.Duration
	}{
		{"a small backup that takes long", 100, time.Hour, nil, time.Hour + limit},
		{"a large one that gets stuck", 1 << 30, time.Minute, nil, time.Minute + limit},
		{"a large one whose agent is silent", 1 << 30, 0, client.ErrUnavailable, limit},
		{"an agent that cannot tell", 10_000_001, 0, &client.Error{Status: 404}, 100*time.Second + limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			p, begun := &progress{limit: limit, timer: time.AfterFunc(limit, cancel)}, time.Now()
			p.sent.Store(c.size)
			p.track(ctx, func() (api.RestoreProgress, error) {
				return api.RestoreProgress{Running: true, Steps: uint64(min(time.Since(begun), c.works))}, c.err
			})
			if took := time.Since(begun); took != c.ends {
				t.Errorf("%s: ended after %v, want %v", c.name, took, c.ends)
			}
		})
	}
}

func TestAnAgentTellsTheProgressOfARestoreWhileItRuns(t *testing.T) {
	cl := newTokenMove(t).client()
	ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
	defer cancel()
	from, to := io.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := cl.Restore(ctx, from, client.RestoreOptions{ID: "mine"})
		done <- errors.Join(err, from.Close())
	}()
	var now api.RestoreProgress
	for _, part := range []string{`{"hearsay_backup": 1, `, `"entries": []}`} {
		fmt.Fprint(to, part)
		for last := now; now.Steps <= last.Steps && ctx.Err() == nil; {
			now, _ = cl.RestoreProgress(ctx, "mine") // after an error, ctx ends the test
		}
	}
	if err := errors.Join(to.Close(), <-done); err != nil {
		t.Fatal(err)
	}
	if now, err := cl.RestoreProgress(ctx, "mine"); err != nil || now.Running {
		t.Errorf("after its end: %+v, %v", now, err)
	}
}
