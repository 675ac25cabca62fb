package overload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	pollEvery = 100 * time.Millisecond
	// answerWithin bounds the forming of a cluster, and the questions after a run.
	answerWithin = time.Minute
)

// node is a process of any system.
type node interface {
	// ready reports whether the node lists so many live members, and takes and delivers messages.
	ready(ctx context.Context, members int) bool
	// publish broadcasts a payload. An error means that the node has refused it.
	publish(ctx context.Context, payload []byte) error
	// deaths returns how often the node has taken another for dead.
	deaths(ctx context.Context) (int, error)
}

// starter starts the node with an index, which joins the first.
type starter func(ctx context.Context, c *cluster, index int) (node, error)

func (s *settings) starter(name string) starter {
	return map[string]starter{
		"hearsay": hearsayStarter(s.program), "other": hearsayStarter(s.other), "consul": consulStarter(s.consul), "memberlist": startMemberlist,
	}[name]
}

// cluster is the nodes of a lab.
type cluster struct {
	lab    *netlab.Lab
	hosts  int
	dir    string
	ledger *ledger
	fail   context.CancelCauseFunc // ends the measurement, and its processes

	nodes   []node
	pids    []int
	quotas  []quota
	running sync.WaitGroup // the processes
}

func newCluster(hosts int, l *ledger) (*cluster, error) {
	lab, err := netlab.New(netlab.Quiet{}, hosts)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "overload")
	if err != nil {
		return nil, errors.Join(err, lab.Close())
	}
	return &cluster{lab: lab, hosts: hosts, dir: dir, ledger: l}, nil
}

func (c *cluster) close() error {
	c.fail(nil)
	c.running.Wait()
	errs := []error{c.lab.Close(), os.RemoveAll(c.dir)}
	for _, q := range c.quotas {
		errs = append(errs, q.remove())
	}
	return errors.Join(errs...)
}

// form returns when all nodes are ready.
func (c *cluster) form(ctx context.Context, start starter) error {
	for i := range c.hosts {
		n, err := start(ctx, c, i)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	for i, n := range c.nodes {
		if err := harness.Until(ctx, pollEvery, fmt.Sprintf("node %d is ready", i), func() bool { return n.ready(ctx, c.hosts) }); err != nil {
			return err
		}
	}
	return nil
}

// launch starts the process of a node, and passes on the lines that it prints. Its end fails the measurement.
func (c *cluster) launch(cmd *exec.Cmd, said func(line string)) error {
	var last string
	cmd.Stdout = launch.Lines(func(line string) {
		last = line
		said(line)
	})
	cmd.Stderr = cmd.Stdout
	p, err := launch.Start(cmd)
	if err != nil {
		return err
	}
	index := len(c.pids)
	c.pids = append(c.pids, p.Pid())
	c.running.Go(func() {
		status := p.Wait()
		c.fail(errors.Join(fmt.Errorf("node %d has ended after %q", index, last), status))
	})
	return nil
}

// throttle gives each node a quota of its own.
func (c *cluster) throttle(cpus float64) error {
	for i, pid := range c.pids {
		q, err := newQuota(cgroupRoot, i, cpus)
		if err != nil {
			return err
		}
		c.quotas = append(c.quotas, q)
		if err := q.add(pid); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) sample() (sample, error) {
	s := sample{at: time.Now(), counts: c.ledger.read(), own: cpuOf(os.Getpid())}
	for i, pid := range c.pids {
		sent, err := c.lab.Host(i).Sent()
		if err != nil {
			return s, err
		}
		s.sent += sent
		s.cpu += cpuOf(pid)
	}
	return s, nil
}

// cpuOf returns the CPU time of the threads that a process has now.
func cpuOf(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, name := range threads {
		var used time.Duration
		text, _ := os.ReadFile(name)          // the thread may have ended,
		_, _ = fmt.Sscan(string(text), &used) // and then counts as 0
		sum += used
	}
	return sum
}

// deaths are all false, since no node ends.
func (c *cluster) deaths(ctx context.Context) (sum int, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	for i, n := range c.nodes {
		deaths, err := n.deaths(ctx)
		if err != nil {
			return 0, fmt.Errorf("count the deaths at node %d: %w", i, err)
		}
		sum += deaths
	}
	return sum, nil
}
