package httpapi

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

const readAll = `key_prefix "" { policy = "read" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }
	agent_prefix "" { policy = "read" } event_prefix "" { policy = "read" } query_prefix "" { policy = "write" } acl = "read"`

// awaitOpen waits until an agent serves a number of requests.
func (a *ruled) awaitOpen(want int) {
	for cs := &a.server.callers; ; runtime.Gosched() {
		cs.mu.Lock()
		open := len(cs.open)
		cs.mu.Unlock()
		if open == want {
			return
		}
	}
}

// until waits until the records of an agent meet a condition.
func (a *ruled) until(done func() bool) {
	for _, next := a.store.Changed(); !done(); _, next = a.store.Changed() {
		<-next
	}
}

// block begins a blocking query that nothing ends for minutes, and returns its answer later.
func (a *ruled) block(secret, path string) <-chan answered {
	w := httptest.NewRecorder() // unlike a request over the network, this one has left when it returns
	a.server.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path+"&token="+secret, http.NoBody))
	h := w.Header()
	out := make(chan answered, 1)
	go func() {
		out <- a.do(secret, "GET", path+"&index="+h.Get("X-Consul-Index")+"&hash="+h.Get(contentHashHeader), "")
	}()
	return out
}

func ruledPair(t *testing.T) (a, b *ruled) {
	t.Helper()
	a = ruledAgent(t, "a", tokens.Enforce, nil)
	b = ruledAgent(t, "b", tokens.Enforce, nil, a.node.Self().Addr.String())
	b.catalog.WaitSynced(t.Context())
	return a, b
}

func TestARevocationEndsOpenRequestsAtOtherAgents(t *testing.T) {
	a, b := ruledPair(t)
	b.must("PUT", "/v1/agent/service/register", `{"Name": "web"}`)
	h := a.holderOf(readAll)
	b.until(func() bool { grant, _ := b.store.Resolve(h.secret); return grant.ID() != "" })
	b.awaitOpen(0)
	var streams []io.ReadCloser
	for _, request := range []string{
		"GET hearsay/watch", "GET hearsay/events", "GET hearsay/live", "GET hearsay/questions", "GET hearsay/services/watch", "GET hearsay/services/web/watch",
		"GET agent/monitor", "POST hearsay/query",
	} {
		method, path, _ := strings.Cut(request, " ")
		resp := b.open(h.secret, method, "/v1/"+path, map[string]string{"POST": `{"topic": "t", "timeout_seconds": 600}`}[method]) //nolint:bodyclose // below
		if streams = append(streams, resp.Body); resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %d", request, resp.StatusCode)
		}
	}
	paths := []string{"health/service/web?", "agent/service/web?", "event/list?", "kv/hearsay?"}
	var blocked []<-chan answered
	for _, path := range paths {
		blocked = append(blocked, b.block(h.secret, "/v1/"+path))
	}
	b.awaitOpen(len(streams) + len(paths))
	begun := time.Now()
	a.must("DELETE", "/v1/acl/token/"+h.accessor, "")
	for i, answer := range blocked {
		if got := <-answer; got.status != http.StatusForbidden || got.text != "ACL not found" {
			t.Errorf("%s: %d %s", paths[i], got.status, got.text)
		}
	}
	for _, stream := range streams {
		_, err := io.Copy(io.Discard, stream)
		check(t, errors.Join(err, stream.Close()))
	}
	t.Logf("all had ended after %v", time.Since(begun))
	b.check([]step{{master, "GET", "/v1/hearsay/acl/status?revoked=" + h.accessor, "", 200, `"mode":"enforce","rules":"same","revoked":true}]`}})
}

func TestABlockingQueryGetsWhatItsNewRightsShow(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/app/a", "1")
	a.must("PUT", "/v1/kv/app/b", "1")
	h := a.holderOf(readAll)
	a.awaitOpen(0)
	answer := a.block(h.secret, "/v1/kv/app/?keys")
	a.awaitOpen(1)
	a.setRules(h, `key "app/b" { policy = "read" }`)
	if got := <-answer; got.status != http.StatusOK || got.text != `["app/b"]`+"\n" || got.header.Get(filteredHeader) != "true" {
		t.Errorf("%+v", got)
	}
}

func TestExpiryAndANewManagementTokenEndStreams(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	managed := a.open(master, "GET", "/v1/hearsay/watch", "")
	defer managed.Body.Close()
	a.must("PUT", "/v1/acl/token", `{"SecretID": "`+someSecret+`", "ExpirationTTL": "200ms"}`)
	a.do(someSecret, "GET", "/v1/hearsay/watch", "") // returns when it ends
	a.check([]step{{someSecret, "GET", "/v1/hearsay/watch", "", 403, "ACL not found"}})
	a.server.SetToken("another-management-token")
	_, err := io.Copy(io.Discard, managed.Body)
	check(t, err)
}

func TestASlowBodyDoesNotOutlastItsToken(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	h := a.holderOf(`key_prefix "" { policy = "write" }`)
	from, to := io.Pipe()
	w, done := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(done)
		a.server.ServeHTTP(w, httptest.NewRequest(http.MethodPut, "http://localhost/v1/kv/k?token="+h.secret, from))
	}()
	_, _ = io.WriteString(to, "begin")
	a.must("DELETE", "/v1/acl/token/"+h.accessor, "")
	go func() {
		for err := error(nil); err == nil; {
			_, err = io.WriteString(to, "")
		}
	}()
	<-done
	check(t, from.Close())
	if _, found := a.node.Facts("").Get("k"); found || w.Code != http.StatusForbidden {
		t.Errorf("%d %s; written: %t", w.Code, w.Body, found)
	}
}

func TestCachedAnswersAreNotSharedBetweenRights(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/agent/service/register", `{"Name": "web"}`)
	a.must("PUT", "/v1/agent/service/register", `{"Name": "db"}`)
	h := a.holderOf(`service "web" { policy = "read" }`)
	for range 2 {
		a.check([]step{
			{master, "GET", "/v1/catalog/services", "", 200, `={"consul":[],"db":[],"web":[]}`},
			{h.secret, "GET", "/v1/catalog/services", "", 200, `={"web":[]}`},
			{"", "GET", "/v1/catalog/services", "", 200, `={}`},
		})
		if a.do(h.secret, "GET", "/v1/catalog/services", "").header.Get(filteredHeader) != "true" {
			t.Error("the answer does not say that it is filtered")
		}
	}
	a.setRules(h, `service "db" { policy = "read" }`)
	a.check([]step{{h.secret, "GET", "/v1/catalog/services", "", 200, `={"db":[]}`}})
}

// The catalogue travels as metadata, so events about metadata could show hidden services.
func TestPeersAndEventsDoNotShowWhatIsHidden(t *testing.T) {
	a, b := ruledPair(t)
	a.check([]step{{"", "GET", "/v1/status/peers", "", 200, `=["` + a.node.Self().Addr.String() + `"]`}})
	stream := a.open(a.holderOf(`node_prefix "" { policy = "read" }`).secret, "GET", "/v1/hearsay/events", "")
	defer stream.Body.Close()
	lines := bufio.NewScanner(stream.Body)
	lines.Scan() // resync: the stream follows the node
	b.must("PUT", "/v1/agent/service/register", `{"Name": "hidden"}`)
	for now := a.catalog.Service("hidden"); len(now.Instances) == 0; now = a.catalog.Service("hidden") {
		a.catalog.Wait(t.Context(), catalog.TopicService("hidden"), now.Index)
	}
	check(t, b.node.Meta().Set(t.Context(), "last", nil))
	for lines.Scan() && !strings.Contains(lines.Text(), `"key":"last"`) {
		if strings.Contains(lines.Text(), `"key":"hearsay/services/`) {
			t.Fatal(lines.Text())
		}
	}
}

func TestAnAnswerNeedsTheRightForTheTopicOfItsQuestion(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, func(c *Config) {
		c.Node = talkative{c.Node}
	})
	reader, writer := a.holderOf(`query "load" { policy = "read" }`), a.holderOf(`query "load" { policy = "write" }`)
	path := "/v1/hearsay/answers/" + id(1).String() + ".1.1"
	a.check([]step{
		{writer.secret, "PUT", path, "", 403, "query_prefix"},
		{reader.secret, "GET", "/v1/hearsay/questions", "", 200, "load"},
		{reader.secret, "PUT", path, "", 403, `lacks write on query \"load\"`},
		{writer.secret, "PUT", path, "", 404, "unknown_query"},
	})
}

func TestAnAgentThatIsLoadingAcceptsOnlyItsManagementToken(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	h := a.holderOf(readAll)
	a.loading.Store(new(errors.New("no seed answers")))
	a.check([]step{
		{h.secret, "GET", "/v1/agent/self", "", 500, "not loaded yet: no seed answers"},
		{"", "GET", "/v1/catalog/services", "", 500, "not loaded yet"},
		{master, "GET", "/v1/agent/self", "", 200, ""},
		{master, "PUT", "/v1/acl/policy", `{"Name": "p"}`, 500, "not loaded yet"},
		{"", "GET", "/healthz", "", 200, ""},
	})
}

// audited returns the new lines of the audit log in short.
func (a *ruled) audited(h holder) (out string) {
	a.t.Helper()
	text := a.audit.take()
	for _, secret := range []string{master, h.secret, someSecret, "the-value"} {
		if strings.Contains(text, secret) {
			a.t.Errorf("the audit log has %s: %s", secret, text)
		}
	}
	for line := range strings.Lines(strings.ReplaceAll(text, h.accessor, "H")) {
		var e struct {
			Accessor, Client, Method, Path, Object, Outcome string
			Status                                          int
		}
		check(a.t, json.Unmarshal([]byte(line), &e))
		if !strings.HasPrefix(e.Client, "127.0.0.1:") {
			a.t.Errorf("no client: %s", line)
		}
		out += fmt.Sprintf("%s %s %s [%s] %s %d\n", e.Accessor, e.Method, e.Path, e.Object, e.Outcome, e.Status)
	}
	return out
}

func TestModesDecideAndRecord(t *testing.T) {
	for mode, want := range map[string]string{
		tokens.Enforce: `H PUT /v1/kv/app/a [key "app/a"] allowed 200
H PUT /v1/kv/app/a [key "app/a"] failed 400
H PUT /v1/kv/other [key "other"] denied 403
H GET /v1/kv/other [key "other"] denied 403
unknown GET /v1/catalog/nodes [] denied 403
anonymous PUT /v1/agent/service/register [service "web"] denied 403
H PUT /v1/acl/token [acl] denied 403
management DELETE /v1/acl/token [token "H"] allowed 200
`,
		tokens.Log: `H PUT /v1/kv/app/a [key "app/a"] allowed 200
H PUT /v1/kv/app/a [key "app/a"] failed 400
H PUT /v1/kv/other [key "other"] would_deny 200
H GET /v1/kv/other [key "other"] would_deny 200
H GET /v1/catalog/nodes [node "a"] would_deny 200
unknown GET /v1/catalog/nodes [node "a"] would_deny 200
anonymous PUT /v1/agent/service/register [service "web"] denied 403
H PUT /v1/acl/token [acl] denied 403
management DELETE /v1/acl/token [token "H"] allowed 200
`,
	} {
		a := ruledAgent(t, "a", mode, nil)
		h := a.holderOf(`key_prefix "app/" { policy = "write" }`)
		for _, s := range []step{
			{secret: "", method: "PUT", path: "kv/app/a?token=" + h.secret},
			{secret: h.secret, method: "PUT", path: "kv/app/a?flags=x"},
			{secret: h.secret, method: "GET", path: "kv/app/a"},
			{secret: h.secret, method: "PUT", path: "kv/other"},
			{secret: h.secret, method: "GET", path: "kv/other"},
			{secret: h.secret, method: "GET", path: "catalog/nodes"},
			{secret: someSecret, method: "GET", path: "catalog/nodes"},
			{secret: "", method: "PUT", path: "agent/service/register"},
			{secret: h.secret, method: "PUT", path: "acl/token"},
			{secret: master, method: "GET", path: "acl/token/" + h.secret},
			{secret: master, method: "DELETE", path: "acl/token/" + h.accessor},
		} {
			a.do(s.secret, s.method, "/v1/"+s.path, `{"Name": "web", "Tags": ["the-value"]}`)
			a.awaitOpen(0)
		}
		if got := a.audited(h); got != want {
			t.Errorf("%s:\n%swant\n%s", mode, got, want)
		}
	}
}

func TestRequireTokenRefusesTheDefaultToken(t *testing.T) {
	for _, mode := range []string{tokens.Log, tokens.Enforce} {
		a := ruledAgent(t, "a", mode, func(c *Config) { c.RequireToken = true })
		h := a.holderOf(readAll)
		a.store.SetDefault(h.secret)
		a.check([]step{
			{"", "GET", "/v1/hearsay/self", "", 401, "a valid token is needed"},
			{acl.AnonymousSecret, "GET", "/v1/status/leader", "", 403, "a valid token is needed"},
			{someSecret, "GET", "/v1/hearsay/self", "", 403, "ACL not found"},
			{h.secret, "GET", "/v1/hearsay/self", "", 200, ""},
			{"", "GET", "/healthz", "", 200, ""},
		})
	}
}

func TestTheAuditLogWorksWithoutRules(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Off, nil)
	for _, secret := range []string{master, someSecret} {
		r := httptest.NewRequest(http.MethodPut, "http://localhost"+api.KVPath+"k?token="+secret, strings.NewReader("the-value"))
		r.RemoteAddr = "127.0.0.1:1"
		a.server.ServeHTTP(httptest.NewRecorder(), r)
	}
	if got := a.audited(holder{"none", "none", ""}); got != "management PUT /v1/kv/k [key \"k\"] allowed 200\nunknown PUT /v1/kv/k [] denied 403\n" {
		t.Error(got)
	}
}

func TestANewRequiredTokenEndsTheRequestsOfTheOldOne(t *testing.T) {
	for _, mode := range []string{tokens.Off, tokens.Log, tokens.Enforce} {
		a := ruledAgent(t, "a", mode, func(c *Config) { c.RequireToken = true })
		stream := a.open(master, "GET", "/v1/hearsay/watch", "")
		if stream.StatusCode != http.StatusOK {
			t.Fatalf("%s: %d", mode, stream.StatusCode)
		}
		a.server.SetToken("another-token-of-some-length")
		_, err := io.Copy(io.Discard, stream.Body)
		check(t, errors.Join(err, stream.Body.Close()))
	}
}

func TestAnAliasNeedsToReadItsTarget(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/catalog/register", `{"Node": "e", "Address": "192.0.2.1", "Service": {"ID": "web", "Service": "db"}}`)
	h := a.holderOf(`service "web" { policy = "write" } node "e" { policy = "read" }`)
	a.until(func() bool { return a.server.cfg.Catalog.NodeNamed("e") != nil })
	a.check([]step{
		{h.secret, "PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"AliasNode": "e"}}`, 200, ""},
		{h.secret, "PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"AliasNode": "e", "AliasService": "web"}}`, 403, "db"},
		{h.secret, "PUT", "/v1/agent/check/register", `{"Name": "k", "ServiceID": "web", "AliasNode": "other"}`, 403, "other"},
		{master, "PUT", "/v1/agent/service/register", `{"ID": "db-1", "Name": "db", "Check": {"TTL": "1h"}}`, 200, ""},
		{master, "PUT", "/v1/agent/check/fail/service:db-1?note=confidential", "", 200, ""},
		{h.secret, "PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"AliasService": "db-1"}}`, 403, `service "db"`},
		{h.secret, "PUT", "/v1/agent/service/register", `{"ID": "proxy", "Name": "web", "Check": {"AliasService": "web"}}`, 200, ""},
		{master, "PUT", "/v1/agent/check/register", `{"Name": "k", "ServiceID": "web", "AliasService": "db-1"}`, 200, ""},
		{h.secret, "GET", "/v1/agent/checks", "", 200, "A check of the target is critical"},
		{h.secret, "GET", "/v1/agent/checks", "", 200, "!confidential"},
	})
}

// withFiles is an agent whose files define a service.
type withFiles struct{ Agent }

func (withFiles) Describe() api.Info {
	return api.Info{FileServices: map[string][]string{"payroll": {}}}
}

func TestTheServicesOfFilesNeedTheRightToReadAll(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, func(c *Config) { c.Agent = withFiles{c.Agent} })
	for rules, want := range map[string]bool{readAll: true, `agent_prefix "" { policy = "read" }`: false} {
		got := a.do(a.holderOf(rules).secret, "GET", "/v1/hearsay/self", "")
		if !strings.Contains(got.text, `"self"`) || strings.Contains(got.text, "payroll") != want {
			t.Errorf("%s: %s", rules, got.text)
		}
	}
}

func TestAReadThatAPolicyWakesIsAnsweredByThatPolicy(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/hidden", "x")
	h := a.holderOf(readAll)
	a.awaitOpen(0)
	answer := a.block(h.secret, "/v1/kv/?recurse")
	a.awaitOpen(1)
	a.server.callers.mu.Lock()
	clear(a.server.callers.open) // as if the review of all callers came late
	a.server.callers.mu.Unlock()
	a.setRules(h, `key "other" { policy = "read" }`)
	if got := <-answer; got.status != http.StatusNotFound {
		t.Errorf("got %d %s", got.status, got.text)
	}
}
