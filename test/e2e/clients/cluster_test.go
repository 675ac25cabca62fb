package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// binary is the agent, built once for all tests.
var binary = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "hearsay-clients")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "hearsay")
	return path, launch.Build(context.Background(), "../../..", path)
})

func TestMain(m *testing.M) {
	if os.Getenv(byDNS) != "" {
		printTargetsByDNS()
		return
	}
	if os.Getuid() != 0 {
		fmt.Fprintln(os.Stderr, "these tests need root: Prometheus asks for names on port 53 alone")
		os.Exit(1)
	}
	code := m.Run()
	if path, err := binary(); err == nil {
		_ = os.RemoveAll(filepath.Dir(path))
	}
	os.Exit(code)
}

// tool returns the path of a program that has to be installed.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%v: .ci/run clients installs it", err)
	}
	return path
}

// spawn runs a program until the test ends.
func spawn(t *testing.T, name string, args ...string) *launch.Process {
	t.Helper()
	return launch.ForTest(t, exec.Command(name, args...))
}

// agent is a process of the cluster.
type agent struct {
	t       *testing.T
	name    string
	args    []string
	process *launch.Process
	gossip  string
	http    string
	dns     string
	client  *api.Client
	host    *netlab.Host // where it runs; nil: on this one
	program string       // empty: that of the checkout
}

// start runs the agent. On a restart it uses the same addresses as before.
func (a *agent) start() {
	a.t.Helper()
	path, err := binary()
	if err != nil {
		a.t.Fatal(err)
	}
	path = cmp.Or(a.program, path)
	// Of two values for a flag, the later one counts.
	args := slices.Concat([]string{"agent", "--name", a.name, "--network", "local", "--data", "off"}, a.args)
	cmd := exec.Command(path, args...)
	if a.host != nil {
		cmd = a.host.Command(context.Background(), path, args...)
	}
	p, said, err := launch.Agent(context.Background(), cmd)
	must(a.t, err)
	a.process, a.gossip = p, said.Gossip
	a.http, _, _ = strings.Cut(said.HTTP, ",")
	reach := &api.Config{Address: a.http}
	if a.host != nil {
		reach.HttpClient = a.host.HTTPClient()
	}
	if a.client, err = api.NewClient(reach); err != nil {
		a.t.Fatal(err)
	}
}

// offerWeb starts an agent until the test ends, and registers an instance of web with a TTL check that passes.
func (a *agent) offerWeb(port int) {
	a.t.Helper()
	a.start()
	a.t.Cleanup(func() {
		a.kill()
		if a.t.Failed() {
			a.t.Logf("%s:\n%s", a.name, a.process.Tail())
		}
	})
	must(a.t, a.client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		ID: "web-" + a.name, Name: "web", Port: port, Tags: []string{"v1", a.name}, Meta: map[string]string{"rack": "r1"},
		Check: &api.AgentServiceCheck{CheckID: "alive-" + a.name, TTL: "1h", Status: api.HealthPassing},
	}))
}

func (a *agent) kill() { a.process.Kill() }

func (a *agent) signal(s syscall.Signal) {
	if err := a.process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		a.t.Errorf("%s: %v", a.name, err)
	}
}

// clusterOf starts agents named n1 to n5. Each offers an instance of web, on port 8001 to 8005, with a
// TTL check that passes.
func clusterOf(t *testing.T) []*agent {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if out, err := exec.Command(path, "init", "--dir", secret).CombinedOutput(); err != nil {
		t.Fatalf("init: %v: %s", err, out)
	}
	var all []*agent
	for i := range 5 {
		a := &agent{t: t, name: fmt.Sprintf("n%d", i+1), dns: fmt.Sprintf("127.0.0.%d:53", 31+i)}
		a.args = []string{
			"--bind", fmt.Sprintf("127.0.0.%d:7953", 31+i), "--http", fmt.Sprintf("127.0.0.%d:8553", 31+i), "--dns", a.dns,
			"--secret", secret, "--data", filepath.Join(dir, a.name),
		}
		if i > 0 {
			a.args = append(a.args, "--join", all[0].gossip)
		}
		a.offerWeb(8001 + i)
		all = append(all, a)
	}
	for _, a := range all {
		a.waitForWeb(5)
	}
	return all
}

// waitForWeb waits by blocking queries until the wanted number of instances of web pass, and returns
// their ports.
func (a *agent) waitForWeb(want int) string {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options := (&api.QueryOptions{}).WithContext(ctx)
	for {
		entries, meta, err := a.client.Health().Service("web", "", true, options)
		if err != nil {
			if strings.Contains(err.Error(), "500") && ctx.Err() == nil { // the agent has not synced yet
				pause(ctx, 100*time.Millisecond)
				continue
			}
			a.t.Fatalf("%s: %v", a.name, err)
		}
		if len(entries) == want {
			var ports []string
			for _, e := range entries {
				ports = append(ports, fmt.Sprint(e.Service.Port))
			}
			return strings.Join(ports, " ")
		}
		if ctx.Err() != nil {
			a.t.Fatalf("%s: %d instances pass, want %d", a.name, len(entries), want)
		}
		options.WaitIndex = meta.LastIndex
	}
}

// pause waits between two polls of a program that does not announce changes.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// await polls until ask returns want.
func await(t *testing.T, what, want string, ask func() string) {
	t.Helper()
	must(t, launch.Await(context.Background(), time.Minute, 100*time.Millisecond, func() error {
		if got := ask(); got != want {
			return fmt.Errorf("%s: %s, want %s", what, got, want)
		}
		return nil
	}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
