package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// demand says what the requests for some endpoints need.
type demand struct {
	// rights are separated by commas, each as "resource level name". The request needs all of them.
	rights string
	// shown is set if a request without the rights gets an answer without this text, and no refusal.
	shown string
	// requests are "METHOD PATH BODY", and are made in this order.
	requests []string
}

// demands has a request for each endpoint. Paths are below /v1/ unless they begin with a slash.
var demands = []demand{
	{"", "", []string{"GET /healthz", "GET /readyz", "GET /", "GET /ui/", "GET hearsay/openapi.json", "GET status/leader", "GET status/peers", "GET catalog/datacenters", "PUT acl/bootstrap", "GET acl/replication"}},
	{"known", "", []string{"GET agent/version", "GET acl/token/self"}},
	{"key read color", "color", []string{"GET hearsay/timeline", "GET hearsay/journal"}},
	{"key read color", "", []string{"GET hearsay/kv/history?key=color"}},
	{"key write color", "", []string{`POST hearsay/kv/undo {"key": "color"}`}},
	{"key_prefix write app/", "", []string{`POST hearsay/kv/undelete {"prefix": "app/"}`}},
	{"key read color", "color", []string{"GET hearsay/kv/history?recurse"}},
	{"key read color", "", []string{"GET kv/color", "GET hearsay/watch?key=color"}},
	{"key read color", "color", []string{"GET kv/?recurse", "GET kv/?keys", "GET hearsay/kv?partial", "GET hearsay/kv/keys", "GET hearsay/watch"}},
	{"key_prefix read , node_prefix read , service_prefix read ", "", []string{"GET hearsay/kv/backup?partial"}},
	{"key_prefix write , node_prefix write , service_prefix write ", "", []string{`POST hearsay/kv/restore?dry-run {"hearsay_backup": 1, "entries": []}`, "PUT hearsay/kv/backup/next?within=0", "GET hearsay/restores/x"}},
	{"key read torn", "torn", []string{"GET hearsay/conflicts"}},
	{"key write copy/color", "", []string{"PUT kv/copy/color 1", "DELETE kv/copy/color", `POST hearsay/kv?prefix=copy [{"key": "color"}]`}},
	{"key_prefix write copy/", "", []string{"DELETE kv/copy/?recurse"}},
	{"service read web", "web", []string{"GET catalog/services", "GET catalog/services?dc=dc1", "GET agent/services", "GET agent/checks", "GET hearsay/services"}},
	{"service read web", "", []string{"GET agent/service/web-1", "GET agent/health/service/id/web-1", "GET agent/health/service/name/web"}},
	{"service read web, node read self", "web-1", []string{
		"GET catalog/service/web", "GET catalog/node/self", "GET catalog/node-services/self", "GET health/service/web", "GET health/checks/web",
		"GET health/node/self", "GET health/state/any", "GET query/web/execute",
		"GET hearsay/checks/since", "GET hearsay/services/web/instances", "GET hearsay/http-sd", "GET hearsay/services/watch", "GET hearsay/services/web/watch",
	}},
	{"node read self", `:"self"`, []string{"GET catalog/nodes", "GET agent/members", "GET hearsay/members", "GET hearsay/discovery", "GET coordinate/nodes", "GET coordinate/datacenters"}},
	{"node read self", "", []string{
		"GET coordinate/node/self", "GET hearsay/members/self", "GET hearsay/members/{id}", "GET hearsay/explain/self", "GET hearsay/meta-of/self", "GET hearsay/meta", "GET hearsay/meta/k",
	}},
	{"node read self, service_prefix read ", "", []string{"GET hearsay/meta/hearsay%2Fservices%2F1"}},
	{"node read self, node read other", "", []string{"GET hearsay/rtt/self/other"}},
	{"node_prefix read ", "", []string{"GET hearsay/reach"}},
	{"node read self", `:"self"`, []string{"GET hearsay/maps", "GET hearsay/maps/web", "GET hearsay/maps/web/locate?key=k"}},
	{"node write self", "", []string{
		`PUT hearsay/meta/k {"value": "v"}`, "DELETE hearsay/meta/k", "PUT hearsay/meta/", "DELETE hearsay/meta/", "PUT agent/maintenance?enable=false",
		`PUT agent/check/register {"Name": "disk", "TTL": "1h"}`, "PUT agent/check/pass/disk", "PUT agent/check/deregister/disk",
	}},
	{"service write db", "", []string{
		`PUT agent/service/register {"Name": "db", "ID": "db-1"}`, `PUT agent/check/register {"Name": "up", "ServiceID": "db-1", "TTL": "1h"}`,
		"PUT agent/check/pass/up", "PUT agent/check/warn/up", "PUT agent/check/fail/up", `PUT agent/check/update/up {"Status": "passing"}`, "PUT agent/check/deregister/up",
		"PUT agent/service/maintenance/db-1?enable=true", "PUT hearsay/services/db-1/drain",
	}},
	{"service write db, service write new", "", []string{`PUT agent/service/register {"Name": "new", "ID": "db-1"}`}},
	{"service write new", "", []string{"PUT agent/service/deregister/db-1"}},
	{"node write nas, service write files", "", []string{`PUT catalog/register {"Node": "nas", "Address": "10.0.0.9", "Service": {"Service": "files"}}`}},
	{"service write files", "", []string{`PUT catalog/register {"Node": "nas", "Address": "10.0.0.9", "Check": {"Name": "up", "ServiceID": "files", "Status": "passing"}}`}},
	{"node write nas, service write files", "", []string{`PUT catalog/register {"Node": "nas", "Address": "10.0.0.9", "Check": {"Name": "up", "Status": "passing"}}`}},
	{"node write nas", "", []string{`PUT catalog/deregister {"Node": "nas"}`}},
	{"map read carts", "", []string{"GET hearsay/maps/carts/keys/k", "GET hearsay/maps/carts/keys", "GET hearsay/maps/carts/keys?key=k", "GET hearsay/maps/carts/keys?watch", "GET hearsay/maps/carts/backup"}},
	{"map write carts", "", []string{
		"PUT hearsay/maps/carts/keys/k", "DELETE hearsay/maps/carts/keys/k", "PUT hearsay/maps/carts/keys", "DELETE hearsay/maps/carts/keys", "PUT hearsay/maps/carts/restore",
		"POST hearsay/maps/carts/keys/k?add=1",
	}},
	{"event write deploy", "", []string{"PUT event/fire/deploy", "PUT hearsay/messages/deploy"}},
	{"event read deploy", "deploy", []string{"GET event/list", "GET hearsay/events?recent&kind=message"}},
	{"query write load", "", []string{`POST hearsay/query {"topic": "load", "timeout_seconds": 0.01}`}},
	{"query read load", `"load"`, []string{"GET hearsay/questions"}},
	{"query_prefix write ", "", []string{"PUT hearsay/answers/none"}},
	{"query write site", "", []string{`POST query {"Name": "site", "Service": {"Service": "web"}}`}},
	{"query write kept, query write renamed", "", []string{`PUT query/{query} {"Name": "renamed"}`}},
	{"query read kept", "kept", []string{"GET query"}},
	{"query read kept", "", []string{"GET query/kept/explain", "GET query/{query}"}},
	{"query write kept", "", []string{"DELETE query/{query}"}},
	{"agent read self", "", []string{
		"GET /metrics", "GET agent/self", "GET agent/metrics", "GET agent/monitor", "GET hearsay/self", "GET hearsay/stats", "GET hearsay/lag", "GET hearsay/live",
	}},
	{"agent read self", "", []string{"GET hearsay/problems"}},
	{"agent_prefix read ", "", []string{"GET hearsay/problems?all"}},
	{"agent write self", "", []string{
		"PUT agent/join/127.0.0.1:99999", "PUT agent/leave", "PUT agent/reload", "POST hearsay/join {}", "POST hearsay/leave {}", "POST hearsay/report {}", "POST hearsay/profile/none",
	}},
	{"agent read self", "", []string{"GET hearsay/log"}},
	{"agent_prefix write ", "", []string{"POST hearsay/doctor {}"}},
	{"operator read", "", []string{"GET agent/host", "GET /debug/pprof/", "HEAD /debug/pprof/symbol", "GET /debug/pprof/profile?seconds=1", "GET /debug/pprof/trace?seconds=0.001"}},
	{"operator write", "", []string{"PUT agent/force-leave/none", "GET hearsay/retire", "POST hearsay/retire {}", "POST hearsay/bootstrap {}", "POST hearsay/demo/"}},
	{"acl write", "", []string{"POST hearsay/maps/carts/remove {}"}},
	{"keyring read", "", []string{"GET operator/keyring", "GET hearsay/keys", "GET hearsay/keys/status"}},
	{"keyring write", "", []string{
		"POST operator/keyring", "PUT operator/keyring", "DELETE operator/keyring",
		"POST hearsay/keys/install {}", "POST hearsay/keys/use {}", "POST hearsay/keys/remove {}", "POST hearsay/keys/readmit {}",
		"POST hearsay/keys/expel {}", "POST hearsay/keys/pardon {}",
	}},
	{"acl read", "", []string{"GET acl/policies", "GET acl/policy/x", "GET acl/policy/name/x", "GET acl/roles", "GET acl/role/x", "GET acl/role/name/x", "GET acl/tokens", "GET acl/token/x", "GET hearsay/acl/status"}},
	{"acl write", "", []string{"PUT acl/policy {}", "PUT acl/policy/x {}", "DELETE acl/policy/x", "PUT acl/role {}", "PUT acl/role/x {}", "DELETE acl/role/x", "PUT hearsay/acl/secrets []", "PUT acl/token {}", "PUT acl/token/x {}", "PUT acl/token/x/clone", "DELETE acl/token/x"}},
}

// ruleOf returns the rule that gives a right, and the strongest one that just does not.
func ruleOf(right string) (gives, withholds string) {
	words := strings.SplitN(right, " ", 3)
	lower := map[string]string{"read": "deny", "write": "read"}[words[1]]
	if len(words) == 2 {
		return fmt.Sprintf("%s = %q\n", words[0], words[1]), fmt.Sprintf("%s = %q\n", words[0], lower)
	}
	rule := func(word, name, level string) string {
		return fmt.Sprintf("%s %q { policy = %q }\n", word, name, level)
	}
	if word, isPrefix := strings.CutSuffix(words[0], "_prefix"); isPrefix { // one name below it is enough
		return rule(words[0], words[2], words[1]), rule(word, words[2]+"x", lower)
	}
	return rule(words[0], words[2], words[1]), rule(words[0], words[2], lower)
}

// allBut returns rules that allow everything except what one rule withholds.
func allBut(withholds string) string {
	for _, word := range strings.Fields("key service node agent event query map") {
		withholds += word + `_prefix "" { policy = "write" }` + "\n"
	}
	for _, word := range strings.Fields("acl operator keyring") {
		if !strings.HasPrefix(withholds, word) {
			withholds += word + ` = "write"` + "\n"
		}
	}
	return withholds
}

// peek makes a request. It reads a stream until it has shown something, or what the agent holds.
func (a *ruled) peek(secret, method, path, body, shown string) (status int, text string) {
	resp := a.open(secret, method, path, body)
	defer resp.Body.Close()
	isStream := resp.Header.Get("Content-Type") == "text/event-stream" || strings.HasSuffix(path, "monitor")
	if isStream && resp.StatusCode == http.StatusOK && shown == "" {
		return resp.StatusCode, ""
	}
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		line := lines.Text()
		text += line + "\n"
		if isStream && slices.ContainsFunc([]string{shown, "event: current", `"kind":"service"`, `"topic":"last"`}, func(end string) bool { return strings.Contains(line, end) }) {
			break
		}
	}
	return resp.StatusCode, text
}

// Each endpoint is requested with no token, an unknown one, one that has all rights but one, and one
// that has only those that it needs.
func TestEachEndpointAsksForItsPermission(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) {
		c.Pprof, c.Demo, c.Node = true, http.NotFoundHandler(), talkative{c.Node}
		c.MapStatus = mapOfSelf{}
	})
	a.must("PUT", "/v1/kv/color", "red")
	a.must("PUT", "/v1/agent/service/register", `{"Name": "web", "ID": "web-1", "Check": {"TTL": "1h", "Status": "passing"}}`)
	a.must("PUT", "/v1/event/fire/deploy", "")
	a.must("PUT", "/v1/event/fire/last", "")
	tear(t, a, "torn")
	query, err := a.server.cfg.Queries.Put(t.Context(), api.StoredQuery{Name: "kept", Service: api.ServiceQuery{Service: "web"}}, func(string) error { return nil })
	check(t, err)
	// Requests without a token see only what marks the end of a stream.
	a.store.SetDefault(a.holderOf(`event "last" { policy = "read" } query "last" { policy = "read" }`).secret)
	walked := make(map[string]bool)
	for _, d := range demands {
		enough, lacking := "", []string{""}
		if strings.Contains(d.rights, " ") {
			for right := range strings.SplitSeq(d.rights, ", ") {
				gives, withholds := ruleOf(right)
				enough, lacking = enough+gives, append(lacking, a.holderOf(allBut(withholds)).secret)
			}
		}
		entitled := a.holderOf(enough).secret
		for _, request := range d.requests {
			method, rest, _ := strings.Cut(request, " ")
			path, body, _ := strings.Cut(strings.NewReplacer("{id}", a.node.Self().ID.String(), "{query}", query).Replace(rest), " ")
			if !strings.HasPrefix(path, "/") {
				path = consulPath + path
			}
			walked[a.patternOf(method, path)] = true
			denied := func(secret, why string) bool {
				status, text := a.peek(secret, method, path, body, d.shown)
				return status == http.StatusForbidden && (strings.Contains(text, why) || method == "HEAD")
			}
			if got := denied(someSecret, "ACL not found"); got != (d.rights != "") {
				t.Errorf("%s with an unknown token: refused is %t", request, got)
			}
			for i, secret := range lacking {
				if d.shown != "" {
					if status, text := a.peek(secret, method, path, body, d.shown); status != 200 && status != 404 || status == 200 && strings.Contains(text, d.shown) {
						t.Errorf("%s without right %d: %d %s", request, i, status, text)
					}
				} else if got := denied(secret, " lack"); got != strings.Contains(d.rights, " ") {
					t.Errorf("%s without right %d: refused is %t", request, i, got)
				}
			}
			if status, text := a.peek(entitled, method, path, body, d.shown); status == 403 && (strings.Contains(text, " lack") || method == "HEAD") || !strings.Contains(text, d.shown) {
				t.Errorf("%s with %s: %d %s", request, d.rights, status, text)
			}
		}
	}
	s := a.server
	for _, e := range slices.Concat(s.consulEndpoints(), s.endpoints(), s.otherEndpoints(), s.kv) {
		if e.needs.check == nil || !walked[strings.TrimSpace(e.method+" "+e.path)] {
			t.Errorf("%s %s names no permission, or has no request in demands", e.method, e.path)
		}
	}
}

func TestEachEndpointFindsTheTokenInTheSameOrder(t *testing.T) {
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	weak := a.holderOf("").secret
	for _, e := range allEndpoints(a.server) {
		if e.needs.about == anyone.about {
			continue
		}
		// The token that counts is unknown, and those after it are known.
		for _, sent := range [][3]string{{someSecret, weak, weak}, {"", someSecret, weak}, {"", "", someSecret}} {
			r := httptest.NewRequestWithContext(t.Context(), e.method, "http://localhost"+e.path+"?token="+sent[0], http.NoBody)
			r.Header.Set(api.TokenHeader, sent[1])
			r.Header.Set("Authorization", "Bearer "+sent[2])
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // ends a stream that was wrongly opened
			w := httptest.NewRecorder()
			a.server.ServeHTTP(w, r.WithContext(ctx))
			if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "ACL not found") {
				t.Errorf("%s %s with %q: %d %s", e.method, e.path, sent, w.Code, w.Body)
			}
		}
	}
}

// patternOf returns the method and the path of the endpoint that serves a request.
func (a *ruled) patternOf(method, target string) string {
	r, err := http.NewRequestWithContext(a.t.Context(), strings.Replace(method, "HEAD", "GET", 1), target, http.NoBody)
	check(a.t, err)
	if strings.HasPrefix(r.URL.Path, "/v1/kv/") {
		return method + " /v1/kv/{key}"
	}
	if e, _, _ := a.server.table.find(method, r.URL.Path); e != nil {
		return e.method + " " + e.path
	}
	_, pattern := a.server.mux.Handler(r)
	return strings.Replace(pattern, "...}", "}", 1)
}

// talkative is a node that is always asked two questions.
type talkative struct{ Node }

func (talkative) Questions(context.Context, ...string) iter.Seq[hearsay.Question] {
	return slices.Values([]hearsay.Question{{Topic: "load", AskerID: id(1), Epoch: 1, Seq: 1, Deadline: time.Now().Add(time.Hour)}, {Topic: "last"}})
}

// tear gives a register two values: another node writes it before it joins, and then leaves.
func tear(t *testing.T, a *ruled, key string) {
	t.Helper()
	other, _, _ := agentOf(t, "other")
	for i, n := range []*hearsay.Node{a.node, other} {
		_, err := n.Facts("").Register(key).Put(t.Context(), fmt.Sprint(i))
		check(t, err)
	}
	_, err := other.Join(t.Context(), a.node.Self().Addr.String())
	check(t, err)
	facts := a.node.Facts("")
	for now := facts.Snapshot(); len(facts.Conflicts()) == 0; {
		now, _ = facts.Next(t.Context(), now)
	}
	_, err = other.Leave(t.Context())
	check(t, err)
}

// A path that is served without the tables of endpoints would escape their permissions.
func TestAllRequestsPassTheTablesOfEndpoints(t *testing.T) {
	files, err := filepath.Glob("*.go")
	check(t, err)
	var source string
	for _, name := range files {
		if !strings.HasSuffix(name, "_test.go") {
			text, err := os.ReadFile(name)
			check(t, err)
			source += string(text)
		}
	}
	if handles, serves := strings.Count(source, "mux.Handle(")+strings.Count(source, "mux.HandleFunc("), strings.Count(source, " e.serve"); handles != 1 || serves != 1 {
		t.Errorf("%d places register paths and %d call endpoints, want one each: use Server.handle", handles, serves)
	}
}
