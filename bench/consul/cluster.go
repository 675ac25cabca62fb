// Package consul measures real agents beside those of Consul.
package consul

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
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// settings are those of one measurement.
type settings struct {
	hearsay, consul        string // programs
	agents, keys, services int
	dir                    string
}

// workload completes a workload with the flags for the programs, and with a directory for each measurement.
func (s *settings) workload(w harness.Workload, measure func(*harness.Figures) error) harness.Workload {
	w.Systems, w.Nodes, w.Isolated = []string{"hearsay"}, []int{10}, true
	own := w.Flags
	w.Flags = func(flags *flag.FlagSet) {
		flags.StringVar(&s.hearsay, "program", "", "the `file` of hearsay to measure (default: that of this checkout)")
		flags.StringVar(&s.consul, "consul", "", "the `file` of Consul, which needs 6 nodes or more (default: leave it out)")
		own(flags)
	}
	w.Build = func(ctx context.Context, j harness.Job) (err error) {
		if s.hearsay == "" {
			_, err = harness.Output(exec.CommandContext(ctx, "go", "build", "-C", "..", "-o", j.Program, "./cmd/hearsay"))
		}
		return err
	}
	w.Measure = func(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
		s.hearsay, s.agents = cmp.Or(s.hearsay, j.Program), j.Nodes
		if s.dir, err = os.MkdirTemp("", "agents"); err != nil {
			return err
		}
		if _, err = harness.Output(exec.CommandContext(ctx, s.hearsay, "init", "--dir", filepath.Join(s.dir, "secret"))); err == nil {
			err = measure(f)
		}
		return errors.Join(err, os.RemoveAll(s.dir))
	}
	return w
}

// cluster is the agents of one system.
type cluster struct {
	of      *settings
	name    string
	network string // of the agents' addresses, without the last number
	url     string // of the last agent, which is no server of Consul
	durable string // the query that makes a write durable
	agents  []*exec.Cmd
}

// host returns the address of an agent, counted from 0.
func (c *cluster) host(i int) string { return fmt.Sprint(c.network, i+1) }

// at returns the URL of an agent.
func (c *cluster) at(i int) string { return "http://" + c.host(i) + ":8500" }

func (c *cluster) start(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	if err := cmd.Start(); err != nil {
		return err
	}
	c.agents = append(c.agents, cmd)
	return nil
}

func (c *cluster) stop() {
	for _, cmd := range c.agents {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
}

func (c *cluster) startHearsay(dir string, n int) error {
	c.name, c.network, c.durable = "hearsay", "127.0.1.", "?copies=3"
	c.url = c.at(n - 1)
	for range n {
		if err := c.addHearsay(dir); err != nil {
			return err
		}
	}
	return await(func() error { return request("GET", c.url+"/readyz", nil) })
}

// addHearsay starts one more agent.
func (c *cluster) addHearsay(dir string) error {
	data, err := os.MkdirTemp(dir, "hearsay")
	if err != nil {
		return err
	}
	i, host := len(c.agents), c.host(len(c.agents))
	args := []string{
		"agent", "--name", fmt.Sprint("n", i+1), "--secret", filepath.Join(dir, "secret"), "--data", data,
		"--bind", host + ":7946", "--http", host + ":8500", "--dns", host + ":8600",
	}
	if i > 0 {
		args = append(args, "--join", c.host(0)+":7946")
	}
	return c.start(c.of.hearsay, args...)
}

func (c *cluster) startConsul(dir string, n int) (err error) {
	c.name, c.network = "Consul", "127.0.2."
	c.url = c.at(n - 1)
	for i := 1; i <= n && err == nil; i++ {
		host := c.host(i - 1)
		args := []string{
			"agent", "-node", fmt.Sprint("n", i), "-data-dir", filepath.Join(dir, host), "-bind", host, "-client", host, "-retry-join", "127.0.2.1",
			"-retry-interval", "1s", "-hcl", "disable_update_check = true", "-hcl", "performance { raft_multiplier = 1 }",
		}
		if i <= servers {
			args = append(args, "-server", "-bootstrap-expect", fmt.Sprint(servers))
		}
		err = c.start(c.of.consul, args...)
	}
	if err != nil {
		return err
	}
	return await(func() error { return request("PUT", c.url+"/v1/kv/beat", nil) })
}

// cost is what the agents of a cluster have used so far.
type cost struct {
	cpu  time.Duration
	disk int64 // bytes that the kernel has to write for them
}

func (c *cluster) cost() (sum cost) {
	for _, cmd := range c.agents {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", cmd.Process.Pid))
		for _, name := range threads {
			sum.cpu += time.Duration(numberIn(name, ""))
		}
		sum.disk += numberIn(fmt.Sprintf("/proc/%d/io", cmd.Process.Pid), "\nwrite_bytes:")
	}
	return sum
}

func (c *cluster) since(before cost) cost {
	now := c.cost()
	return cost{now.cpu - before.cpu, now.disk - before.disk}
}

// numberIn returns the number behind a label in a file; 0 if the thread or process is gone.
func numberIn(file, label string) (n int64) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), label)
	_, _ = fmt.Sscan(rest, &n)
	return n
}

func request(method, url string, body []byte) error {
	_, _, err := exchange(method, url, body)
	return err
}

// exchange returns the body and the index of a response with the status 200.
func exchange(method, url string, body []byte) (text []byte, index string, err error) {
	r, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
	}
	return text, response.Header.Get("X-Consul-Index"), err
}

// await repeats a call until it succeeds, for ten minutes at most.
func await(call func() error) (err error) {
	for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if err = call(); err == nil {
			break
		}
	}
	return err
}
