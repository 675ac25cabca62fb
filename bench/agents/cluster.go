// Package agents measures real agents, alone and beside those of Consul. Each is a process with a
// loopback address of its own, in the network namespace of the measurement.
package agents

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	// servers is how many of Consul's agents are servers. Clients talk to the others, in both systems.
	servers = 3
	// seeds is how many agents of hearsay the others join through.
	seeds = 3
)

// site is one measurement: its programs, its directory, and the agents that it has made.
type site struct {
	hearsay, consul string // programs
	nodes           int
	conns           int // that a client may have open at an agent; 0: the default of each system
	dir             string
	made            []*agent
	job             harness.Job
	lab             *netlab.Lab // has a host for each agent; nil if they use loopback addresses
}

// workload completes a workload. After measure no agent runs. The directory is kept if measure has failed.
func (s *site) workload(w harness.Workload, measure func(context.Context, *harness.Figures) error) harness.Workload {
	own := w.Flags
	w.Systems, w.Isolated = []string{"hearsay"}, true
	w.Flags = func(flags *flag.FlagSet) {
		flags.StringVar(&s.hearsay, "program", "", "the `file` of hearsay to measure (default: that of this checkout)")
		own(flags)
	}
	w.Build = func(ctx context.Context, j harness.Job) error {
		if s.hearsay != "" {
			return nil
		}
		return launch.Build(ctx, "..", j.Program)
	}
	w.Measure = func(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
		s.hearsay, s.nodes = cmp.Or(s.hearsay, j.Program), j.Nodes
		s.job = j
		if s.dir, err = os.MkdirTemp("", "agents"); err != nil {
			return err
		}
		err = measure(ctx, f)
		kill(s.made)
		if err != nil && len(s.made) > 0 {
			return fmt.Errorf("%w; the files of the agents are in %s", err, s.dir)
		}
		return errors.Join(err, os.RemoveAll(s.dir))
	}
	return w
}

// consulFlag adds the flag of a workload that can measure Consul, too.
func (s *site) consulFlag(flags *flag.FlagSet) {
	flags.StringVar(&s.consul, "consul", "", "the `file` of Consul (default: leave it out)")
}

// agent is a host, and the process that runs on it.
type agent struct {
	name, ip, dir   string
	args            []string
	host            *netlab.Host // nil without a lab
	*launch.Process              // nil before the first start
}

// newAgent returns an agent that does not run yet. No two have the same name or address.
func (s *site) newAgent() *agent {
	n := len(s.made)
	a := &agent{name: fmt.Sprintf("n%03d", n), ip: fmt.Sprintf("127.1.%d.%d", n/250%250, n%250+1)}
	if s.lab != nil {
		a.host = s.lab.Host(n)
		a.ip = a.host.Addr().String()
	}
	a.dir = filepath.Join(s.dir, a.name)
	s.made = append(s.made, a)
	return a
}

// command returns a command that runs on the agent's host.
func (a *agent) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	if a.host != nil {
		return a.host.Command(ctx, program, args...)
	}
	return exec.Command(program, args...)
}

func (a *agent) url(path string) string { return "http://" + a.ip + ":8500" + path }

func kill(agents []*agent) {
	for _, a := range agents {
		a.Kill()
	}
}

// cluster is the agents of one system.
type cluster struct {
	*site
	name     string // of the system
	program  string // that new agents of hearsay run
	diskless bool   // they have no data directory
	logged   bool   // they write their logs to files, which count as bytes of the disk
	agents   []*agent
}

// ours returns a cluster of hearsay without agents.
func (s *site) ours() *cluster {
	return &cluster{site: s, name: "hearsay", program: s.hearsay}
}

// last returns the agent that clients talk to, which is no server of Consul.
func (c *cluster) last() *agent { return c.agents[len(c.agents)-1] }

// image is the directory with the ring.key that new agents get.
func (c *cluster) image() string { return filepath.Join(c.dir, "image") }

// form starts a cluster of hearsay with a new ring key.
func (c *cluster) form(ctx context.Context, nodes int) error {
	if err := errors.Join(os.RemoveAll(c.image()), run(ctx, c.program, "init", "--dir", c.image())); err != nil {
		return err
	}
	for range nodes {
		a, err := c.add(ctx)
		if err != nil {
			return err
		}
		c.agents = append(c.agents, a)
	}
	return nil
}

// add starts a new agent of hearsay that joins the cluster, and returns it when it is ready.
func (c *cluster) add(ctx context.Context) (*agent, error) {
	a := c.newAgent()
	secret := filepath.Join(a.dir, "secret")
	a.args = []string{"agent", "--name", a.name, "--secret", secret, "--bind", a.ip + ":7946", "--http", a.ip + ":8500", "--dns", a.ip + ":8600"}
	if c.diskless {
		a.args = append(a.args, "--data", "off")
	} else {
		a.args = append(a.args, "--data", filepath.Join(a.dir, "data"))
	}
	if c.conns > 0 {
		a.args = append(a.args, "--http-max-conns-per-client", fmt.Sprint(c.conns))
	}
	for _, seed := range c.agents[:min(seeds, len(c.agents))] {
		a.args = append(a.args, "--join", seed.ip+":7946")
	}
	if err := launch.CopyRing(c.image(), secret); err != nil {
		return nil, err
	}
	return a, c.start(ctx, a)
}

// start runs an agent of hearsay, and returns when it is ready.
func (c *cluster) start(ctx context.Context, a *agent) error {
	cmd := a.command(ctx, c.program, a.args...)
	if c.logged {
		log, err := os.OpenFile(filepath.Join(a.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer log.Close()
		cmd.Stderr = log
	} else {
		cmd.Stderr, cmd.Env = os.Stderr, append(os.Environ(), "HEARSAY_LOG_LEVEL=error")
	}
	p, _, err := launch.Agent(ctx, cmd)
	if err != nil {
		return err
	}
	a.Process = p
	return await(ctx, "GET", a.url("/readyz"), nil)
}

// startHearsay returns a cluster of hearsay that is ready.
func (s *site) startHearsay(ctx context.Context) (*cluster, error) {
	c := s.ours()
	return c, c.form(ctx, s.nodes)
}

// startConsul returns a cluster of Consul that takes writes.
func (s *site) startConsul(ctx context.Context) (*cluster, error) {
	c := &cluster{site: s, name: "Consul"}
	for i := range s.nodes {
		a := s.newAgent()
		c.agents = append(c.agents, a)
		cmd := a.command(ctx, s.consul, "agent", "-node", a.name, "-data-dir", a.dir, "-bind", a.ip, "-client", a.ip, "-retry-join", c.agents[0].ip,
			"-retry-interval", "1s", "-hcl", "disable_update_check = true", "-hcl", "performance { raft_multiplier = 1 }",
			"-hcl", "dns_config { use_cache = true }")
		if i < servers {
			cmd.Args = append(cmd.Args, "-server", "-bootstrap-expect", fmt.Sprint(min(servers, s.nodes)))
		}
		if s.conns > 0 {
			cmd.Args = append(cmd.Args, "-hcl", fmt.Sprintf("limits { http_max_conns_per_client = %d }", s.conns))
		}
		var err error
		if a.Process, err = launch.Start(cmd); err != nil {
			return nil, err
		}
	}
	return c, await(ctx, "PUT", c.last().url("/v1/kv/beat"), nil)
}

// startBoth returns a cluster of hearsay, and then one of Consul if that was asked for.
func (s *site) startBoth(ctx context.Context) ([]*cluster, error) {
	ours, err := s.startHearsay(ctx)
	if err != nil || s.consul == "" {
		return []*cluster{ours}, err
	}
	theirs, err := s.startConsul(ctx)
	return []*cluster{ours, theirs}, err
}

// each calls do for some agents at the same time.
func each(agents []*agent, do func(*agent) error) error {
	return benchcluster.Together(len(agents), func(i int) error { return do(agents[i]) })
}

// cost is what some agents have used.
type cost struct {
	cpu  time.Duration
	disk int64 // bytes that the kernel has to write for them
}

// costOf returns a function that says what some agents have used since this call.
func costOf(agents ...*agent) func() cost {
	before := costSoFar(agents...)
	return func() cost {
		now := costSoFar(agents...)
		return cost{now.cpu - before.cpu, now.disk - before.disk}
	}
}

func costSoFar(agents ...*agent) (sum cost) {
	for _, a := range agents {
		sum.cpu += a.CPU()
		sum.disk += a.Number("io", "\nwrite_bytes:")
	}
	return sum
}

// proc returns the path of a file that Linux keeps about the process.
func (a *agent) proc(name string) string { return fmt.Sprintf("/proc/%d/%s", a.Pid(), name) }

// run runs a program to its end.
func run(ctx context.Context, program string, args ...string) error {
	_, err := harness.Output(exec.CommandContext(ctx, program, args...))
	return err
}

// patient is the client of all requests. It keeps a connection for each of the writers of a load.
var patient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: manyClients}, Timeout: time.Minute}

// statusError is an HTTP status other than 200.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("%d %s", int(e), http.StatusText(int(e))) }

// request returns the body and the header of a response. Any status but 200 is an error.
func request(ctx context.Context, method, url string, body []byte) ([]byte, http.Header, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	response, err := patient.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %w: %s", method, url, statusError(response.StatusCode), text)
	}
	return text, response.Header, err
}

// send is request for those who need no response.
func send(ctx context.Context, method, url string, body []byte) error {
	_, _, err := request(ctx, method, url, body)
	return err
}

// await repeats a request until it succeeds, for ten minutes at most.
func await(ctx context.Context, method, url string, body []byte) error {
	return launch.Await(ctx, 10*time.Minute, 50*time.Millisecond, func() error { return send(ctx, method, url, body) })
}
