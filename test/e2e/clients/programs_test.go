package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"
)

// joined returns the ports of instances in order.
func joined(ports []int) string {
	slices.Sort(ports)
	return strings.Trim(fmt.Sprint(ports), "[]")
}

// follow runs a watch plan of Consul's client until the test ends.
func follow(t *testing.T, a *agent, parameters map[string]any, each watch.HandlerFunc) {
	t.Helper()
	plan, err := watch.Parse(parameters)
	must(t, err)
	plan.Handler = each
	ended := make(chan error, 1)
	go func() { ended <- plan.Run(a.http) }()
	t.Cleanup(func() {
		plan.Stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func watchPlan(t *testing.T, a *agent) observer {
	t.Helper()
	var last atomic.Value
	last.Store("")
	follow(t, a, map[string]any{"type": "service", "service": "web", "passingonly": true}, func(_ uint64, news any) {
		var ports []int
		for _, e := range news.([]*api.ServiceEntry) {
			ports = append(ports, e.Service.Port)
		}
		last.Store(joined(ports))
	})
	return observer{"a watch plan", func() string { return last.Load().(string) }}
}

func consulTemplatePath(t *testing.T) string {
	t.Helper()
	path, err := exec.Command("go", "tool", "-n", "consul-template").Output() // builds it unless that was done before
	must(t, err)
	return strings.TrimSpace(string(path))
}

func consulTemplate(t *testing.T, a *agent) observer {
	t.Helper()
	dir := t.TempDir()
	source, rendered := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	must(t, os.WriteFile(source, []byte(`{{range service "web"}}{{.Port}} {{end}}{{key "app/color"}}`), 0o600))
	_, err := a.client.KV().Put(&api.KVPair{Key: "app/color", Value: []byte("red")}, nil)
	must(t, err)
	spawn(t, consulTemplatePath(t), "-consul-addr", a.http, "-template", source+":"+rendered)
	return observer{"consul-template", func() string {
		text, _ := os.ReadFile(rendered) // not there yet
		ports, _ := strings.CutSuffix(string(text), " red")
		return ports
	}}
}

// fabio makes the same calls as Fabio, in the same order. Fabio's own module is not available.
func fabio(t *testing.T, a *agent) observer {
	t.Helper()
	get := func(path string, into any) http.Header {
		t.Helper()
		resp, err := http.Get("http://" + a.http + path)
		must(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(t, err)
		if into != nil {
			if resp.StatusCode != http.StatusOK {
				t.Fatalf("%s: %d %s", path, resp.StatusCode, text)
			}
			must(t, json.Unmarshal(text, into))
		}
		return resp.Header
	}
	var self struct{ Config struct{ Datacenter string } }
	get("/v1/agent/self", &self)
	if self.Config.Datacenter != "dc1" {
		t.Errorf("datacenter is %q", self.Config.Datacenter)
	}
	if h := get("/v1/kv/fabio/config?consistent&recurse=", nil); h.Get("X-Consul-Index") == "" || h.Get("X-Consul-Index") == "0" {
		t.Errorf("a missing key has the headers %v", h)
	}
	return observer{"Fabio", func() string {
		var checks []struct{ Node, CheckID, ServiceID, ServiceName, Status string }
		get("/v1/health/state/any?consistent", &checks)
		alive := make(map[string]bool)
		for _, c := range checks {
			if c.CheckID == "serfHealth" && c.Status == "passing" {
				alive[c.Node] = true
			}
		}
		var instances []struct {
			Node, ServiceID string
			ServicePort     int
		}
		get("/v1/catalog/service/web?consistent", &instances)
		var ports []int
		for _, c := range checks {
			for _, i := range instances {
				if c.ServiceID == i.ServiceID && c.Node == i.Node && alive[c.Node] && c.Status == "passing" {
					ports = append(ports, i.ServicePort)
				}
			}
		}
		return joined(ports)
	}}
}

// traefik makes the same calls as Traefik 3's consulcatalog provider with watch set. Two watch plans trigger a
// read of all services and their health, which are matched by node ID and service ID.
func traefik(t *testing.T, a *agent) observer {
	t.Helper()
	var last atomic.Value
	last.Store("")
	read := func() {
		options := (&api.QueryOptions{}).WithContext(context.Background())
		names, _, err := a.client.Catalog().Services(options)
		if err != nil {
			return // it tries again
		}
		var ports []int
		delete(names, "consul") // Traefik exposes it unless exposedByDefault is off
		for name := range names {
			entries, _, err := a.client.Health().Service(name, "", false, options)
			if err != nil {
				return
			}
			statuses := make(map[string]string)
			for _, e := range entries {
				statuses[e.Node.ID+e.Service.ID] = e.Checks.AggregatedStatus()
			}
			if len(statuses) != len(entries) {
				last.Store(fmt.Sprintf("%d instances of %s have %d IDs", len(entries), name, len(statuses)))
				return
			}
			for _, e := range entries {
				if s := statuses[e.Node.ID+e.Service.ID]; s == api.HealthPassing || s == api.HealthWarning {
					ports = append(ports, e.Service.Port)
				}
			}
		}
		last.Store(joined(ports))
	}
	news := make(chan struct{}, 1)
	tell := func(uint64, any) {
		select {
		case news <- struct{}{}:
		default: // one pending signal is enough
		}
	}
	follow(t, a, map[string]any{"type": "services"}, tell)
	follow(t, a, map[string]any{"type": "checks"}, tell)
	go func() {
		for {
			select {
			case <-news:
				read()
			case <-t.Context().Done():
				return
			}
		}
	}()
	return observer{"Traefik", func() string { return last.Load().(string) }}
}

// haproxy runs HAProxy, which fills a server-template from SRV records and removes servers that are gone.
func haproxy(t *testing.T, a *agent) observer {
	t.Helper()
	dir := t.TempDir()
	file, socket := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "admin")
	must(t, os.WriteFile(file, fmt.Appendf(nil, `
global
  stats socket %s
defaults
  mode http
  timeout connect 1s
  timeout client 5s
  timeout server 5s
resolvers hearsay
  nameserver a %s
  accepted_payload_size 8192
  timeout resolve 200ms
  hold valid 200ms
  hold obsolete 0s
backend web
  server-template web 8 _web._tcp.service.consul resolvers hearsay init-addr none
`, socket, a.dns), 0o600))
	spawn(t, tool(t, "haproxy"), "-db", "-f", file)
	return observer{"HAProxy", func() string {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		fmt.Fprintln(conn, "show servers state web")
		text, _ := io.ReadAll(conn) // a partial answer only causes another poll
		var ports []string
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 18 && f[0] != "#" && f[4] != "-" && f[5] == "2" {
				ports = append(ports, f[18])
			}
		}
		slices.Sort(ports)
		return strings.Join(ports, " ")
	}}
}

// dig asks the DNS of an agent, and returns the records in order.
func dig(t *testing.T, a *agent, question string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(a.dns)
	out, err := exec.Command(tool(t, "dig"), append([]string{"@" + host, "-p", port, "+short"}, strings.Fields(question)...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("dig %s: %v: %s", question, err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func digSRV(t *testing.T, a *agent) observer {
	t.Helper()
	return observer{"dig", func() string {
		var ports []string
		for line := range strings.Lines(dig(t, a, "web.service.consul SRV")) {
			if f := strings.Fields(line); len(f) == 4 {
				ports = append(ports, f[2])
			}
		}
		return strings.Join(ports, " ")
	}}
}
