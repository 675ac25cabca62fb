package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/shard"
)

// lossyAgent leaves without delivering its last writes.
type lossyAgent struct{ Agent }

func (lossyAgent) Leave(context.Context) (api.LeaveReport, error) {
	return api.LeaveReport{}, hearsay.ErrUndelivered
}

func TestALeaveOrAReloadThatMayLoseSomethingSucceedsWithAWarning(t *testing.T) {
	errFull := errors.New("the disk is full")
	_, _, addr := agentWith(t, "a", func(c *Config, _ *hearsay.Node) {
		c.Agent = lossyAgent{c.Agent}
		c.Reload = func() error { return nil }
		c.SaveServices = func(context.Context) error { return errFull }
	})
	for _, tt := range []struct {
		method, path string
		warning      error
	}{
		{http.MethodPost, "/v1/hearsay/leave", hearsay.ErrUndelivered},
		{http.MethodPut, "/v1/agent/leave", hearsay.ErrUndelivered},
		{http.MethodPut, "/v1/agent/reload", errFull},
	} {
		r, err := http.NewRequestWithContext(t.Context(), tt.method, "http://"+addr+tt.path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if got := resp.Header.Get(api.ProblemHeader); resp.StatusCode != http.StatusOK || got != tt.warning.Error() {
			t.Errorf("%s: status %d with the warning %q", tt.path, resp.StatusCode, got)
		}
	}
}

// heirlessAgent has a map whose hand-over fails after a minute. The map is closed meanwhile, so another hand-over finds nothing to do.
type heirlessAgent struct {
	Agent
	isClosed atomic.Bool
}

func (a *heirlessAgent) HandOverMaps(bool) (reopen func(), err error) {
	if a.isClosed.Swap(true) {
		return func() {}, nil
	}
	time.Sleep(time.Minute)
	return func() { a.isClosed.Store(false) }, shard.ErrLastCopy
}

func TestARepeatedLeaveDoesNotOvertakeAHandOverThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		server := New(Config{Node: f, Agent: &heirlessAgent{Agent: f}, Metrics: http.NotFoundHandler(), Logger: discard})
		var leaves sync.WaitGroup
		for range 2 {
			leaves.Go(func() {
				w := httptest.NewRecorder()
				server.ServeHTTP(w, from("127.0.0.1:5", http.MethodPut, "/v1/agent/leave"))
				if w.Code != http.StatusConflict {
					t.Errorf("status %d: %s", w.Code, w.Body)
				}
			})
		}
		leaves.Wait()
	})
}
