package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func init() {
	more = append(more, func(ctx context.Context, a *agent.Agent, askA, askB *client.Client) {
		a.Catalog().WaitSynced(ctx)
		services(ctx, askA, askB)
		external(a)
		keys(ctx, askA)
		for _, c := range []*client.Client{askA, askB} { // waits until what they know of the keys is on disk
			_, err := c.SetMeta(ctx, "old", nil)
			must(err)
			_, err = c.DeleteMeta(ctx, "old")
			must(err)
		}
	})
}

// services registers services with all kinds of fields, one in maintenance, and one that is removed.
func services(ctx context.Context, a, b *client.Client) {
	must(a.Register(ctx, api.ServiceRegistration{
		ID: "web-1", Name: "web", Port: 8080, Address: "192.0.2.1", Tags: []string{"v1", "blue"}, Meta: map[string]string{"rack": "r7"},
		Weights: &api.Weights{Passing: 5, Warning: 2}, TaggedAddresses: map[string]api.ServiceAddress{"wan": {Address: "192.0.2.2", Port: 80}},
		Checks: []api.CheckRegistration{
			{ID: "alive", Name: "reports", TTL: "24h", Notes: "from the application"},
			{ID: "page", Name: "front page", HTTP: "https://127.0.0.1:1/health", Method: "HEAD", TLSServerName: "web.test", Interval: "24h", Timeout: "3s"},
		},
	}))
	must(a.ReportCheck(ctx, "alive", "passing", "all is well"))
	must(a.RegisterCheck(ctx, api.CheckRegistration{ID: "disk", Name: "disk", TTL: "1h"}))
	must(a.Register(ctx, api.ServiceRegistration{Name: "gone", Port: 1}))
	must(a.Deregister(ctx, "gone"))
	must(b.Register(ctx, api.ServiceRegistration{Name: "db", Port: 5432}))
	must(b.Maintain(ctx, "db", true, "new disk"))
}

// external registers a node that runs no agent.
func external(a *agent.Agent) {
	body := `{"Node": "printer", "Address": "192.0.2.9", "Service": {"Service": "ipp", "Port": 631}}`
	r, err := http.NewRequest(http.MethodPut, "http://"+a.HTTPAddr().String()+"/v1/catalog/register", strings.NewReader(body))
	must(err)
	r.Header.Set("X-Consul-Token", managementToken)
	resp, err := http.DefaultClient.Do(r)
	must(err)
	if resp.StatusCode != http.StatusOK {
		must(fmt.Errorf("register an external node: %s", resp.Status))
	}
	must(resp.Body.Close())
}

// keys replaces the ring key, and begins to replace it again. So the key in the secret directory
// is no longer in use.
func keys(ctx context.Context, a *client.Client) {
	before, err := a.RingKeys(ctx)
	must(err)
	second, err := a.InstallRingKey(ctx, api.RingRequest{})
	must(err)
	_, err = a.UseRingKey(ctx, api.RingRequest{ID: second.ID})
	must(err)
	_, err = a.RemoveRingKey(ctx, api.RingRequest{ID: before[0].ID})
	must(err)
	_, err = a.InstallRingKey(ctx, api.RingRequest{})
	must(err)
}
