package clients

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/consul"
	"github.com/prometheus/prometheus/discovery/dns"
	sdhttp "github.com/prometheus/prometheus/discovery/http"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	refreshEvery = model.Duration(time.Second)
	// byDNS is set for a process that only prints the targets that Prometheus finds by DNS.
	byDNS = "HEARSAY_TEST_BY_DNS"
)

// targets runs a discovery of Prometheus until the context ends. It calls found with the ports of the targets
// that Prometheus would scrape.
func targets(ctx context.Context, cfg discovery.Config, found func(string)) error {
	registry := prometheus.NewRegistry()
	metrics := cfg.NewDiscovererMetrics(registry, discovery.NewRefreshMetrics(registry))
	if err := metrics.Register(); err != nil {
		return err
	}
	d, err := cfg.NewDiscoverer(discovery.DiscovererOptions{Logger: slog.New(slog.DiscardHandler), Metrics: metrics})
	if err != nil {
		return err
	}
	updates := make(chan []*targetgroup.Group)
	go d.Run(ctx, updates)
	groups := make(map[string]*targetgroup.Group)
	for {
		select {
		case update := <-updates:
			for _, g := range update {
				groups[g.Source] = g
			}
			found(portsOf(groups))
		case <-ctx.Done():
			return nil
		}
	}
}

func portsOf(groups map[string]*targetgroup.Group) string {
	var ports []string
	for _, g := range groups {
		for _, target := range g.Targets {
			// Filter as relabelling would: consul_sd and http_sd return all instances with their health.
			if health := target["__meta_consul_health"] + g.Labels["__meta_consul_health"]; health != "" && health != "passing" {
				continue
			}
			_, port, _ := net.SplitHostPort(string(target[model.AddressLabel]))
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return strings.Join(ports, " ")
}

func prometheusWith(t *testing.T, cfg discovery.Config) observer {
	t.Helper()
	var last atomic.Value
	last.Store("")
	go func() {
		if err := targets(t.Context(), cfg, func(ports string) { last.Store(ports) }); err != nil {
			last.Store(err.Error())
		}
	}()
	return observer{"Prometheus' discovery by " + cfg.Name(), func() string { return last.Load().(string) }}
}

func prometheusByConsul(t *testing.T, a *agent) observer {
	t.Helper()
	cfg := consul.DefaultSDConfig
	cfg.Server, cfg.Services, cfg.RefreshInterval = a.http, []string{"web"}, refreshEvery
	return prometheusWith(t, &cfg)
}

func prometheusByHTTP(t *testing.T, a *agent) observer {
	t.Helper()
	cfg := sdhttp.DefaultSDConfig
	cfg.URL, cfg.RefreshInterval, cfg.HTTPClientConfig = "http://"+a.http+"/v1/hearsay/http-sd?service=web", refreshEvery, config.DefaultHTTPClientConfig
	return prometheusWith(t, &cfg)
}

// prometheusByDNS runs in a process of its own with another resolv.conf, the only one that Prometheus reads.
func prometheusByDNS(t *testing.T, a *agent) observer {
	t.Helper()
	host, _, _ := net.SplitHostPort(a.dns)
	conf := filepath.Join(t.TempDir(), "resolv.conf")
	must(t, os.WriteFile(conf, []byte("nameserver "+host+"\n"), 0o644))
	self, err := os.Executable()
	must(t, err)
	child := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-c", `mount --bind "$1" "$(realpath /etc/resolv.conf)" && exec "$2"`, "sh", conf, self)
	child.Env, child.Stderr = append(os.Environ(), byDNS+"=1"), t.Output()
	var last atomic.Value
	last.Store("")
	child.Stdout = launch.Lines(func(line string) { last.Store(line) })
	launch.ForTest(t, child)
	return observer{"Prometheus' discovery by dns", func() string { return last.Load().(string) }}
}

func printTargetsByDNS() {
	cfg := dns.DefaultSDConfig
	cfg.Names, cfg.Type, cfg.RefreshInterval = []string{"_web._tcp.service.consul"}, "SRV", refreshEvery
	if err := targets(context.Background(), &cfg, func(ports string) { fmt.Println(ports) }); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
