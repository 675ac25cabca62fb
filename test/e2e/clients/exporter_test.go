package clients

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/consul_exporter/pkg/exporter"
)

// TestEveryScrapeOfTheExporterSucceeds scrapes consul_exporter at each step of the wait for a change of the cluster.
func TestEveryScrapeOfTheExporterSucceeds(t *testing.T) {
	var seed string
	host := func(name string) *agent {
		a := &agent{t: t, name: name, args: []string{"--dev", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off"}}
		if seed != "" {
			a.args = append(a.args, "--join", seed)
		}
		a.offerWeb(80)
		return a
	}
	first := host("n1")
	seed = first.gossip
	crashing, leaving := host("n2"), host("n3")
	host("n4")
	first.waitForWeb(4)

	collector, err := exporter.New(exporter.ConsulOpts{URI: first.http, Timeout: time.Minute}, api.QueryOptions{AllowStale: true},
		"app/", ".*", ".*", true, slog.New(slog.NewTextHandler(t.Output(), nil)))
	must(t, err)
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector)
	scrape := func() string {
		families, err := registry.Gather()
		must(t, err)
		values := make(map[string][]float64)
		for _, family := range families {
			for _, m := range family.GetMetric() {
				values[family.GetName()] = append(values[family.GetName()], m.GetGauge().GetValue())
			}
		}
		if up := values["consul_up"]; fmt.Sprint(up) != "[1]" {
			t.Fatalf("consul_up is %v", up)
		}
		return fmt.Sprint("members ", values["consul_serf_lan_member_status"], " healthy ", values["consul_catalog_service_node_healthy"])
	}
	// The fifth healthy instance is the service "consul".
	await(t, "at first", "members [1 1 1 1] healthy [1 1 1 1 1]", scrape)
	crashing.kill()
	await(t, "after a crash", "members [1 4 1 1] healthy [1 1 1 1]", scrape)
	must(t, leaving.client.Agent().Leave())
	await(t, "after a leave", "members [1 4 3 1] healthy [1 1 1]", scrape)
	crashing = host("n2")
	host("n3")
	await(t, "after both were replaced", "members [1 1 1 1] healthy [1 1 1 1 1]", scrape)
	host("n2")
	await(t, "while two agents have one name", "members [1 1 1 1] healthy [1 1 1 1 1 1]", scrape)
	crashing.kill()
	await(t, "after the older one has ended", "members [1 1 1 1] healthy [1 1 1 1 1]", scrape)
}
