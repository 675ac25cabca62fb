package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestTheFirstListOfDatacentersIsWhole(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	w := newWorld(t, "eu", "us")
	gateway := w.gateway(nil)
	gateway.write("GET", "/v1/catalog/datacenters", "", `200 ["eu","us"]`)
	gateway.until("us", func() string { return fmt.Sprint(gateway.links()) }) // it has published its links
	joining := w.agent("eu", "app", nil)
	var first string
	joining.until("200 ", func() string {
		first, _ = joining.request("GET", "/v1/catalog/datacenters", "")
		return first
	})
	if !strings.Contains(first, `["eu","us"]`) {
		t.Errorf("an agent that joins: %s", first)
	}
}

func TestQueriesAndTheReplicationStatusWarnBeforeTheInitialSync(t *testing.T) {
	t.Parallel()
	ruled, token := sharingTokens(t)
	us := newWorld(t).agent("us", "app", func(c *Config) {
		ruled(c)
		c.Seeds = []string{ports.Addr(t)}
	})
	var warnings string
	c := holderOf(t, us.Agent, strings.TrimPrefix(token, "?token="))
	c.OnProblem(func(problem string) { warnings += problem })
	for _, err := range c.Query(t.Context(), api.QueryRequest{Topic: "load", TimeoutSeconds: 0.01}) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if !strings.Contains(warnings, "may be incomplete") {
		t.Errorf("query: %q", warnings)
	}
	if got, h := us.request("GET", "/v1/acl/replication"+token, ""); !strings.Contains(h.Get(api.ProblemHeader), "may be incomplete") {
		t.Errorf("replication: %s %v", got, h)
	}
}
