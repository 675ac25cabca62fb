package httpapi

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
)

// offering returns an agent with a catalogue in which its node offers web, twice, and db.
func offering(t *testing.T) (*catalog.Catalog, string) {
	t.Helper()
	c, addr := withCatalog(t, "a")
	for _, body := range []string{
		`{"Name": "web", "ID": "web/1", "Port": 80, "Tags": ["V1", "blue"], "Meta": {"team": "x"}, "Check": {"TTL": "1h", "Status": "passing"}}`,
		`{"name": "web", "id": "web 2", "port": 81, "Address": "10.0.0.2", "tags": ["v2"], "checks": [{"ttl": "1h", "status": "warning"}]}`,
		`{"Name": "db", "Check": {"TTL": 3600000000000, "deregister_critical_service_after": "2h"}, "Future": 1}`,
	} {
		if got := consul(t, "PUT", addr, "/v1/agent/service/register", body); got.status != http.StatusOK || got.text != "" {
			t.Fatalf("%s: %+v", body, got)
		}
	}
	return c, addr
}

func withCatalog(t *testing.T, name string, seeds ...string) (*catalog.Catalog, string) {
	t.Helper()
	var c *catalog.Catalog
	_, _, addr := agentWith(t, name, func(cfg *Config, node *hearsay.Node) {
		c = keepTimeline(t, cfg, node)
		cfg.Catalog, cfg.Keys, cfg.Queries = c, oneKey{}, withFallback(node, c)
	}, seeds...)
	return c, addr
}

// row is a request and the answer that it must get. Its id names a row of [contract], if there is one.
type row struct {
	id, method, path, body string
	status                 int
	want                   string // a part of the body, or all of it if it starts with "="
}

func checkRows(t *testing.T, addr string, rows []row) {
	t.Helper()
	for _, r := range rows {
		got := consul(t, r.method, addr, r.path, r.body)
		all, exact := strings.CutPrefix(r.want, "=")
		if got.status != r.status || !strings.Contains(got.text, all) || exact && strings.TrimSpace(got.text) != all {
			t.Errorf("%s: %s %s %s: %d %s, want %d and %s", r.id, r.method, r.path, r.body, got.status, got.text, r.status, r.want)
		}
		if kind := got.header.Get("Content-Type"); r.status >= 400 && got.text != "" && !strings.HasPrefix(kind, "text/plain") && !strings.HasPrefix(got.text, "{") && !strings.HasPrefix(got.text, "[") {
			t.Errorf("%s: %s %s: the error is %s", r.id, r.method, r.path, kind)
		}
		if r.status >= 400 && strings.Count(strings.TrimSpace(got.text), "\n") > 0 {
			t.Errorf("%s: %s %s: the error has several lines: %s", r.id, r.method, r.path, got.text)
		}
	}
}

func TestRowsOfTheCatalogue(t *testing.T) {
	_, addr := offering(t)
	checkRows(t, addr, []row{
		{"E1", "GET", "/v1/catalog/services", "", 200, `={"consul":[],"db":[],"web":["V1","blue","v2"]}`},
		{"E1", "GET", "/v1/catalog/services?registered", "", 200, `={"db":[],"web":["V1","blue","v2"]}`},
		{"E1", "GET", "/v1/catalog/services?filter=ServiceMeta.team==x", "", 200, `={"web":["V1","blue"]}`},
		{"E1", "GET", "/v1/catalog/services?node-meta=no:1", "", 200, `={}`},
		{"E2", "GET", "/v1/catalog/service/web", "", 200, `"ServiceID":"web 2","ServiceName":"web","ServiceAddress":"10.0.0.2","ServiceTaggedAddresses":{"lan_ipv4":{"Address":"10.0.0.2","Port":81},"wan_ipv4":{"Address":"10.0.0.2","Port":81}},"ServiceTags":["v2"]`},
		{"E2", "GET", "/v1/catalog/service/web", "", 200, `"Checks":[{"Node":`},
		{"E2", "GET", "/v1/catalog/service/none", "", 200, `=[]`},
		{"E3", "GET", "/v1/catalog/nodes", "", 200, `"Node":"a","Address":"127.0.0.1","Datacenter":"dc1"`},
		{"E4", "GET", "/v1/catalog/node/a", "", 200, `"db":{"ID":"db","Service":"db","Tags":[],"Meta":{}`},
		{"E4", "GET", "/v1/catalog/node/none", "", 200, `=null`},
		{"E4", "GET", "/v1/catalog/node-services/a", "", 200, `"Services":[{"ID":"consul"`},
		{"E4", "GET", "/v1/catalog/node-services/none", "", 200, `={"Node":null,"Services":[]}`},
		{"E5", "GET", "/v1/catalog/datacenters", "", 200, `=["dc1"]`},
		{"E6", "GET", "/v1/health/service/web", "", 200, `"Checks":[{"Node":"a","CheckID":"serfHealth","Name":"Serf Health Status","Status":"passing"`},
		{"E6", "GET", "/v1/health/service/none", "", 200, `=[]`},
		{"E7", "GET", "/v1/health/checks/web", "", 200, `[{"Node":"a","CheckID":"service:web 2"`},
		{"E8", "GET", "/v1/health/node/a", "", 200, `"CheckID":"serfHealth"`},
		{"E8", "GET", "/v1/health/node/none", "", 200, `=[]`},
		{"E9", "GET", "/v1/health/state/any", "", 200, `"CheckID":"service:db"`},
		{"E9", "GET", "/v1/health/state/warning", "", 200, `[{"Node":"a","CheckID":"service:web 2"`},
		{"E9", "GET", "/v1/health/state/odd", "", 400, `want any, passing`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "NodeMeta": {"k": "v"}, "Service": {"Service": "files", "Port": 9}, "Check": {"CheckID": "up", "Name": "up", "Status": "passing"}}`, 200, `=true`},
		{"E30", "GET", "/v1/health/service/files?passing", "", 200, `"Node":"nas"`},
		{"E30", "PUT", "/v1/catalog/register", `{"Address": "10.0.0.9"}`, 400, `needs a Node`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "a", "Address": "10.0.0.9"}`, 400, `is a member of the cluster`},
		{"E30", "PUT", "/v1/catalog/deregister", `{"Node": "nas"}`, 200, `=true`},
		{"E30", "GET", "/v1/health/service/files", "", 200, `=[]`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Check": {"Name": "c", "Status": "passing", "ServiceID": "none"}}`, 400, `no service "none"`},
		{"E30", "PUT", "/v1/catalog/deregister", `{}`, 400, `Node is missing`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Datacenter": "mars"}`, 500, `No path to datacenter "mars"`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "nas", "Datacenter": "mars", "SkipNodeUpdate": true}`, 500, `No path to datacenter "mars"`},
		{"E30", "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Partition": "p"}`, 400, `there is only the default one`},
		{"E30", "PUT", "/v1/catalog/register?ns=team-a", `{"Node": "nas", "Address": "10.0.0.9"}`, 400, `there is only the default one`},
		{"E30", "PUT", "/v1/catalog/deregister?ns=team-a", `{"Node": "nas"}`, 400, `there is only the default one`},
		{"E33", "GET", "/v1/query/web/execute", "", 200, `{"Service":"web","Namespace":"","Nodes":[{"Node":{`},
		{"E33", "GET", "/v1/query/none/execute", "", 404, `Query not found`},
		{"E33", "GET", "/v1/query/web/execute?limit=-1", "", 400, `limit`},
		{"E33", "GET", "/v1/query", "", 200, `[]`},
		{"E33", "POST", "/v1/query", `{"Name": "site", "Service": {"Service": "web"}}`, 200, `{"ID":"`},
		{"E33", "POST", "/v1/query", `{"Token": "t", "Service": {"Service": "web"}}`, 500, `Token must be empty`},
		{"E33", "POST", "/v1/query", `{"Session": "s", "Service": {"Service": "web"}}`, 501, `sessions`},
		{"E33", "GET", "/v1/query/site/explain", "", 200, `"Name":"site"`},
		{"E33", "GET", "/v1/query/none", "", 404, `Query not found`},
		{"E33", "PUT", "/v1/query/none", `{"Service": {"Service": "web"}}`, 500, `non-existent`},
		{"E33", "DELETE", "/v1/query/none", "", 500, `non-existent`},
	})
}

func TestRowsOfTheAgent(t *testing.T) {
	c, addr := offering(t)
	checkRows(t, addr, []row{
		{"E10", "GET", "/v1/status/leader", "", 200, `"127.0.0.1:`},
		{"E10", "GET", "/v1/status/peers", "", 200, `["127.0.0.1:`},
		{"E11", "GET", "/v1/agent/self", "", 200, `"NodeName":"a"`},
		{"E11", "GET", "/v1/agent/self", "", 200, `"DebugConfig":{"ConnectEnabled":false,"GRPCPort":-1}`},
		{"E11", "GET", "/v1/agent/self", "", 200, `"BuildDate":"`},
		{"E12", "GET", "/v1/agent/services", "", 200, `{"db":{"ID":"db","Service":"db","Tags":[],"Meta":{},"Port":0,"Address":"","TaggedAddresses":{},"Weights":{"Passing":1,"Warning":1}`},
		{"E12", "GET", "/v1/agent/services?filter=%22v2%22+in+Tags", "", 200, `{"web 2":`},
		{"E12", "GET", "/v1/agent/checks", "", 200, `"service:db":{"Node":"a","CheckID":"service:db"`},
		{"E13", "GET", "/v1/agent/service/web/1", "", 200, `"ContentHash":"`},
		{"E13", "GET", "/v1/agent/service/none", "", 404, "unknown service ID"},
		{"E14", "GET", "/v1/agent/members?filter=Name==a", "", 200, `"Status":1`},
		{"E14", "GET", "/v1/agent/members?filter=Name==b", "", 200, `=[]`},

		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x"`, 400, `Request decode failed`},
		{"E15", "PUT", "/v1/agent/service/register", ``, 400, `unexpected end`},
		{"E15", "PUT", "/v1/agent/service/register", `[]`, 400, `not an object`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Port": 80}`, 400, `needs a name`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Address": "0.0.0.0"}`, 400, `0.0.0.0`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Port": 65536}`, 400, `port 65536`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"TTL": "soon"}}`, 400, `not a duration`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"HTTP": "http://127.0.0.1", "Interval": "1s", "TTL": "1s"}}`, 400, `define two checks`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"args": ["date"], "Interval": "1s"}}`, 403, `commands`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"H2PING": "a:1", "Interval": "1s"}}`, 400, `H2PING`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Connect": {"Native": true}}`, 501, `connect`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Kind": "connect-proxy"}`, 501, `connect`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Port": "eighty"}`, 400, `decode failed`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Namespace": "other"}`, 400, `only the default`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"TTL": "1w"}}`, 400, `is not a duration`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"HTTP": "127.0.0.1:80", "Interval": "1s"}}`, 400, `not a URL`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Check": {"TCP": "127.0.0.1", "Interval": "1s"}}`, 400, `not an address`},
		{"E15", "PUT", "/v1/agent/service/register", `{"Name": "x", "Notes": "` + strings.Repeat("x", 1<<20) + `"}`, 413, `longer than 1048576 bytes`},
		{"E15", "PUT", "/v1/agent/service/register?replace-existing-checks=maybe", `{"Name": "x"}`, 400, `replace-existing-checks`},
		{"E15", "POST", "/v1/agent/service/register", `{}`, 405, `PUT`},
		{"Q13", "PUT", "/v1/agent/service/register?ns=team-a", `{"Name": "x"}`, 400, `ns: there is only the default one`},
		{"Q13", "PUT", "/v1/agent/service/deregister/db?partition=p", "", 400, `partition: there is only the default one`},
		{"Q6", "PUT", "/v1/agent/service/register?dc=mars", `{"Name": "x"}`, 500, `No path to datacenter "mars"`},

		{"E16", "PUT", "/v1/agent/check/register", `{"ID": "disk", "Name": "disk", "TTL": "1h"}`, 200, `=`},
		{"E16", "PUT", "/v1/agent/check/register", `{"Name": "x", "ServiceID": "none", "TTL": "1h"}`, 404, `none`},
		{"E16", "PUT", "/v1/agent/check/register", `{"TTL": "1h"}`, 400, `Name`},
		{"E19", "PUT", "/v1/agent/check/pass/service:web/1?note=fine", "", 200, `=`},
		{"E12", "GET", "/v1/agent/checks", "", 200, `"Output":"fine"`},
		{"E7", "GET", "/v1/health/checks/web", "", 200, `"Output":"fine"`},
		{"E19", "PUT", "/v1/agent/check/pass/service:web/1?note=still+fine", "", 200, `=`},
		{"E7", "GET", "/v1/agent/checks", "", 200, `"Output":"still fine"`},
		{"E19", "PUT", "/v1/agent/check/warn/disk", "", 200, `=`},
		{"E19", "PUT", "/v1/agent/check/fail/disk", "", 200, `=`},
		{"E19", "PUT", "/v1/agent/check/pass/none", "", 404, `none`},
		{"E20", "PUT", "/v1/agent/check/update/disk", `{"Status": "passing", "Output": "ok"}`, 200, `=`},
		{"E20", "PUT", "/v1/agent/check/update/disk", `{"Status": "odd"}`, 400, `odd`},
		{"E20", "PUT", "/v1/agent/check/update/disk", `{"Status": "passing", "Output": 7}`, 400, `Output is not a string`},
		{"E20", "PUT", "/v1/agent/check/update/disk", `[]`, 400, `the body is not an object`},
		{"E20", "PUT", "/v1/agent/check/update/none", `{"Status": "passing"}`, 404, `none`},
		{"E17", "PUT", "/v1/agent/check/deregister/disk", "", 200, `=`},
		{"E17", "PUT", "/v1/agent/check/deregister/disk", "", 404, `disk`},

		{"E21", "GET", "/v1/agent/health/service/id/web/1", "", 200, `{"AggregatedStatus":"passing"`},
		{"E21", "GET", "/v1/agent/health/service/id/web%202", "", 429, `"warning"`},
		{"E21", "GET", "/v1/agent/health/service/name/db", "", 503, `[{"AggregatedStatus":"critical"`},
		{"E21", "GET", "/v1/agent/health/service/name/web?format=text", "", 429, `=warning`},
		{"E21", "GET", "/v1/agent/health/service/id/none", "", 404, ``},
		{"E18", "PUT", "/v1/agent/service/maintenance/web/1?enable=true&reason=new+disk", "", 200, `=`},
		{"E18", "PUT", "/v1/agent/service/maintenance/web/1?enable=true", "", 200, `=`},
		{"E18", "GET", "/v1/agent/health/service/id/web/1", "", 503, `"AggregatedStatus":"maintenance"`},
		{"E18", "GET", "/v1/health/checks/web", "", 200, `"CheckID":"_service_maintenance:web/1","Name":"Service Maintenance Mode","Status":"critical","Notes":"new disk"`},
		{"E18", "PUT", "/v1/agent/service/maintenance/web/1?enable=false", "", 200, `=`},
		{"E18", "PUT", "/v1/agent/service/maintenance/web/1", "", 400, `enable`},
		{"E18", "PUT", "/v1/agent/service/maintenance/none?enable=true", "", 404, `none`},
		{"E18", "PUT", "/v1/agent/maintenance?enable=true", "", 200, `=`},
		{"E18", "GET", "/v1/health/service/web?passing", "", 200, `=[]`},
		{"E18", "PUT", "/v1/agent/maintenance?enable=false", "", 200, `=`},
		{"E17", "PUT", "/v1/agent/service/deregister/web/1", "", 200, `=`},
		{"E17", "PUT", "/v1/agent/service/deregister/web/1", "", 404, `web/1`},

		{"E22", "GET", "/v1/agent/metrics", "", 200, `{"Name":"hearsay.members.alive","Value":1,`},
		{"E22", "GET", "/v1/agent/metrics?format=prometheus", "", 200, `metrics`},
		{"E23", "GET", "/v1/agent/version", "", 200, `"HumanVersion"`},
		{"E23", "GET", "/v1/agent/host", "", 200, `"hostname"`},
		{"E24", "PUT", "/v1/agent/join/a%20b", "", 500, `host name`},
		{"E24", "PUT", "/v1/agent/reload", "", 501, `cannot reload`},
		{"E24", "PUT", "/v1/agent/force-leave/none", "", 500, `none`},
		{"E24", "PUT", "/v1/agent/force-leave/a?prune", "", 200, ``},
		{"E25", "GET", "/v1/agent/monitor?loglevel=loud", "", 400, `Unknown log level`},
		{"E29", "GET", "/v1/operator/keyring", "", 200, `"Keys":{"cafe0000":1},"PrimaryKeys":{"cafe0000":1},"NumNodes":1`},
		{"E29", "PUT", "/v1/operator/keyring", `{"Key": "x"}`, 501, `keys are never sent over HTTP`},
		{"E29", "POST", "/v1/operator/keyring", `{"Key": "x"}`, 501, `keys are never sent over HTTP`},
		{"E29", "DELETE", "/v1/operator/keyring", `{"Key": "x"}`, 501, `keys are never sent over HTTP`},
		{"E26", "PUT", "/v1/event/fire/deploy?service=%5Edb$", "v2", 200, `"Name":"deploy","Payload":"djI="`},
		{"E26", "PUT", "/v1/event/fire/deploy?service=web&tag=v9", "v2", 200, `"TagFilter":"v9"`},
		{"E26", "PUT", "/v1/event/fire/deploy?tag=v9", "v2", 400, `without service filter`},
		{"E26", "PUT", "/v1/event/fire/deploy?service=%28", "v2", 400, `service: `},
		{"E26", "PUT", "/v1/event/fire/large", strings.Repeat("x", eventMax+1), 413, ``},
		{"E27", "GET", "/v1/event/list?name=deploy", "", 200, `"Name":"deploy"`},
		{"E28", "GET", "/v1/coordinate/nodes", "", 200, `"Node":"a"`},
		{"E28", "GET", "/v1/coordinate/node/a", "", 200, `"Node":"a"`},
		{"E28", "GET", "/v1/coordinate/datacenters", "", 200, `"Datacenter":"dc1"`},
		{"E31", "GET", "/v1/kv/none", "", 404, ``},
		{"E32", "PUT", "/v1/kv/k", "v", 200, `=true`},
		{"E31", "GET", "/v1/kv/k?raw", "", 200, `=v`},
		{"E32", "DELETE", "/v1/kv/k", "", 200, `=true`},
		{"E24", "PUT", "/v1/agent/leave", "", 200, `=`},
	})
	if names, _ := c.Names(); len(names["web"]) != 1 {
		t.Errorf("names are %v", names)
	}
}

// E15, E18: an odd registration is accepted with a warning, and a long reason is cut.
func TestOddRegistrationsAreTold(t *testing.T) {
	_, addr := withCatalog(t, "a")
	got := consul(t, "PUT", addr, "/v1/agent/service/register", `{"Name": "x", "Address": "10.0.0.1:80"}`)
	if problem := got.header.Get(api.ProblemHeader); got.status != http.StatusOK || !strings.Contains(problem, `address "10.0.0.1:80" is neither`) {
		t.Errorf("%d with the problem %q", got.status, problem)
	}
	for _, r := range [][2]string{
		{"/v1/agent/service/register", `{"Name": "my web"}`},
		{"/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Service": {"Service": "my web"}}`},
	} {
		got = consul(t, "PUT", addr, r[0], r[1])
		if problem := got.header.Get(api.ProblemHeader); got.status != http.StatusOK || !strings.Contains(problem, `"my web" cannot be found over DNS`) {
			t.Errorf("%s: %d with the problem %q", r[0], got.status, problem)
		}
	}
	checkRows(t, addr, []row{
		{"E18", "PUT", "/v1/agent/service/maintenance/x?enable=true&reason=" + strings.Repeat("r", 5000), "", 200, "="},
		{"E16", "PUT", "/v1/agent/check/register", `{"Name": "c", "Script": "true", "Interval": "1s"}`, 403, "commands"},
	})
	if got = consul(t, "GET", addr, "/v1/health/checks/x", ""); strings.Count(got.text, "r") > 600 {
		t.Errorf("the reason has %d bytes", strings.Count(got.text, "r"))
	}
}

// An interval is a second at least. A registration with a shorter one gets a warning.
func TestARaisedIntervalIsTold(t *testing.T) {
	_, addr := withCatalog(t, "a")
	got := consul(t, "PUT", addr, "/v1/agent/service/register", `{"Name": "x", "Check": {"TCP": "`+addr+`", "Interval": "10ms"}}`)
	if problem := got.header.Get(api.ProblemHeader); got.status != http.StatusOK || !strings.Contains(problem, "Interval 10ms is raised to 1s") {
		t.Errorf("%d with the problem %q", got.status, problem)
	}
	if got = consul(t, "GET", addr, "/v1/agent/checks", ""); !strings.Contains(got.text, `"Interval":"1s"`) {
		t.Errorf("checks are %s", got.text)
	}
}

func TestRowsOfWhatNeedsAgreement(t *testing.T) {
	_, addr := withCatalog(t, "a")
	for id, paths := range map[string]string{
		"sessions and locks": "PUT /v1/session/create,GET /v1/session/list,PUT /v1/kv/k?acquire=x",
		"transactions":       "PUT /v1/txn,PUT /v1/kv/k?cas=1",
		"access control":     "GET /v1/acl/auth-methods,POST /v1/acl/login,PUT /v1/agent/token/default",
		"service mesh":       "GET /v1/connect/ca/roots,GET /v1/agent/connect/ca/leaf/web,GET /v1/health/connect/web,GET /v1/catalog/connect/web,PUT /v1/config,GET /v1/discovery-chain/web",
		"snapshots and Raft": "GET /v1/snapshot,GET /v1/operator/raft/configuration,GET /v1/operator/autopilot/health",
		"peering":            "GET /v1/peerings,POST /v1/peering/token,GET /v1/exported-services",
	} {
		for request := range strings.SplitSeq(paths, ",") {
			method, path, _ := strings.Cut(request, " ")
			got := consul(t, method, addr, path, "{}")
			if got.status != http.StatusNotImplemented || got.header.Get(unsupportedHeader) == "" || !strings.Contains(got.text, "Raft") || strings.Contains(got.text, "\n") {
				t.Errorf("%s: %s: %+v", id, request, got)
			}
		}
	}
	checkRows(t, addr, []row{
		{"routing", "GET", "/v1/nothing", "", 404, "no such endpoint"},
		{"routing", "GET", "/v1/catalog/services/x", "", 404, "no such endpoint"},
		{"routing", "GET", "/v1/catalog/service/", "", 400, "the path lacks a name"},
		{"routing", "OPTIONS", "/v1/catalog/services", "", 200, "="},
	})
	if got := consul(t, "DELETE", addr, "/v1/catalog/services", ""); got.status != http.StatusMethodNotAllowed || got.header.Get("Allow") != "GET" {
		t.Errorf("a wrong method: %+v", got)
	}
}

func TestRowsOfParameters(t *testing.T) {
	_, addr := offering(t)
	web := "/v1/health/service/web?"
	checkRows(t, addr, []row{
		{"Q1", "GET", web + "index=x", "", 400, "index"},
		{"Q1", "GET", web + "index=0", "", 200, "web/1"},
		{"Q2", "GET", web + "index=1&wait=60000ms", "", 200, "web/1"},
		{"Q2", "GET", web + "wait=2", "", 400, "wait"},
		{"Q2", "GET", web + "wait=-2s", "", 400, "wait"},
		{"Q4", "GET", web + "stale", "", 200, "web/1"},
		{"Q4", "GET", web + "consistent", "", 200, "web/1"},
		{"Q4", "GET", web + "stale&consistent", "", 400, "cannot be used together"},
		{"Q5", "GET", web + "cached&max_stale=2s", "", 200, "web/1"},
		{"Q5", "GET", web + "cached&consistent", "", 400, "cannot be used together"},
		{"Q6", "GET", web + "dc=dc1", "", 200, "web/1"},
		{"Q6", "GET", web + "dc=mars", "", 500, "No path to datacenter"},
		{"Q7", "GET", web + "near=_agent", "", 200, "web/1"},
		{"Q7", "GET", web + "near=nobody", "", 200, "web/1"},
		{"Q8", "GET", web + "node-meta=a:b", "", 200, "=[]"},
		{"Q8", "GET", web + "node-meta=a", "", 200, "=[]"},
		{"Q9", "GET", web + "tag=v1&tag=BLUE", "", 200, "web/1"},
		{"Q9", "GET", web + "tag=v1&tag=v2", "", 200, "=[]"},
		{"Q10", "GET", web + "passing=1", "", 200, "web/1"},
		{"Q10", "GET", web + "passing=false", "", 200, "web 2"},
		{"Q10", "GET", web + "passing=maybe", "", 400, "passing"},
		{"Q11", "GET", web + "filter=Service.Port==81", "", 200, "web 2"},
		{"Q11", "GET", web + "filter=Checks.Status==warning", "", 200, "web 2"},
		{"Q11", "GET", web + "filter=Service.Odd==81", "", 400, "filter"},
		{"Q11", "GET", "/v1/health/service/none?filter=Odd==81", "", 400, "filter"},
		{"Q11", "GET", web + "filter=%28%28", "", 400, "filter"},
		{"Q11", "GET", web + "filter=Service.Meta.share==%2250%%22", "", 200, "=[]"},
		{"Q11", "GET", web + "passing;tag=v1", "", 400, "malformed"},
		{"Q11", "GET", web + "filter=Service.ID==a;b", "", 400, "malformed"},
		{"Q11", "GET", web + "filter=" + strings.Repeat("a", filter.LengthMax+1), "", 400, "4096 bytes"},
		{"Q13", "GET", web + "ns=default&partition=", "", 200, "web/1"},
		{"Q13", "GET", web + "ns=other", "", 400, "only the default"},
		{"Q13", "GET", web + "peer=other", "", 400, "only the default"},
		{"Q14", "GET", web + "pretty", "", 200, "\n        \"Node\": {"},
		{"Q15", "GET", web + "connect&merge-central-config&global", "", 200, "web/1"},
	})
	if got := consul(t, "GET", addr, web+"passing", ""); strings.Contains(got.text, "web 2") || !strings.Contains(got.text, "web/1") {
		t.Errorf("Q10: ?passing gives %s", got.text)
	}
}

// Q3: a read of a service with its hash blocks until the service changes.
func TestAHashWaitsForAnotherService(t *testing.T) {
	c, addr := offering(t)
	first := consul(t, "GET", addr, "/v1/agent/service/db", "")
	hash := first.header.Get("X-Consul-ContentHash")
	if hash == "" || first.header.Get("X-Consul-Index") != "" {
		t.Fatalf("H4: headers are %v", first.header)
	}
	if same := consul(t, "GET", addr, "/v1/agent/service/db?wait=1ms&hash="+hash, ""); same.header.Get("X-Consul-ContentHash") != hash {
		t.Errorf("when the wait is over: %+v", same)
	}
	woken := make(chan answered, 1)
	go func() { woken <- consul(t, "GET", addr, "/v1/agent/service/db?wait=1m&hash="+hash, "") }()
	if err := c.Register(catalog.Registration{Service: catalog.Service{Name: "db", Port: 5432}}, false); err != nil {
		t.Fatal(err)
	}
	if got := <-woken; !strings.Contains(got.text, `"Port":5432`) {
		t.Errorf("the waiter got %+v", got)
	}
}

// H1 to H3: a blocking query for one service ends only when that service changes.
func TestABlockingReadWaitsForItsService(t *testing.T) {
	c, addr := offering(t)
	index, body := read(t, addr, "/v1/health/service/web")
	headers := consul(t, "GET", addr, "/v1/health/service/web", "").header
	if headers.Get("X-Consul-LastContact") != "0" || headers.Get("X-Consul-KnownLeader") != "true" {
		t.Errorf("H2, H3: headers are %v", headers)
	}
	woken := make(chan string, 1)
	go func() {
		_, text := read(t, addr, "/v1/health/service/web?wait=1m&index="+decimal(index))
		woken <- text
	}()
	other := catalog.Registration{Service: catalog.Service{Name: "other"}}
	if err := c.Register(other, false); err != nil {
		t.Fatal(err)
	}
	if again, text := read(t, addr, "/v1/health/service/web?wait=10ms&index="+decimal(index)); again != index || text != body {
		t.Errorf("another service changed the index from %d to %d", index, again)
	}
	select {
	case text := <-woken:
		t.Fatalf("another service woke the waiter, which got %s", text)
	default:
	}
	if err := c.Deregister("web 2"); err != nil {
		t.Fatal(err)
	}
	if text := <-woken; strings.Contains(text, "web 2") || !strings.Contains(text, "web/1") {
		t.Errorf("the waiter got %s", text)
	}
}

// Q12: the token in the query wins, and a wrong one is 403.
func TestTokensOfConsulsClients(t *testing.T) {
	c, _ := withCatalog(t, "a")
	s, addr := start(t, newFake(), func(cfg *Config) { cfg.Catalog = c })
	s.SetToken("a-token-of-some-length")
	const path, body = "/v1/agent/service/register", `{"Name": "x"}`
	with := func(query, header string) int {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+addr+path+query, strings.NewReader(body))
		check(t, err)
		req.Header.Set("X-Consul-Token", header)
		resp, err := http.DefaultClient.Do(req)
		check(t, err)
		resp.Body.Close()
		return resp.StatusCode
	}
	for _, q := range []struct {
		query, header string
		status        int
	}{
		{"", "", 403},
		{"", "wrong", 403},
		{"", "a-token-of-some-length", 200},
		{"?token=a-token-of-some-length", "", 200},
		{"?token=a-token-of-some-length", "wrong", 200},
		{"?token=wrong", "a-token-of-some-length", 403},
	} {
		if got := with(q.query, q.header); got != q.status {
			t.Errorf("Q12: %q, %q: %d, want %d", q.query, q.header, got, q.status)
		}
	}
}

// Prometheus puts the token into the URL of its http_sd.
func TestTheTokenForTargetsMayBeAParameter(t *testing.T) {
	c, _ := withCatalog(t, "a")
	s, addr := start(t, newFake(), func(cfg *Config) { cfg.Catalog, cfg.RequireToken = c, true })
	s.SetToken("a-token-of-some-length")
	checkRows(t, addr, []row{
		{"9", "GET", "/v1/hearsay/http-sd?token=a-token-of-some-length", "", 200, "=[]"},
		{"9", "GET", "/v1/hearsay/http-sd?token=wrong", "", 401, "token"},
		{"9", "GET", "/v1/hearsay/http-sd", "", 401, "token"},
	})
}

func decimal(index uint64) string { return strconv.FormatUint(index, 10) }
