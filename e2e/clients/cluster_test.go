package clients

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// binary is the agent, built once for all tests.
var binary = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "hearsay-clients")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "hearsay")
	build := exec.Command("go", "build", "-o", path, "./cmd/hearsay")
	build.Dir = filepath.Join("..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w: %s", err, out)
	}
	return path, nil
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

// launch runs a program until the test ends.
func launch(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	run := exec.Command(name, args...)
	run.Stderr = t.Output()
	must(t, run.Start())
	t.Cleanup(func() {
		_ = run.Process.Kill()
		_ = run.Wait() // it was killed
	})
	return run
}

// agent is a process of the cluster.
type agent struct {
	t       *testing.T
	name    string
	args    []string
	cmd     *exec.Cmd
	gossip  string
	http    string
	dns     string
	log     *bytes.Buffer
	client  *api.Client
	host    *netlab.Host // where it runs; nil: on this one
	program string       // empty: that of the checkout
}

var announced = regexp.MustCompile(`gossip (\S+)\s+http ([^\s,]+)`)

// start runs the agent. On a restart it uses the same addresses as before.
func (a *agent) start() {
	a.t.Helper()
	path, err := binary()
	if err != nil {
		a.t.Fatal(err)
	}
	path = cmp.Or(a.program, path)
	args := append([]string{"agent", "--name", a.name, "--network", "local"}, a.args...)
	if a.cmd = exec.Command(path, args...); a.host != nil {
		a.cmd = a.host.Command(context.Background(), path, args...)
	}
	a.log = &bytes.Buffer{}
	a.cmd.Stderr = a.log
	out, err := a.cmd.StdoutPipe()
	if err != nil {
		a.t.Fatal(err)
	}
	if err := a.cmd.Start(); err != nil {
		a.t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	found := announced.FindStringSubmatch(line)
	if err != nil || found == nil {
		a.t.Fatalf("%s: %q, %v: %s", a.name, line, err, a.log)
	}
	a.gossip, a.http = found[1], found[2]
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
			a.t.Logf("%s:\n%s", a.name, a.log)
		}
	})
	must(a.t, a.client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		ID: "web-" + a.name, Name: "web", Port: port, Tags: []string{"v1", a.name}, Meta: map[string]string{"rack": "r1"},
		Check: &api.AgentServiceCheck{CheckID: "alive-" + a.name, TTL: "1h", Status: api.HealthPassing},
	}))
}

func (a *agent) kill() {
	a.signal(syscall.SIGCONT)
	a.signal(syscall.SIGKILL)
	_ = a.cmd.Wait() // it was killed
}

func (a *agent) signal(s syscall.Signal) {
	if err := a.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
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
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	got := ask()
	for got != want {
		if ctx.Err() != nil {
			t.Fatalf("%s: %s, want %s", what, got, want)
		}
		pause(ctx, 100*time.Millisecond)
		got = ask()
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
