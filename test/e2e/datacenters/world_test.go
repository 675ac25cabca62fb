//go:build datacenters && linux

package datacenters

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/consul"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	size     = 5 // agents of a datacenter; the first two are gateways
	oneWay   = 50 * time.Millisecond
	patience = 2 * time.Minute
)

var names = []string{"eu", "us", "ap"}

// agent is a process of hearsay or Consul.
type agent struct {
	t         testing.TB
	host      *netlab.Host
	http, dns string
	process   *launch.Process
}

// world is the lab with hearsay's agents, by datacenter.
type world struct {
	t      testing.TB
	lab    *netlab.Lab
	dir    string
	agents map[string][]*agent
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

// await polls until ask returns a text that contains want.
func await(t testing.TB, want string, every time.Duration, ask func() string) {
	t.Helper()
	must(t, launch.Await(t.Context(), patience, every, func() error {
		if got := ask(); !strings.Contains(got, want) {
			return fmt.Errorf("want %s in %.1000s", want, got)
		}
		return nil
	}))
}

func (w *world) launch(host *netlab.Host, program string, args ...string) *launch.Process {
	w.t.Helper()
	return launch.ForTest(w.t, host.Command(context.Background(), program, args...))
}

func newWorld(t testing.TB) *world {
	t.Helper()
	netlab.Require(t)
	w := &world{t: t, dir: t.TempDir(), agents: make(map[string][]*agent)}
	program := os.Getenv("HEARSAY")
	if program == "" {
		program = filepath.Join(w.dir, "hearsay")
		must(t, launch.Build(t.Context(), "../../..", program))
	}
	var err error
	w.lab, err = netlab.NewTAP(t, size*len(names), 1, netlab.Path{})
	must(t, err)
	var remotes []string
	for from := range size * len(names) {
		if from%size < 2 {
			remotes = append(remotes, fmt.Sprintf("--remote=%s=%s:8443", names[from/size], w.lab.Host(from).Addr()))
		}
		for to := range size * len(names) {
			if from/size != to/size { // us is nearer to eu than ap is
				must(t, w.lab.SetPath(from, to, netlab.Path{Delay: oneWay * time.Duration(max(from/size-to/size, to/size-from/size))}))
			}
		}
	}
	output(t, exec.Command(program, append([]string{"gateway-certs", "--dir", w.dir}, names...)...))
	for d, dc := range names {
		file := filepath.Join(w.dir, dc)
		output(t, exec.Command(program, "init", "--dir", file))
		for i := range size {
			host := w.lab.Host(d*size + i)
			args := []string{"agent", "--name", fmt.Sprint(dc, i), "--datacenter", dc, "--secret", file, "--bind", host.Addr().String() + ":7946"}
			args = append(args, "--data", "off")
			if i > 0 {
				args = append(args, "--join", w.lab.Host(d*size).Addr().String())
			}
			if i < 2 {
				args = append(append(args, remotes...), "--gateway", ":8443", "--gateway-ca", filepath.Join(w.dir, "ca.pem"), "--tls-cert", file+".pem", "--tls-key", file+"-key.pem")
			}
			w.agents[dc] = append(w.agents[dc], &agent{t, host, "127.0.0.1:8500", "127.0.0.1:8600", w.launch(host, program, args...)})
		}
	}
	for _, a := range w.agents["eu"] {
		a.shows("/metrics", `hearsay_links_up{datacenter="us"} 2`)
		a.shows("/metrics", `hearsay_links_up{datacenter="ap"} 2`)
	}
	w.agents["us"][4].shows("/readyz", "200")
	w.agents["ap"][4].shows("/readyz", "200")
	return w
}

// startConsul starts a server and a client in eu and in us, and returns the clients.
func (w *world) startConsul() (eu, us *agent) {
	var clients []*agent
	for d, dc := range names[:2] {
		for i := 2; i < 4; i++ {
			host := w.lab.Host(d*size + i)
			settings := fmt.Sprintf(`disable_update_check = true, ports { http = 9500, dns = 9600 }, retry_interval = "1s", retry_join = ["%s"]`, w.lab.Host(d*size+2).Addr())
			settings += ", dns_config { use_cache = true }" // otherwise each remote query crosses the link
			if i == 2 {
				settings += fmt.Sprintf(`, server = true, bootstrap = true, performance { raft_multiplier = 1 }, retry_interval_wan = "1s", retry_join_wan = ["%s"]`, w.lab.Host(2).Addr())
			}
			a := &agent{t: w.t, host: host, http: "127.0.0.1:9500", dns: "127.0.0.1:9600"}
			a.process = w.launch(host, consul.Path(w.t), "agent", "-node", fmt.Sprint(dc, i), "-datacenter", dc, "-bind", host.Addr().String(), "-data-dir", w.t.TempDir(), "-hcl", settings)
			clients = append(clients, a)
		}
	}
	clients[1].shows("/v1/catalog/nodes", "eu3")
	clients[1].shows("/v1/catalog/nodes?dc=us", "us3")
	return clients[1], clients[3]
}

// request returns "STATUS BODY", and the index.
func (a *agent) request(method, path, body string) (text, index string) {
	req, err := http.NewRequestWithContext(a.t.Context(), method, "http://"+a.http+path, strings.NewReader(body))
	if err != nil {
		return err.Error(), ""
	}
	resp, err := a.host.HTTPClient().Do(req)
	if err != nil {
		return err.Error(), ""
	}
	defer resp.Body.Close()
	got, _ := io.ReadAll(resp.Body) // a part lacks what the caller looks for
	return fmt.Sprint(resp.StatusCode, " ", string(got)), resp.Header.Get("X-Consul-Index")
}

func (a *agent) write(method, path, body string) {
	a.t.Helper()
	if got, _ := a.request(method, path, body); !strings.HasPrefix(got, "200") {
		a.t.Fatalf("%s %s: %s", method, path, got)
	}
}

func (a *agent) shows(path, want string) {
	a.t.Helper()
	await(a.t, want, 50*time.Millisecond, func() string { got, _ := a.request("GET", path, ""); return got })
}

func (a *agent) offer(service string, port int) {
	a.t.Helper()
	a.write("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": %q, "Port": %d, "Check": {"TTL": "1h", "Status": "passing"}}`, service, port))
}

func (a *agent) metric(name string) (sum float64) {
	text, _ := a.request("GET", "/metrics", "")
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, name) {
			n, _ := strconv.ParseFloat(strings.Fields(line)[1], 64)
			sum += n
		}
	}
	return sum
}
