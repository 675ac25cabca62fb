package httpapi

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// returning is a node that has come back, and the agent around it.
type returning struct {
	*fake
	unready error
	lag     hearsay.Lag
}

func (r *returning) Ready() error     { return r.unready }
func (r *returning) Lag() hearsay.Lag { return r.lag }

// Clients take a key that is missing for a deleted one.
func TestFactsAreReadOnceTheyAreCompared(t *testing.T) {
	never, once := hearsay.MemberLag{InStep: -1}, hearsay.MemberLag{InStep: time.Second}
	for what, tt := range map[string]struct {
		age     time.Duration
		unready error
		lag     hearsay.Lag
		want    bool
	}{
		"no seed has answered":                {time.Second, errors.New("alone"), hearsay.Lag{Facts: 1}, false},
		"no seed answers":                     {catchUpMax + 1, errors.New("alone"), hearsay.Lag{Facts: 1}, true},
		"alone by intent":                     {0, nil, hearsay.Lag{Facts: 1}, true},
		"others may have more":                {2 * time.Second, nil, hearsay.Lag{Facts: 1, Members: []hearsay.MemberLag{never, never}}, false},
		"another has the same":                {0, nil, hearsay.Lag{Facts: 1, Members: []hearsay.MemberLag{never, once}}, true},
		"a contact would have told of others": {noFactsAfter + 1, nil, hearsay.Lag{Members: []hearsay.MemberLag{never}}, true},
		"a contact may still tell of others":  {noFactsAfter / 2, nil, hearsay.Lag{Members: []hearsay.MemberLag{never}}, false},
		"writes do not end":                   {catchUpMax + 1, nil, hearsay.Lag{Facts: 1, Members: []hearsay.MemberLag{never}}, true},
	} {
		r := &returning{unready: tt.unready, lag: tt.lag}
		reader := &factReader{node: r, agent: r, begun: time.Now().Add(-tt.age)}
		reader.joined.Store(&reader.begun)
		if got := reader.caughtUp(); got != tt.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

// An agent without facts whose seed answers late must still wait for the facts of that seed.
func TestFactsAreAwaitedAfterALateJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &returning{unready: errors.New("alone")}
		reader := &factReader{node: r, agent: r, begun: time.Now()}
		time.Sleep(2 * noFactsAfter)
		r.unready, r.lag = nil, hearsay.Lag{Members: []hearsay.MemberLag{{InStep: -1}}}
		joined := time.Now()
		reader.wait(t.Context())
		if took := time.Since(joined); took < noFactsAfter || took > noFactsAfter+catchUpEvery {
			t.Errorf("the read waited %v after the join, want %v", took, noFactsAfter)
		}
	})
}

// catchingUp is an agent whose node gets a write back while a request waits for it.
type catchingUp struct {
	*fake
	arrive func()
}

func (c *catchingUp) Ready() error {
	c.arrive()
	return nil
}

func TestChangesApplyToWritesThatACrashHasLost(t *testing.T) {
	for _, tt := range []struct{ method, path, body, want string }{
		{"DELETE", "/v1/kv/k", "", ""},
		{"DELETE", "/v1/kv/k?recurse", "", ""},
		{"POST", "/v1/hearsay/kv", `[{"key": "k", "value": "b2xk"}]`, "old"},
	} {
		node, _, _ := agentOf(t, "a")
		put := func(value string) {
			_, err := node.Facts("").Put(t.Context(), "k", value)
			check(t, err)
		}
		put("old")
		agent := &catchingUp{newFake(), func() { put("lost") }}
		reader := &factReader{node: node, agent: agent, begun: time.Now().Add(time.Hour)} // it never gives up
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), tt.method, tt.path, strings.NewReader(tt.body))
		if tt.method == "DELETE" {
			check(t, (&consulKV{node: node, reader: reader, agent: agent}).delete(w, r, "k"))
		} else {
			check(t, (&hearsayKV{node: node, reader: reader, agent: agent}).importAll(w, r))
		}
		if f, _ := reader.facts(t.Context()).Get("k"); f.Value != tt.want {
			t.Errorf("after %s %s the value is %q, want %q", tt.method, tt.path, f.Value, tt.want)
		}
	}
}
