package httpapi

import (
	"bufio"
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

const outsider = "10.0.0.2:5"

// readFrom makes a read from an address. A stream ends at once.
func readFrom(s *Server, remote, secret, path string) *httptest.ResponseRecorder {
	r := from(remote, http.MethodGet, path)
	r.Header.Set(api.TokenHeader, secret)
	ctx, cancel := context.WithCancel(r.Context())
	cancel()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r.WithContext(ctx))
	return w
}

func isRefusedOutsider(w *httptest.ResponseRecorder) bool {
	isDenied := w.Code == http.StatusForbidden || w.Code == http.StatusUnauthorized
	return isDenied && strings.Contains(w.Body.String(), "http-read-networks")
}

func TestWhichEndpointsAreClosedToOtherHosts(t *testing.T) {
	s := ruledAgent(t, "a", tokens.Off, nil).server
	names := regexp.MustCompile(`\{\w+\}`)
	var closed []string
	for _, e := range slices.Concat(s.consulEndpoints(), s.endpoints(), s.kv) {
		if e.method == http.MethodGet && s.isClosedTo(from(outsider, e.method, names.ReplaceAllString(e.path, "a"))) {
			closed = append(closed, strings.TrimPrefix(e.path, "/v1/"))
		}
	}
	slices.Sort(closed)
	want := strings.Fields(`agent/host agent/monitor event/list hearsay/acl/status hearsay/conflicts hearsay/events hearsay/journal hearsay/keys
		hearsay/keys/status hearsay/kv hearsay/kv/backup hearsay/kv/history hearsay/kv/keys hearsay/log
		hearsay/maps/{map}/backup hearsay/maps/{map}/keys hearsay/maps/{map}/keys/{key} hearsay/questions hearsay/restores/{id} hearsay/retire
		hearsay/timeline hearsay/watch kv/{key} operator/keyring query query/{id} query/{name}/explain`)
	if !slices.Equal(closed, want) {
		t.Errorf("closed:\n%q, want\n%q", closed, want)
	}
}

func TestOtherHostsReadKeysOnlyWithATokenOrFromAListedNetwork(t *testing.T) {
	private := []string{
		"/v1/kv/db?raw", "/v1/kv/?recurse", "/v1/kv/db/execute", "/v1/%6bv/db", "/v1//kv/db", "/v1/catalog/../kv/db", "/v1/hearsay/members/../log",
		"/v1/hearsay/kv/backup", "/v1/event/list", "/v1/hearsay/log", "/v1/hearsay/events", "/v1/hearsay/events?topic=a",
		"/v1/hearsay/events?kind=joined,message",
	}
	for _, mode := range []string{tokens.Off, tokens.Log} {
		a := ruledAgent(t, "a", mode, func(c *Config) {
			c.ReadNetworks, c.WriteNetworks = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}, []netip.Prefix{netip.MustParsePrefix("10.2.0.0/16")}
		})
		a.must("PUT", "/v1/kv/db", "private")
		for _, path := range private {
			for _, secret := range []string{"", "a-wrong-token"} {
				w := readFrom(a.server, outsider, secret, path)
				if w.Code == http.StatusOK || strings.Contains(w.Body.String(), "private") {
					t.Errorf("%s, %s with %q: %d %s", mode, path, secret, w.Code, w.Body)
				}
			}
		}
		if w := readFrom(a.server, outsider, "", "/v1/kv/db"); !isRefusedOutsider(w) {
			t.Errorf("%s: the refusal is %d %s", mode, w.Code, w.Body)
		}
		for _, path := range []string{"/v1/health/service/web", "/v1/hearsay/members", "/v1/hearsay/events?kind=joined", "/readyz", "/ui/"} {
			if w := readFrom(a.server, outsider, "", path); isRefusedOutsider(w) {
				t.Errorf("%s, %s: %d %s", mode, path, w.Code, w.Body)
			}
		}
		for remote, secret := range map[string]string{outsider: master, "127.0.0.1:5": "", "10.0.0.1:5": "", "10.1.0.2:5": "", "10.2.0.2:5": ""} {
			r, w := from(remote, "GET", "/v1/kv/db?raw"), httptest.NewRecorder()
			r.Header.Set(api.TokenHeader, secret)
			if a.server.ServeHTTP(w, r); w.Body.String() != "private" {
				t.Errorf("%s, from %s: %d %s", mode, remote, w.Code, w.Body)
			}
		}
		w := httptest.NewRecorder()
		if a.server.ServeHTTP(w, from("10.1.0.2:5", "PUT", "/v1/kv/db")); w.Code != http.StatusForbidden {
			t.Errorf("%s: a write from a network that may read: %d", mode, w.Code)
		}
	}
}

func TestAnAgentWithoutATokenAdvisesOne(t *testing.T) {
	f := newFake()
	s := New(Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard})
	if w := readFrom(s, outsider, "", "/v1/kv/db"); !isRefusedOutsider(w) || !strings.Contains(w.Body.String(), "token-file") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestAnAgentWithATokenAsksForIt(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Off, nil)
	if w := readFrom(a.server, outsider, "", "/v1/kv/db"); !strings.Contains(w.Body.String(), "send a valid token") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// A proxy on the agent's host would otherwise let all its clients write.
func TestANetworkThatMayWriteExcludesTheAgentsOwnHost(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Off, func(c *Config) { c.WriteNetworks = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")} })
	for remote, allowed := range map[string]bool{outsider: true, "127.0.0.1:5": false} {
		w := httptest.NewRecorder()
		if a.server.ServeHTTP(w, from(remote, "PUT", "/v1/kv/db")); (w.Code == http.StatusOK) != allowed {
			t.Errorf("from %s: %d %s", remote, w.Code, w.Body)
		}
	}
}

func TestTheLiveStreamShowsNoMessagesToOtherHostsWithoutAToken(t *testing.T) {
	testsize.Slow(t)
	checkLiveStream(t, ruledAgent(t, "a", tokens.Off, nil), master)
	logging := ruledAgent(t, "b", tokens.Log, nil)
	checkLiveStream(t, logging, logging.holderOf(`event_prefix "" { policy = "read" }`).secret)
}

// checkLiveStream checks that another host sees the topics of messages with a token, and not without it.
func checkLiveStream(t *testing.T, a *ruled, token string) {
	t.Helper()
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = outsider
		a.server.ServeHTTP(w, r)
	}))
	defer elsewhere.Close()
	for secret, shows := range map[string]bool{"": false, token: true} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, elsewhere.URL+livePath, nil)
		check(t, err)
		req.Header.Set(api.TokenHeader, secret)
		resp, err := elsewhere.Client().Do(req)
		check(t, err)
		pulses, shown := 0, false
		for lines := bufio.NewScanner(resp.Body); !shown && (shows || pulses < 2) && lines.Scan(); {
			if lines.Text() == "event: pulse" {
				pulses++
				a.must("PUT", "/v1/event/fire/private", "")
			}
			shown = strings.Contains(lines.Text(), `"topic":"private"`)
		}
		check(t, resp.Body.Close())
		if shown != shows || pulses == 0 {
			t.Errorf("with the token %q: %d pulses, and the topic is shown: %t", secret, pulses, shown)
		}
	}
}

// Any client can send the header, so it must decide nothing but the status of a refusal.
func TestTheHeaderOfTheDashboardOpensNothingToOtherHosts(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Off, nil)
	cfg := Config{Node: a.node, Agent: newFake(), Metrics: http.NotFoundHandler(), Logger: discard}
	for name, s := range map[string]*Server{
		"without a token": New(cfg),
		"with a token":    a.server,
		"that logs ACLs":  ruledAgent(t, "b", tokens.Log, nil).server,
	} {
		for _, request := range []string{"GET /v1/kv/db", "GET /v1/kv/?keys", "GET /v1/hearsay/kv", "GET /v1/hearsay/kv/keys", "GET /v1/hearsay/kv/backup", "PUT /v1/kv/db"} {
			method, path, _ := strings.Cut(request, " ")
			r, w := from(outsider, method, path), httptest.NewRecorder()
			r.Header.Set(dashboardHeader, "1")
			s.ServeHTTP(w, r)
			if w.Code != http.StatusForbidden && w.Code != http.StatusUnauthorized {
				t.Errorf("%s at an agent %s: %d %s", request, name, w.Code, w.Body)
			}
		}
	}
}
