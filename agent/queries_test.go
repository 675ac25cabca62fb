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
