package agent

import "testing"

func TestAnUnknownPreparedQueryIsNotFoundUnlessTheOperatorWantsTheFallback(t *testing.T) {
	for fallback, want := range map[bool]struct{ dns, http string }{false: {"NXDOMAIN", "404"}, true: {"10.0.0.1", "200"}} {
		a := newWorld(t).agent("eu", "a", func(c *Config) { c.QueryFallback = fallback })
		a.write("PUT", "/v1/agent/service/register", `{"Name": "db", "Address": "10.0.0.1"}`, "200")
		a.resolves("db.service", "10.0.0.1")
		a.resolves("db.query", want.dns)
		a.reads("/v1/query/db/execute", want.http)
	}
}

func TestAFailoverInASingleDatacenterFindsNothing(t *testing.T) {
	a := newWorld(t).agent("eu", "a", nil)
	a.write("POST", "/v1/query", `{"Name": "db", "Service": {"Service": "db", "Failover": {"NearestN": 3}}}`, "200")
	a.write("GET", "/v1/query/db/execute", "", `"Nodes":[]`)
	a.resolves("db.query", "NXDOMAIN")
}
