package dns

import (
	"strings"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// Everything is registered in mixed case, because the server converts a question to lower case before it compares.
func TestEveryPartOfANameMatchesInAnyCase(t *testing.T) {
	node := nodeOf(t)
	s, c := serverOn(t, node, func(cfg *Config) {
		cfg.Domain, cfg.Other = "Consul", "Example.Org"
		cfg.Queries = storedquery.New(storedquery.Config{Node: node, Catalog: cfg.Catalog, Logger: discard, Fallback: true})
	})
	for _, instance := range []catalog.External{
		{
			Node:    catalog.Node{Name: "Db.Rack", Address: "10.0.0.1"},
			Service: &catalog.Service{Name: "Web", Tags: []string{"Primary", "Blue.Green"}, Ports: []catalog.Port{{Name: "Admin", Port: 80, Default: true}}},
		},
		{Node: catalog.Node{Name: "other", Address: "10.0.0.2"}, Service: &catalog.Service{Name: "wEB", Port: 80}},
	} {
		if err := c.RegisterNode(t.Context(), instance); err != nil {
			t.Fatal(err)
		}
	}
	for _, q := range []api.StoredQuery{
		{Name: "Tagged", Service: api.ServiceQuery{Service: "WeB", Tags: []string{"priMARY"}}},
		{Name: "Untagged", Service: api.ServiceQuery{Service: "WeB", Tags: []string{"!priMARY"}}},
		{Name: "Any-", Template: api.QueryTemplate{Type: api.NamePrefixMatch}, Service: api.ServiceQuery{Service: "${name.suffix}"}},
	} {
		if _, err := s.cfg.Queries.Put(t.Context(), q, func(string) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}

	const tagged, other, both, empty = "NOERROR A 10.0.0.1", "NOERROR A 10.0.0.2", "NOERROR A 10.0.0.1, A 10.0.0.2", "NOERROR  | SOA consul."
	for _, q := range []struct{ part, name, want string }{
		{"service", "Web.Service.Consul", both},
		{"service", "Web.Query.Consul", both},
		{"domain", "Web.Service.Example.Org", both},
		{"tag", "Primary.Web.Service.Consul", tagged},
		{"tag", "Blue.Green.Web.Service.Consul", tagged},
		{"tag", "_Web._Primary.Service.Consul", tagged},
		{"tag without its service", "_Primary.Service.Consul", empty},
		{"end of a tag", "Green.Web.Service.Consul", empty},
		{"port", "Web.Service.Admin.Port.Consul", tagged},
		{"node", "Db.Rack.Node.Consul", tagged},
		{"end of a node", "Rack.Node.Consul", empty},
		{"datacenter", "Dc1.Consul", empty},
		{"datacenter", "Web.Service.Dc1.Dc.Consul", both},
		{"datacenter", "Db.Rack.Node.Dc1.Consul", tagged},
		{"query and its tag", "Tagged.Query.Dc1.Consul", tagged},
		{"tag that a query excludes", "Untagged.Query.Consul", other},
		{"unknown datacenter", "Untagged.Query.Mars.Consul", "NXDOMAIN  | SOA consul."},
		{"template", "Any-Web.Query.Dc1.Consul", both},
	} {
		for _, name := range []string{q.name, strings.ToLower(q.name), strings.ToUpper(q.name)} {
			if got := told(s.ask(name, miekg.TypeA)); got != q.want {
				t.Errorf("%s: %s: %s, want %s", q.part, name, got, q.want)
			}
		}
	}
}
