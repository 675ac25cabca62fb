package httpapi

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// setAged is the age of an agent, as a test sets it.
type setAged struct{ atomic.Int64 }

func (a *setAged) set(age time.Duration) { a.Store(int64(age)) }

func (a *setAged) freshness() (f hearsay.Freshness) {
	if f.Age = time.Duration(a.Load()); f.Age > 0 {
		f.Cause, f.MetaAge, f.MetaCause = hearsay.StaleMinority, f.Age, hearsay.StaleMinority
	}
	return f
}

// head returns the status and the headers of a request, and its body if it is refused.
func (a *ruled) head(secret, method, path, cacheControl string) answered {
	a.t.Helper()
	ctx, cancel := context.WithCancel(a.t.Context())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+a.addr+path, http.NoBody)
	check(a.t, err)
	r.Header = http.Header{api.TokenHeader: {secret}, "Cache-Control": {cacheControl}}
	resp, err := http.DefaultTransport.RoundTrip(r)
	check(a.t, err)
	defer resp.Body.Close()
	var text []byte
	if resp.StatusCode != http.StatusOK {
		text, _ = io.ReadAll(resp.Body)
	}
	return answered{resp.StatusCode, resp.Header, string(text)}
}

func hasAnyPrefix(path, prefixes string) bool {
	return slices.ContainsFunc(strings.Fields(prefixes), func(p string) bool { return strings.HasPrefix(path, consulPath+p) })
}

// readsReplicated says what the manual does, without the table of endpoints.
func readsReplicated(e *endpoint) bool {
	const paths = "kv/ catalog/service catalog/node health/ query acl/ hearsay/kv hearsay/watch hearsay/conflicts hearsay/services hearsay/http-sd " +
		"hearsay/discovery hearsay/meta-of/ hearsay/checks/"
	return e.method == http.MethodGet && hasAnyPrefix(e.path, paths) && e.path != "/v1/acl/replication"
}

func TestTheCatalogHasAnAgeOfItsOwn(t *testing.T) {
	smallerSide := func() hearsay.Freshness { return hearsay.Freshness{Age: time.Hour, Cause: hearsay.StaleMinority} }
	a := ruledAgent(t, "self", tokens.Log, func(c *Config) { c.Freshness, c.MaxStale = smallerSide, time.Minute })
	for _, e := range allEndpoints(a.server) {
		if !readsReplicated(&e) {
			continue
		}
		got := a.head(master, e.method, strings.Replace(e.path, "state/x", "state/any", 1)+"?consistent", "")
		published := strings.HasSuffix(e.path, "/execute") ||
			hasAnyPrefix(e.path, "catalog/ health/ hearsay/services hearsay/http-sd hearsay/discovery hearsay/meta-of/ hearsay/checks/")
		if refused := got.status == http.StatusInternalServerError; refused == published {
			t.Errorf("%s: %d %v %s", e.path, got.status, got.header, got.text)
		}
	}
}

func TestAnswersThatRelyOnAStaleStoreAreMarkedOrFail(t *testing.T) {
	smallerSide := func() hearsay.Freshness { return hearsay.Freshness{Age: time.Hour, Cause: hearsay.StaleMinority} }
	a := ruledAgent(t, "self", tokens.Off, func(c *Config) { c.Freshness = smallerSide })
	for _, name := range []string{"web", "db"} {
		check(t, a.catalog.Register(catalog.Registration{Service: catalog.Service{Name: name}}, false))
	}
	const current, marked, refused = "current", "marked", "refused"
	want := func(want string, paths ...string) {
		t.Helper()
		for _, path := range strings.Fields(strings.Join(paths, " ")) {
			plain := a.head("", http.MethodGet, consulPath+path, "")
			strict := a.head("", http.MethodGet, consulPath+path, "max-age=0")
			got := current
			switch isMarked := plain.header.Get(api.StaleHeader) == "minority"; {
			case plain.status != http.StatusOK && plain.status != http.StatusNotFound:
				got = plain.text
			case isMarked && strict.status == http.StatusInternalServerError:
				got = refused
			case strict.status != plain.status:
				got = strict.text
			case isMarked:
				got = marked
			}
			if got != want {
				t.Errorf("%s is %s, want %s", path, got, want)
			}
		}
	}
	service := func(name string) string {
		return strings.ReplaceAll("hearsay/services/%/watch catalog/service/% health/service/% health/checks/% query/%/execute hearsay/services/%/instances", "%", name)
	}
	node := func(name string) string {
		return strings.ReplaceAll("catalog/node/% catalog/node-services/% health/node/%", "%", name)
	}
	const lists = "catalog/services health/state/any hearsay/services hearsay/services/watch hearsay/http-sd"
	const filtered = "health/service/web?tag=primary catalog/nodes?node-meta=a:b catalog/services?node-meta=a:b health/state/critical hearsay/http-sd?service=new"
	want(current, service("web"), node("self"), lists, "catalog/nodes")
	want(marked, service("new"), node("new"), filtered)

	for _, name := range []string{"ipp", "db"} {
		check(t, a.catalog.RegisterNode(t.Context(), catalog.External{
			Node: catalog.Node{Name: "printer", Address: "192.0.2.1"}, Service: &catalog.Service{Name: name},
		}))
	}
	want(current, service("web"), node("self"), "health/service/consul")
	want(marked, service("db"), lists)
	want(refused, service("new"), node("new"), filtered, service("IPP"), node("printer"), "catalog/nodes")
}

func TestEachReadOfReplicatedDataHasAnAgeAndObeysItsLimit(t *testing.T) {
	var age setAged
	a := ruledAgent(t, "self", tokens.Log, func(c *Config) { c.Freshness = age.freshness })
	for _, e := range allEndpoints(a.server) {
		if e.method != http.MethodGet {
			continue
		}
		path := strings.Replace(e.path, "state/x", "state/any", 1)
		for _, c := range []struct {
			age                 time.Duration
			query, cacheControl string
			refusedBy           string
		}{
			{0, "consistent", "max-age=0", ""},
			{7 * time.Second, "", "", ""},
			{7 * time.Second, "max_stale=7s", "max-age=7", ""},
			{7 * time.Second, "", "max-age=1, stale-if-error=60", ""},
			{7 * time.Second, "consistent", "", "consistent allows only current data"},
			{7 * time.Second, "max_stale=6s", "max-age=60", "max_stale allows 6s"},
			{7 * time.Second, "max_stale=1m", "public, Max-Age=6", "Cache-Control allows 6s"},
		} {
			age.set(c.age)
			if strings.Contains(e.params, "partial") { // a stale agent refuses a backup without it
				c.query += "&partial"
			}
			got := a.head(master, e.method, path+"?"+c.query, c.cacheControl)
			refused := got.status == http.StatusInternalServerError
			if want := readsReplicated(&e) && c.refusedBy != ""; refused != want {
				t.Errorf("%s, %+v: %d %s", path, c, got.status, got.text)
			} else if refused && (!strings.Contains(got.text, "7s old (minority") || !strings.Contains(got.text, c.refusedBy)) {
				t.Errorf("%s, %+v: the message is %s", path, c, got.text)
			}
			labels := got.header.Get(api.AgeHeader) + " " + got.header.Get(api.StaleHeader)
			mustHaveAge := readsReplicated(&e) && got.status == http.StatusOK || got.header.Get("X-Consul-Index") != ""
			if want := map[bool]string{true: "0 ", false: "7000 minority"}[c.age == 0]; mustHaveAge && labels != want {
				t.Errorf("%s, %+v: the age is %q", path, c, labels)
			}
		}
	}
	a.check([]step{
		{master, "GET", "/v1/kv/k?max_stale=soon", "", 400, "invalid max_stale"},
		{master, "PUT", "/v1/kv/k?consistent", "v", 200, "true"},
	})
	a.check([]step{
		{master, "GET", "/v1/hearsay/kv/backup", "", 500, `"stale"`},
		{master, "GET", "/v1/hearsay/kv", "", 500, `"stale"`},
		{master, "GET", "/v1/hearsay/kv?partial", "", 200, `"k"`},
	})
	if got := a.do(master, "GET", "/v1/hearsay/kv/backup?partial", ""); !strings.Contains(got.header.Get(api.ProblemHeader), "7s old") {
		t.Errorf("an old backup has no warning: %+v", got)
	}
}

func TestAnAgentBeyondMaxStaleServesOnlyDiagnosisAndItsManager(t *testing.T) {
	var age setAged
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) { c.Freshness, c.MaxStale = age.freshness, time.Minute })
	operator := a.holderOf(allBut("")).secret
	age.set(time.Minute)
	a.check([]step{{operator, "PUT", "/v1/kv/k", "v", 200, ""}, {operator, "GET", "/v1/kv/k?raw", "", 200, "=v"}})
	age.set(time.Minute + 1)
	for _, e := range allEndpoints(a.server) {
		isRefused := func(secret string) bool {
			return strings.Contains(a.head(secret, e.method, e.path+"?max_stale=1h", "").text, "the agent's max-stale allows 1m0s")
		}
		if e.method == http.MethodGet && isRefused(master) != readsReplicated(&e) {
			t.Errorf("GET %s with the management token: refused is %t", e.path, !readsReplicated(&e))
		}
		if !e.from.diagnostic && e.needs.about != anyone.about && !isRefused(operator) {
			t.Errorf("%s %s accepts a token that may have been revoked", e.method, e.path)
		}
	}
	for _, path := range strings.Fields("/healthz /metrics /v1/hearsay/self /v1/hearsay/problems /v1/hearsay/members /v1/agent/self /v1/agent/members") {
		if got := a.head(operator, "GET", path, ""); got.status != http.StatusOK {
			t.Errorf("%s: %+v", path, got)
		}
	}
	a.check([]step{
		{someSecret, "GET", "/metrics", "", 403, ""},
		{operator, "PUT", "/v1/agent/force-leave/self", "", 500, "only the management token"},
		{master, "PUT", "/v1/agent/force-leave/self", "", 200, ""},
		{master, "PUT", "/v1/kv/k", "w", 200, ""},
	})
}

func TestMaxStaleRefusesNoWriteThatNeedsNoRule(t *testing.T) {
	for _, mode := range []string{tokens.Off, tokens.Log} {
		var age setAged
		age.set(time.Hour)
		a := ruledAgent(t, "self", mode, func(c *Config) { c.Freshness, c.MaxStale = age.freshness, time.Minute })
		a.server.SetToken("")
		a.check([]step{
			{"", "PUT", "/v1/agent/service/register", `{"Name": "web"}`, 200, ""},
			{"", "GET", "/v1/agent/services", "", 200, "web"},
			{"", "GET", "/v1/health/service/web", "", 500, "1h0m0s old"},
		})
	}
}

func TestAStaleAgentRefusesARestore(t *testing.T) {
	var age setAged
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) { c.Freshness = age.freshness })
	backup := a.must("GET", "/v1/hearsay/kv/backup", "")
	a.must("PUT", "/v1/kv/k", "v")
	age.set(time.Second)
	a.check([]step{{master, "POST", "/v1/hearsay/kv/restore", backup, 500, "nothing was changed"}, {master, "GET", "/v1/kv/k?raw", "", 200, "=v"}})
	age.set(0)
	a.check([]step{{master, "POST", "/v1/hearsay/kv/restore", backup, 200, ""}})
}

func TestOnlyAnAgentThatHasMetNobodyAdvisesABootstrap(t *testing.T) {
	for cause, want := range map[hearsay.StaleCause]string{hearsay.StaleNeverSynced: "hearsay bootstrap", hearsay.StaleMinority: "!bootstrap"} {
		a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) {
			c.Freshness = func() hearsay.Freshness { return hearsay.Freshness{Age: time.Second, Cause: cause} }
		})
		a.check([]step{
			{master, "GET", "/v1/hearsay/kv/backup", "", 500, want},
			{master, "GET", "/v1/hearsay/kv", "", 500, want},
			{master, "POST", "/v1/hearsay/kv/restore", a.must("GET", "/v1/hearsay/kv/backup?partial", ""), 500, want},
		})
	}
}
