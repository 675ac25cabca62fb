package httpapi

import (
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// withFallback returns the queries of an agent without strict-queries, where each service can be executed as a query.
func withFallback(node *hearsay.Node, c *catalog.Catalog) *storedquery.Store {
	return storedquery.New(storedquery.Config{Node: node, Catalog: c.Reader, Logger: discard, Fallback: true})
}

func TestAQueryLosesNoConditionSilently(t *testing.T) {
	_, addr := offering(t)
	const ofGoClient = `{"ID": "", "Name": "site", "Session": "", "Token": "", "DNS": {"TTL": ""}, "Template": {"Type": "", "Regexp": "", "RemoveEmptyTags": false},
		"RaftIndex": {"CreateIndex": 1}, "Service": {"Service": "web", "Namespace": "", "Partition": "", "SamenessGroup": "", "Near": "", "IgnoreCheckIDs": null,
		"Failover": {"NearestN": 0, "Datacenters": null, "Targets": [{"Peer": "", "Datacenter": "dc1", "Partition": "", "Namespace": ""}]},
		"OnlyPassing": false, "Tags": null, "NodeMeta": null, "ServiceMeta": {"any": "key"}, "Connect": false, "Peer": ""}}`
	checkRows(t, addr, []row{
		{"", "POST", "/v1/query", `{"Service": {"Service": "web"}, "Tags": ["v1"]}`, 400, `unknown field "Tags"`},
		{"", "POST", "/v1/query", `{"Service": {"Service": "web", "only_passing": true}}`, 400, `unknown field "only_passing"`},
		{"", "POST", "/v1/query", `{"Service": {"Service": "web", "Failover": {"Nearest": 1}}}`, 400, `unknown field "Nearest"`},
		{"", "POST", "/v1/query", ofGoClient, 200, `"ID"`},
		{"", "GET", "/v1/query/site/execute?connect=true", "", 501, "service mesh"},
		{"", "GET", "/v1/query/web/execute?connect=false", "", 200, `"Nodes":[{`},
	})
}
