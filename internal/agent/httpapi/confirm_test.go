package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

// timed makes a request, "METHOD PATH". It returns the answer, its warnings, and how long it took.
func timed(t *testing.T, s *Server, request, body string) (w *httptest.ResponseRecorder, warnings string, took time.Duration) {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+path, strings.NewReader(body))
	r.RemoteAddr, w = "127.0.0.1:1", httptest.NewRecorder()
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/json")
	}
	begun := time.Now()
	s.ServeHTTP(w, r)
	return w, strings.Join(w.Header().Values(api.ProblemHeader), "; "), time.Since(begun)
}

// noDisks is the warning of a write with copies at agents without data directories.
var noDisks = regexp.MustCompile(`^only 0 of \d copies are known to be on a disk: members have no data directory$`)

// keyWrites are all kinds of requests that write keys. In this order, each changes how many there are.
var keyWrites = []struct {
	request, body string
	keys          int // afterwards
}{
	{"PUT /v1/kv/job/1?", "v", 1},
	{"POST /v1/hearsay/kv?", `[{"key": "job/2"}, {"key": "job/3"}]`, 3},
	{"DELETE /v1/kv/job/1?", "", 2},
	{"DELETE /v1/kv/job/?recurse&", "", 0},
}

func TestAnAnsweredWriteIsVisibleAtEachAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := threeAgents(t, new(atomic.Bool))
		time.Sleep(10 * time.Second)
		for i := range 24 {
			c, query := keyWrites[i%4], []string{"", "copies=all", "copies=3"}[i/8]
			if w, warnings, _ := timed(t, all[i%3], c.request+query, c.body); w.Code != http.StatusOK || noDisks.ReplaceAllString(warnings, "") != "" {
				t.Fatalf("%s%s: %d %q %s", c.request, query, w.Code, warnings, w.Body)
			}
			for j, s := range all {
				keys := 0
				for range s.cfg.Node.Facts("job").All() {
					keys++
				}
				if keys != c.keys {
					t.Fatalf("after %s%s agent %d has %d keys", c.request, query, j, keys)
				}
			}
		}
	})
}

func TestOnlyTheFirstWriteWaitsForASilentMemberAndEachNamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeAgents(t, &cut)
		time.Sleep(10 * time.Second)
		cut.Store(true)
		for i, c := range keyWrites {
			w, warnings, took := timed(t, all[0], c.request, c.body)
			if w.Code != http.StatusOK || warnings != "some members may not have this change yet: n3" || took > time.Second || (took > 0) != (i == 0) {
				t.Errorf("%s: %d %q after %v", c.request, w.Code, warnings, took)
			}
		}
	})
}

func TestTheSettingAndCopiesChooseTheWait(t *testing.T) {
	const short = 100 * time.Millisecond
	for _, c := range []struct {
		setting string
		query   string
		status  int
		names   bool          // the silent member
		took    time.Duration // the first write
	}{
		{"", "copies=0", 200, false, 0},
		{"", "copies=1", 200, true, time.Second},
		{"", "copies=2&wait=2s", 200, true, time.Second},
		{"", "copies=3&wait=100ms", 202, false, short},
		{"0", "", 200, false, 0},
		{"0", "copies=all&wait=100ms", 202, false, short},
		{"1", "", 200, true, time.Second},
		{"2", "", 200, true, time.Second},
		{"all", "wait=100ms", 202, false, short},
		{"all", "copies=1", 200, true, time.Second},
	} {
		t.Run(fmt.Sprint(c.setting, c.query), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cut atomic.Bool
				cfg := threeAgents(t, &cut)[0].cfg
				cfg.KVCopies, _ = records.ParseCopies(c.setting)
				s := New(cfg)
				time.Sleep(10 * time.Second)
				cut.Store(true)
				for i, write := range keyWrites {
					w, warnings, took := timed(t, s, write.request+c.query, write.body)
					names := strings.Contains(warnings, "may not have this change yet: n3")
					if w.Code != c.status || names != c.names || (i == 0 && took != c.took) {
						t.Errorf("%s: %d %q after %v", write.request, w.Code, warnings, took)
					}
				}
			})
		})
	}
}

func TestADeletionAtAStaleAgentRemovesAKeyThatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeAgents(t, &cut)
		time.Sleep(10 * time.Second)
		cut.Store(true)
		timed(t, all[0], "PUT /v1/kv/k", "v")
		time.Sleep(time.Minute)
		timed(t, all[2], "DELETE /v1/kv/k", "")
		cut.Store(false)
		time.Sleep(2 * time.Minute)
		if w, _, _ := timed(t, all[0], "GET /v1/kv/k", ""); w.Code != http.StatusNotFound {
			t.Errorf("the key is still there: %d", w.Code)
		}
	})
}

// The larger side takes the other agent for dead.
func TestOnlyTheStaleSideOfAPartitionWarnsAndFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeAgents(t, &cut)
		time.Sleep(10 * time.Second)
		cut.Store(true)
		time.Sleep(2 * time.Minute)
		for s, stale := range map[*Server]bool{all[0]: false, all[2]: true} {
			expect := func(request, body string, status int) string {
				w, warnings, _ := timed(t, s, request, body)
				told := strings.Contains(warnings, "the data of this agent is") && w.Header().Get(api.StaleHeader) != ""
				if w.Code != status || told != stale || (noDisks.ReplaceAllString(warnings, "") != "") != stale {
					t.Errorf("stale is %t, %s: %d %q", stale, request, w.Code, warnings)
				}
				return w.Body.String()
			}
			for _, query := range []string{"", "copies=1", "copies=all"} {
				status := http.StatusOK
				if stale && query == "copies=all" {
					status = http.StatusAccepted
				}
				for _, c := range keyWrites {
					expect(c.request+query, c.body, status)
				}
			}
			expect("PUT /v1/catalog/register", `{"Node": "db", "Address": "10.1.1.1"}`, http.StatusOK)
			if report := expect("PUT /v1/hearsay/messages/deploy?wait=2s", "", http.StatusOK); strings.Contains(report, `"stale"`) != stale {
				t.Errorf("stale is %t, and a message has %s", stale, report)
			}
		}
	})
}

// leavingAgent has begun a graceful stop.
type leavingAgent struct{ *fake }

func (leavingAgent) Ready() error { return door.ErrLeaving }

func TestAWriteToAllMembersSucceedsWhileTheAgentLeaves(t *testing.T) {
	inCluster(t, 3, func(_ *testing.T, all []simulated) {
		cfg := all[0].server.cfg
		cfg.Agent = leavingAgent{newFake()}
		all[0].server = New(cfg)
		all[0].ask(http.StatusOK, "PUT /v1/kv/k?copies=all v")
	})
}

func TestAnImportOfEqualValuesWinsOverAnEarlierWriteBehindAPartition(t *testing.T) {
	for _, importer := range []int{0, 2} {
		synctest.Test(t, func(t *testing.T) {
			var cut atomic.Bool
			all := threeAgents(t, &cut)
			time.Sleep(10 * time.Second)
			run := func() string {
				timed(t, all[importer], "POST /v1/hearsay/kv", `[{"key": "k", "value": "YQ=="}]`)
				f, _ := all[importer].cfg.Node.Facts("").Get("k")
				return f.Dot.String()
			}
			if first, second := run(), run(); first == second {
				t.Errorf("the second import has not replaced the write %s", first)
			}
			cut.Store(true)
			timed(t, all[2-importer], "PUT /v1/kv/k?copies=1", "b")
			time.Sleep(time.Millisecond) // the resolution of the clocks that order writes
			run()
			cut.Store(false)
			time.Sleep(time.Minute)
			for i, s := range all {
				if f, _ := s.cfg.Node.Facts("").Get("k"); f.Value != "a" {
					t.Errorf("agent %d has %q after the import at %d", i, f.Value, importer)
				}
			}
		})
	}
}

func TestTheWarningOfAWriteNamesOnlyMembersThatTheTokenMayRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		cfg := threeAgents(t, &cut)[0].cfg
		cfg.Tokens = tokens.New(tokens.Config{
			Node: cfg.Node.(*hearsay.Node), Mode: tokens.Enforce, Logger: discard, Loaded: func() error { return nil },
			Save: func(context.Context) error { return nil },
		})
		go cfg.Tokens.Run(t.Context())
		s, a := New(cfg), &ruled{t: t, store: cfg.Tokens}
		defer s.cancel()
		time.Sleep(10 * time.Second)
		const writes = `key_prefix "" { policy = "write" } `
		wants := map[string]string{
			a.holderOf(writes + `node "n2" { policy = "read" }`).secret: "yet: 1 that the token may not read",
			a.holderOf(writes + `node "n3" { policy = "read" }`).secret: "yet: n3",
		}
		cut.Store(true)
		for secret, want := range wants {
			for _, write := range keyWrites {
				for _, query := range []string{"", "copies=1&"} {
					w, warnings, _ := timed(t, s, write.request+query+"token="+secret, write.body)
					if !strings.Contains(warnings, want) || strings.Contains(warnings, "n3") != strings.Contains(want, "n3") {
						t.Errorf("%s%s: %d %q", write.request, query, w.Code, warnings)
					}
				}
			}
		}
	})
}
