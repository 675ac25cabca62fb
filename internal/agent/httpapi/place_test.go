package httpapi

import (
	"cmp"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// allEndpoints returns the endpoints of a server, each with a method and a path that lead to it.
func allEndpoints(s *Server) []endpoint {
	all := slices.Concat(s.consulEndpoints(), s.endpoints(), s.otherEndpoints(), s.kv)
	for i := range all {
		all[i].method = cmp.Or(all[i].method, "POST")
		all[i].path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.TrimSuffix(all[i].path, "{$}"), "x")
	}
	return all
}

// The endpoints of which Consul ignores the namespace, and those of which it ignores the datacenter, with those
// that are in no API.
var (
	inNoNamespace  = regexp.MustCompile(`^/v1/(status|event|coordinate)/|^/v1/agent/(self|members|metrics|version|host|monitor)|catalog/datacenters|acl/(replication|token/self)|^/($|[^v])`)
	inNoDatacenter = regexp.MustCompile(`^/v1/agent/|/datacenters$|event/list|^/($|[^v])`)
)

func TestEachEndpointRefusesAPlaceThatDoesNotExist(t *testing.T) {
	testsize.Slow(t)
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) { c.Pprof, c.Demo = true, http.NotFoundHandler() })
	for _, e := range allEndpoints(a.server) {
		refuses := func(query, header, body string, status int, why string) {
			t.Helper()
			r, err := http.NewRequestWithContext(t.Context(), e.method, "http://"+a.addr+e.path+"?"+query, strings.NewReader(body))
			check(t, err)
			r.Header.Set("Authorization", "Bearer "+master)
			r.Header.Set(cmp.Or(header, "X-None"), "team")
			resp, err := http.DefaultTransport.RoundTrip(r)
			check(t, err)
			defer resp.Body.Close()
			var text []byte
			if resp.StatusCode == status { // else it may be a stream
				text, _ = io.ReadAll(resp.Body)
			}
			if !strings.Contains(string(text), why) {
				t.Errorf("%s %s with %s: %d %s", e.method, e.path, query+header+body, resp.StatusCode, text)
			}
		}
		const only = "there is only the default one"
		if !inNoNamespace.MatchString(e.path) && e.method+" "+e.path != "GET /v1/operator/keyring" {
			for _, query := range strings.Fields("ns=team ns=&ns=team %6es=team namespace=team partition=p ap=p peer=p peer=default sameness-group=g") {
				refuses(query, "", "", http.StatusBadRequest, only)
			}
			refuses("", "X-Consul-Namespace", "", http.StatusBadRequest, only)
			refuses("", "X-Consul-Partition", "", http.StatusBadRequest, only)
		}
		if !inNoDatacenter.MatchString(e.path) || e.method != http.MethodGet {
			refuses("dc=mars", "", "", http.StatusInternalServerError, "No path to datacenter")
			refuses("datacenter=mars", "", "", http.StatusInternalServerError, "No path to datacenter")
		}
		if isConsul(e.path) && e.body != nil && e.body != anyBytes {
			for _, field := range []string{"Namespace", "partition", "PeerName", "sameness_group"} {
				refuses("", "", `{"Name": "x", "Node": "x", "TTL": "1h", "`+field+`": "team"}`, http.StatusBadRequest, only)
			}
		}
	}
}

func TestPlacesInsideBodiesAreRefusedAndTheDefaultOnesWork(t *testing.T) {
	_, addr := offering(t)
	const only, here = "there is only the default one", "ns=default&partition=&segment=_all&wan=false&datacenter=dc1"
	checkRows(t, addr, []row{
		{"", "PUT", "/v1/kv/k?" + here, "mine", 200, "true"},
		{"", "DELETE", "/v1/kv/?recurse&ns=team", "", 400, only},
		{"", "GET", "/v1/kv/k?raw&" + here, "", 200, "=mine"},
		{"", "GET", "/v1/hearsay/kv?" + here, "", 200, `"key":"k"`},
		{"", "POST", "/v1/hearsay/kv", `[{"key": "k", "namespace": "team", "value": "eA=="}]`, 400, only},
		{"", "POST", "/v1/hearsay/kv", `[{"key": "new", "namespace": "default", "partition": "default"}]`, 200, `"written":1`},
		{"", "GET", "/v1/kv/k?raw", "", 200, "=mine"},
		{"", "POST", "/v1/query", `{"Service": {"Service": "web", "Namespace": "team"}}`, 400, only},
		{"", "POST", "/v1/query", `{"Service": {"Service": "web", "Peer": "other"}}`, 400, only},
		{"", "POST", "/v1/query", `{"Service": {"Service": "web", "Failover": {"Targets": [{"Peer": "other"}]}}}`, 400, only},
		{"", "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Checks": [{"Name": "up", "Namespace": "team"}]}`, 400, only},
		{"", "PUT", "/v1/agent/service/register", `{"Name": "x", "Namespace": "default", "Meta": {"namespace": "team"}}`, 200, ""},
	})
}

func TestOtherGossipPoolsHaveNoMembers(t *testing.T) {
	_, addr := offering(t)
	const only = "there is only the default one"
	checkRows(t, addr, []row{
		{"", "GET", "/v1/agent/members?wan=1", "", 200, "=[]"},
		{"", "GET", "/v1/agent/members?segment=s", "", 200, "=[]"},
		{"", "GET", "/v1/agent/members?wan=&segment=_all", "", 200, `"Name"`},
		{"", "GET", "/v1/coordinate/nodes?segment=s", "", 200, "=[]"},
		{"", "GET", "/v1/coordinate/nodes?wan=1", "", 200, `"Node"`},
		{"", "GET", "/v1/catalog/nodes?wan=1&segment=s", "", 200, `"Node"`},
		{"", "PUT", "/v1/agent/join/127.0.0.1:1?wan=1", "", 400, only},
		{"", "PUT", "/v1/agent/force-leave/x?wan=1", "", 400, only},
		{"", "PUT", "/v1/agent/force-leave/x?wan", "", 400, only},
		{"", "GET", "/v1/hearsay/members?wan=1", "", 400, only},
		{"", "GET", "/v1/hearsay/members?segment=s", "", 400, only},
	})
}

// zoned is a node that knows of a member in the zone "far".
type zoned struct{ Node }

func (n zoned) Members() []hearsay.Member {
	return append(n.Node.Members(), hearsay.Member{ID: id(9), Name: "other", Zone: "far"})
}

func TestAZoneIsNoDatacenter(t *testing.T) {
	const unknown = "No path to datacenter"
	a := ruledAgent(t, "self", tokens.Off, func(c *Config) { c.Node = zoned{c.Node} })
	a.check([]step{
		{master, "GET", "/v1/catalog/datacenters", "", 200, `=["dc1"]`},
		{master, "PUT", "/v1/kv/k?dc=dc1", "mine", 200, ""},
		{master, "DELETE", "/v1/kv/?recurse&dc=far", "", 500, unknown},
		{master, "GET", "/v1/kv/k?raw", "", 200, "=mine"},
		{master, "GET", "/v1/catalog/nodes?datacenter=far", "", 500, unknown},
		{master, "GET", "/v1/coordinate/nodes?dc=dc1", "", 200, "self"},
		{master, "GET", "/v1/hearsay/services?dc=dc1", "", 200, ""},
		{master, "PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Datacenter": "far"}`, 500, unknown},
		{master, "PUT", "/v1/event/fire/there?dc=far", "", 500, unknown},
	})
}
