package clients

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/consul"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// TestTheGuideMovesAClusterWithoutAFailedCall runs the commands of docs/from-consul.md on three hosts
// with a real Consul. Only /etc and the data directory are replaced, by directories of each host.
func TestTheGuideMovesAClusterWithoutAFailedCall(t *testing.T) {
	netlab.Require(t)
	lab, err := netlab.New(t, 3)
	must(t, err)
	g := guideOf(t)
	var hosts []*movingHost
	for i := range 3 {
		hosts = append(hosts, newMovingHost(t, lab, i))
	}
	first, apps := hosts[0], hosts[1:]
	await(t, "Consul's nodes", "3", func() string { nodes, _, _ := first.old.Catalog().Nodes(nil); return fmt.Sprint(len(nodes)) })
	fillConsul(t, first)
	for _, h := range apps {
		h.register(h.old)
		h.reportTo(h.old)
	}
	// One reader moves in step 5. The other is an application that stays with Consul until all others
	// have moved.
	early, late := &caller{host: hosts[1]}, &caller{host: hosts[2]}
	for _, c := range []*caller{early, late} {
		c.use("127.0.0.1:8500", "127.0.0.1:8600")
		await(t, "the first calls", "<nil>", func() string { return fmt.Sprint(c.callAll(t.Context())) })
	}
	stopEarly, stopLate := early.run(t), late.run(t)

	g.run(hosts, "hearsay migrate check")
	if settings, err := os.ReadFile(first.path("/hearsay.toml")); !strings.Contains(string(settings), "forget-dead-after = '9h'") {
		t.Errorf("reconnect_timeout is not carried over: %v\n%s", err, settings)
	}
	g.run(hosts, "hearsay init")
	key, err := os.ReadFile(first.path("/etc/hearsay/ring.key"))
	must(t, err)
	for _, h := range apps {
		must(t, os.WriteFile(h.path("/etc/hearsay/ring.key"), key, 0o600))
	}
	g.run(hosts, "hearsay agent")
	for _, h := range hosts {
		await(t, "hearsay's nodes", "3", func() string { nodes, _, _ := h.new.Catalog().Nodes(nil); return fmt.Sprint(len(nodes)) })
	}
	g.run(hosts, "hearsay mirror")
	g.run(hosts, "hearsay kv import")
	g.run(hosts, "hearsay migrate compare")

	address := strings.TrimPrefix(g.next("# for each reader", "CONSUL_HTTP_ADDR")[0], "export CONSUL_HTTP_ADDR=")
	names := "127.0.0.1:" + regexp.MustCompile(`from port 8600 to port (\d+)`).FindStringSubmatch(g.text)[1]
	early.use(address, names)
	early.awaitCalls(t, 10)
	for _, h := range apps {
		h.register(h.new)
		h.reportTo(h.new)
		must(t, h.old.Agent().ServiceDeregister(h.name+"-api"))
		must(t, h.old.Agent().ServiceDeregister(h.name+"-plain"))
		await(t, "the copies in Consul", "2 2", func() string { return passingOf(h.old, "api") + " " + passingOf(h.old, "plain") })
	}
	pause(t.Context(), workerTTL*time.Second) // by then Consul would miss the reports
	late.awaitCalls(t, 10)
	late.use(address, names)
	for _, said := range g.run(hosts, "--once") {
		if said != "mirrored: 0 services\n" {
			t.Errorf("step 6: %q", said)
		}
	}
	for _, h := range hosts {
		h.mirror.stop()
	}
	g.run([]*movingHost{hosts[2], hosts[1], hosts[0]}, "consul leave")
	for _, h := range hosts {
		await(t, "Consul's end", "true", func() string { _, err := h.old.Agent().Self(); return fmt.Sprint(err != nil) })
	}
	early.awaitCalls(t, 10)
	t.Logf("%d and %d rounds of calls", stopEarly(), stopLate())
	if len(g.blocks) > 0 {
		t.Errorf("the guide has further commands: %q", g.blocks)
	}

	// Nothing is left that would expire without the mirror.
	checks, _, err := first.new.Health().State(api.HealthAny, nil)
	must(t, err)
	for _, k := range checks {
		if k.Status != api.HealthPassing || strings.Contains(k.CheckID+k.Notes, "irror") {
			t.Errorf("check %+v", k)
		}
	}
	if nodes, _, err := first.new.Catalog().Nodes(&api.QueryOptions{NodeMeta: map[string]string{"rack": "r2"}}); err != nil || len(nodes) != 1 || nodes[0].Node != "host2" {
		t.Errorf("nodes by node_meta: %v, %v", nodes, err)
	}
}

// guide is the blocks of commands of the page that have not been run.
type guide struct {
	t      *testing.T
	text   string
	blocks []string
}

func guideOf(t *testing.T) *guide {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "from-consul.md"))
	must(t, err)
	g := &guide{t: t, text: string(text)}
	for _, found := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(g.text, -1) {
		g.blocks = append(g.blocks, found[1])
	}
	return g
}

// next returns the commands of the next block, which must have all of some texts.
func (g *guide) next(texts ...string) []string {
	g.t.Helper()
	for _, text := range texts {
		if len(g.blocks) == 0 || !strings.Contains(g.blocks[0], text) {
			g.t.Fatalf("the guide goes on with %q, and not with %s", g.blocks, text)
		}
	}
	lines := strings.Split(g.blocks[0], "\n")
	g.blocks = g.blocks[1:]
	return lines[1:]
}

// run runs the next block where its first line says, and returns what it prints on each host.
func (g *guide) run(hosts []*movingHost, about string) (said []string) {
	g.t.Helper()
	if len(g.blocks) > 0 && strings.HasPrefix(g.blocks[0], "# on one host\n") {
		hosts = hosts[:1]
	}
	lines := g.next("# on ", about)
	for _, h := range hosts {
		out := ""
		for _, line := range lines {
			out += h.shell(line)
		}
		said = append(said, out)
	}
	return said
}

// workerTTL is the TTL of the service worker, in seconds.
const workerTTL = 8

// movingHost has a Consul agent, and a web server that stands for all its services.
type movingHost struct {
	*netlab.Host
	t         *testing.T
	name, dir string
	env       []string
	old, new  *api.Client
	web       *http.Client
	reports   atomic.Pointer[api.Client] // where its applications send TTL reports
	mirror    *job
}

func newMovingHost(t *testing.T, lab *netlab.Lab, i int) *movingHost {
	t.Helper()
	hearsay, err := binary()
	must(t, err)
	h := &movingHost{Host: lab.Host(i), t: t, name: fmt.Sprint("host", i), dir: t.TempDir()}
	h.env = []string{"HEARSAY_DATA=" + h.path("/data"), "PATH=" + filepath.Dir(hearsay) + ":" + filepath.Dir(consul.Path(t)) + ":" + os.Getenv("PATH")}
	h.old, h.new = h.client("127.0.0.1:8500"), h.client("127.0.0.1:9500")
	h.web = h.HTTPClient()
	files := map[string]string{"consul.hcl": fmt.Sprintf(`
		datacenter = "fra1"
		node_name = %q
		node_meta { rack = "r%d" }
		bind_addr = "%s"
		retry_join = ["%s"]
		retry_interval = "200ms"
		reconnect_timeout = "9h"
		server = %v
		bootstrap = %[5]v
		data_dir = %q
		enable_local_script_checks = true
		disable_update_check = true
		performance { raft_multiplier = 1, leave_drain_time = "1ms" }`, h.name, i, h.Addr(), lab.Host(0).Addr(), i == 0, h.path("/consul"))}
	if i > 0 {
		files["web.hcl"] = `service { name = "web", port = 80, tags = ["v1"], check { http = "http://127.0.0.1/", interval = "2s" } }`
		files["more.json"] = fmt.Sprintf(`{"services": [
			{"name": "cache", "port": 80, "weights": {"passing": 3}, "check": {"tcp": "127.0.0.1:80", "interval": "2s"}},
			{"name": "batch", "port": 80, "check": {"args": ["/bin/true"], "interval": "2s"}},
			{"name": "proxy", "port": 80, "check": {"alias_service": "web"}},
			{"name": "worker", "port": 80, "check": {"ttl": "%ds"}, "checks": [{"tcp": "127.0.0.1:80", "interval": "2s"}]}],
			"check": {"id": "port", "tcp": "127.0.0.1:80", "interval": "2s"}}`, workerTTL)
	}
	must(t, errors.Join(os.MkdirAll(h.path("/etc/consul.d"), 0o700), os.MkdirAll(h.path("/etc/hearsay"), 0o700)))
	for name, text := range files {
		must(t, os.WriteFile(h.path("/etc/consul.d/"+name), []byte(text), 0o600))
	}
	var listener net.Listener
	must(t, h.Do(func() (err error) { listener, err = net.Listen("tcp4", ":80"); return err }))
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // until it is closed
	t.Cleanup(func() { _ = server.Close() })
	h.shell("consul agent -config-dir /etc/consul.d -log-level err &")
	return h
}

func (h *movingHost) path(name string) string { return filepath.Join(h.dir, name) }

func (h *movingHost) client(address string) *api.Client {
	c, err := api.NewClient(&api.Config{Address: address, HttpClient: h.HTTPClient()})
	must(h.t, err)
	return c
}

// job is a command in the background.
type job struct{ stop func() }

// shell runs one line as a shell on this host would, and returns its output.
func (h *movingHost) shell(line string) string {
	h.t.Helper()
	if variable, is := strings.CutPrefix(line, "export "); is {
		h.env = append(h.env, variable)
		return ""
	}
	command, background := strings.CutSuffix(strings.ReplaceAll(line, " /etc/", " "+h.path("/etc")+"/"), " &")
	if background {
		command = "exec " + command
	}
	run := h.Command(context.Background(), "bash", "-o", "pipefail", "-c", command)
	var out bytes.Buffer
	run.Dir, run.Env, run.Stdout, run.Stderr = h.dir, h.env, &out, &out
	if background {
		h.background(line, run, &out)
		return ""
	}
	err := run.Run()
	if h.t.Logf("%s$ %s\n%s", h.name, line, &out); err != nil {
		h.t.Fatal(err)
	}
	return out.String()
}

func (h *movingHost) background(line string, run *exec.Cmd, out *bytes.Buffer) {
	p, err := launch.Start(run)
	must(h.t, err)
	j := &job{sync.OnceFunc(func() {
		p.Kill()
		h.t.Logf("%s$ %s\n%s", h.name, line, out)
	})}
	if h.t.Cleanup(j.stop); strings.HasPrefix(line, "hearsay mirror") {
		h.mirror = j
	}
}

// register registers the services that are in no file.
func (h *movingHost) register(with *api.Client) {
	h.t.Helper()
	putJSON(h.t, with, "agent/service/register", `{"ID": "`+h.name+`-api", "Name": "api", "Port": 80, "Meta": {"v": "2"},
		"Checks": [{"HTTP": "http://127.0.0.1/", "Interval": "2s"}, {"CheckID": "heartbeat", "TTL": "1m"}]}`)
	putJSON(h.t, with, "agent/service/register", `{"ID": "`+h.name+`-plain", "Name": "plain", "Port": 80}`)
}

// putJSON sends a body as it is. The types of the client have fields that Consul 1.7.3 refuses.
func putJSON(t *testing.T, c *api.Client, path, body string) {
	t.Helper()
	_, err := c.Raw().Write("/v1/"+path, json.RawMessage(body), nil, nil)
	must(t, err)
}

// reportTo makes the applications with a TTL check report to an agent from now on.
func (h *movingHost) reportTo(agent *api.Client) {
	report := func() error {
		a := h.reports.Load().Agent()
		return errors.Join(a.UpdateTTL("service:worker:2", "", api.HealthPassing), a.UpdateTTL("heartbeat", "", api.HealthPassing))
	}
	first := h.reports.Swap(agent) == nil
	if must(h.t, report()); !first {
		return
	}
	var running sync.WaitGroup
	h.t.Cleanup(running.Wait)
	running.Go(func() {
		for ctx := h.t.Context(); ctx.Err() == nil; pause(ctx, time.Second) {
			_ = report() // a lost report shows as a failed call
		}
	})
}

// fillConsul adds keys and an external node.
func fillConsul(t *testing.T, h *movingHost) {
	t.Helper()
	for key, value := range map[string]string{"app/mode": "dark", "app/": "", "app/blob": "\x00\xff"} {
		_, err := h.old.KV().Put(&api.KVPair{Key: key, Value: []byte(value), Flags: 7}, nil)
		must(t, err)
	}
	putJSON(t, h.old, "catalog/register", `{"Node": "rds", "Address": "`+h.Addr().String()+`", "NodeMeta": {"external-node": "true"},
		"Service": {"ID": "db", "Service": "db", "Port": 80}, "Check": {"CheckID": "db-up", "Name": "up", "ServiceID": "db", "Status": "passing"}}`)
}

func passingOf(c *api.Client, service string) string {
	entries, _, _ := c.Health().Service(service, "", true, nil)
	return strconv.Itoa(len(entries))
}

// caller finds services by HTTP and DNS, and calls them.
type caller struct {
	host   *movingHost
	agent  atomic.Pointer[api.Client]
	names  atomic.Pointer[net.Resolver]
	rounds atomic.Int64
}

func (c *caller) use(address, names string) {
	c.agent.Store(c.host.client(address))
	c.names.Store(&net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return c.host.DialContext(ctx, network, names)
	}})
}

// run calls ten times a second until stop is called, which returns the number of rounds.
func (c *caller) run(t *testing.T) (stop func() int64) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := c.callAll(context.Background()); err != nil {
				t.Errorf("%s, round %d: %v", c.host.name, c.rounds.Load(), err)
			}
			c.rounds.Add(1)
		}
	})
	stop = func() int64 {
		cancel()
		running.Wait()
		return c.rounds.Load()
	}
	t.Cleanup(func() { stop() })
	return stop
}

func (c *caller) awaitCalls(t *testing.T, n int64) {
	t.Helper()
	want := c.rounds.Load() + n
	await(t, "further calls", "true", func() string { return fmt.Sprint(c.rounds.Load() >= want) })
}

func (c *caller) callAll(ctx context.Context) error {
	agent, names := c.agent.Load(), c.names.Load()
	var errs []error
	for _, service := range []string{"web", "cache", "batch", "proxy", "worker", "api", "plain", "db"} {
		entries, _, err := agent.Health().Service(service, "", true, &api.QueryOptions{Datacenter: "fra1"})
		if err != nil || len(entries) == 0 {
			errs = append(errs, errors.Join(fmt.Errorf("%s has no instance", service), err))
			continue
		}
		e := entries[int(c.rounds.Load())%len(entries)]
		errs = append(errs, c.call(ctx, net.JoinHostPort(e.Node.Address, strconv.Itoa(e.Service.Port))))
	}
	for _, name := range []string{"v1.web.service.fra1.consul.", "api.service.consul.", "db.service.consul.", "host1.node.fra1.consul."} {
		found, err := names.LookupNetIP(ctx, "ip4", name)
		if err == nil {
			err = c.call(ctx, found[0].Unmap().String())
		}
		errs = append(errs, err)
	}
	if pair, _, err := agent.KV().Get("app/mode", nil); err != nil || pair == nil || string(pair.Value) != "dark" {
		errs = append(errs, errors.Join(fmt.Errorf("app/mode is %v", pair), err))
	}
	return errors.Join(errs...)
}

func (c *caller) call(ctx context.Context, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := c.host.web.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}
