package httpapi

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// indexedReads returns requests for all endpoints that take an index, with the parameters that select
// from their answers. Events are left out: their index is a hash, as in Consul.
func indexedReads(t *testing.T, nodeID string) (paths []string) {
	s, _ := start(t, newFake(), func(*Config) {})
	for _, e := range s.consulEndpoints() {
		if e.method != http.MethodGet || !strings.Contains(e.params, "index") || strings.Contains(e.path, "/event/") || strings.Contains(e.path, "/acl/") {
			continue
		}
		queries := []string{""}
		for name, query := range map[string]string{"node-meta": "node-meta=rack:1", "dc": "dc=dc1", "tag": "tag=1", "passing": "passing"} {
			if strings.Contains(e.params, name) {
				queries = append(queries, "?"+query)
			}
		}
		for _, query := range queries {
			for _, values := range [][3]string{{"web", "a", "any"}, {"db", "nas", "critical"}, {"web", strings.ToUpper(nodeID), "passing"}} {
				paths = append(paths, strings.NewReplacer("{name}", values[0], "{node}", values[1], "{state}", values[2]).Replace(e.path)+query)
			}
		}
	}
	return append(paths,
		"/v1/catalog/services?filter=ServicePort==1", "/v1/catalog/services?filter=NodeMeta.rack==1", "/v1/query/web/execute?near=nobody",
		"/v1/kv/k/0", "/v1/kv/k/?recurse", "/v1/kv/?keys&separator=/",
	)
}

// If the body of an answer changes, its index grows; otherwise a blocking query would sleep on.
func TestAnIndexGrowsWheneverItsAnswerChanges(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const nodeID = "40e4a748-2192-161a-0510-9bf59fe950b5"
	_, addr := withCatalog(t, "a")
	random := rand.New(rand.NewPCG(26, 7))
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	n := func() string { return pick("0", "1") }
	status := func() string { return pick("passing", "warning", "critical") }
	service := func(nameField string) string {
		return fmt.Sprintf(`"ID":"s%s","%s":"%s","Port":%s,"Tags":["%s"],"Meta":{"m":"%s"}`, n(), nameField, pick("web", "web", "db"), n(), n(), n())
	}
	changes := []func() (method, path, body string){
		func() (_, _, _ string) {
			return "PUT", "agent/service/register", fmt.Sprintf(`{%s,"Check":{"TTL":"1h","Notes":"%s"}}`, service("Name"), n())
		},
		func() (_, _, _ string) {
			return "PUT", "agent/service/register?replace-existing-checks", "{" + service("Name") + "}"
		},
		func() (_, _, _ string) { return "PUT", "agent/service/deregister/s" + n(), "" },
		func() (_, _, _ string) {
			return "PUT", "agent/check/register", `{"Name":"disk","TTL":"1h","Notes":"` + n() + `"}`
		},
		func() (_, _, _ string) { return "PUT", "agent/check/deregister/disk", "" },
		func() (_, _, _ string) {
			return "PUT", "agent/check/" + pick("pass/", "pass/", "warn/", "fail/") + pick("disk", "service:s0", "service:s1") + "?note=" + n(), ""
		},
		func() (_, _, _ string) {
			return "PUT", "agent/" + pick("maintenance", "service/maintenance/s0") + "?enable=" + pick("true", "false", "false"), ""
		},
		func() (_, _, _ string) {
			return "PUT", "catalog/register", fmt.Sprintf(
				`{"Node":"nas","ID":"%s","Address":"10.0.0.%s","NodeMeta":{"rack":"%s"},"Service":{%s},"Check":{"CheckID":"c%s","Status":"%s","Output":"%s"}}`,
				pick("", nodeID), n(), n(), service("Service"), n(), status(), n())
		},
		func() (_, _, _ string) {
			return "PUT", "catalog/deregister", `{"Node":"nas"` + pick("", `,"ServiceID":"s0"`, `,"CheckID":"c0"`) + "}"
		},
		func() (_, _, _ string) { return "PUT", "hearsay/meta/rack", `{"value":"` + n() + `"}` },
		func() (_, _, _ string) { return pick("PUT", "DELETE"), "kv/k/" + n(), n() },
	}
	type answer struct {
		index uint64
		text  string
	}
	last, changed := make(map[string]answer), make(map[string]bool)
	paths := indexedReads(t, nodeID)
	for range 120 {
		method, path, body := changes[random.IntN(len(changes))]()
		if got := consul(t, method, addr, "/v1/"+path, body); got.status != http.StatusOK && got.status != http.StatusNotFound {
			t.Fatalf("%s %s %s: %d %s", method, path, body, got.status, got.text)
		}
		read := make(map[string]bool)
		for _, p := range paths {
			if read[p] {
				continue
			}
			got := consul(t, "GET", addr, p, "")
			index, err := strconv.ParseUint(got.header.Get("X-Consul-Index"), 10, 64)
			if read[p] = true; err != nil && got.status == http.StatusNotFound {
				continue
			}
			was, asked := last[p]
			last[p] = answer{index, got.text}
			differs := asked && got.text != was.text
			if changed[p] = changed[p] || differs; err != nil || index < was.index || differs && index == was.index {
				t.Fatalf("after %s %s %s, %s has index %d and\n%sbefore it had %d and\n%s", method, path, body, p, index, got.text, was.index, was.text)
			}
		}
	}
	for _, p := range []string{"/v1/health/state/any?node-meta=rack:1", "/v1/catalog/services?node-meta=rack:1", "/v1/catalog/node/" + strings.ToUpper(nodeID)} {
		if !changed[p] {
			t.Errorf("%s never changed", p)
		}
	}
}

func TestTheListsOfServicesAndChecksWakeForEachInstance(t *testing.T) {
	_, addr := withCatalog(t, "a")
	last := make(map[string]string)
	for _, fields := range []string{`"Port":1`, `"Port":2`, `"ID":"second"`} {
		consul(t, "PUT", addr, "/v1/agent/service/register", `{"Name":"web","Check":{"TTL":"1h"},`+fields+"}")
		for _, path := range []string{"/v1/catalog/services", "/v1/health/state/any"} {
			index := consul(t, "GET", addr, path, "").header.Get("X-Consul-Index")
			if index == last[path] {
				t.Errorf("the index of %s stays %s after %s", path, index, fields)
			}
			last[path] = index
		}
	}
}
