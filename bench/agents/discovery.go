package agents

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

// instancesEach is how many instances of web each agent of Discovery has.
const instancesEach = 2

// Discovery measures what the clients of one service see. It needs wrk and dnsperf.
func Discovery() harness.Workload {
	var s site
	var idle time.Duration
	var onlyReads bool
	return s.workload(harness.Workload{
		Name: "discovery", About: "agents: idle cost, reads, and the time until a failure is known, beside Consul", Nodes: []int{10}, Runs: 3,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.DurationVar(&idle, "idle", 30*time.Second, "pause after the start, and then for how long CPU and traffic are counted")
			flags.BoolVar(&onlyReads, "reads", false, "measure only the reads over HTTP and DNS")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes < 6 {
			return errors.New("want 6 nodes or more")
		}
		err := discovery(ctx, s.startHearsay, idle, onlyReads, f)
		if err == nil && s.consul != "" {
			err = discovery(ctx, s.startConsul, idle, onlyReads, f)
		}
		return err
	})
}

// discovery measures one system, while no other runs. The last agent answers the reads.
func discovery(ctx context.Context, start func(context.Context) (*cluster, error), idle time.Duration, onlyReads bool, f *harness.Figures) error {
	c, err := start(ctx)
	if err != nil {
		return err
	}
	defer kill(c.agents)
	if err := c.offerWeb(ctx, instancesEach); err != nil {
		return err
	}
	if onlyReads {
		return errors.Join(harness.Sleep(ctx, idle), c.reads(ctx, f))
	}
	if err := c.idle(ctx, idle, f); err != nil {
		return err
	}
	times, err := c.healthChanges(ctx, 40, instancesEach, c.last())
	f.Millis(c.name+": health change until a blocking query has it, median", harness.Quantile(times, len(times), 0.5, 0))
	return errors.Join(err, durableWrites(ctx, f, c), c.reads(ctx, f), c.failures(ctx, f))
}

func (c *cluster) idle(ctx context.Context, span time.Duration, f *harness.Figures) error {
	if err := harness.Sleep(ctx, span); err != nil {
		return err
	}
	used := costOf(c.agents...)
	all, err := loopback.Measure(func() error { return harness.Sleep(ctx, span) })
	agentSeconds := span.Seconds() * float64(len(c.agents))
	f.Add(c.name+": idle CPU of an agent", "ms/s", used().cpu.Seconds()*1000/agentSeconds)
	f.Add(c.name+": idle traffic of an agent", "B/s", float64(all.Bytes)/agentSeconds)
	return err
}

// failures kills one agent that is no server of Consul, and stops another.
func (c *cluster) failures(ctx context.Context, f *harness.Figures) error {
	for n, how := range []struct {
		name   string
		signal syscall.Signal
	}{{"killed", syscall.SIGKILL}, {"frozen", syscall.SIGSTOP}} {
		victim, left := c.agents[len(c.agents)-2-n], len(c.agents)-1-n
		took, err := timed(ctx, func() error { return victim.Signal(how.signal) }, []*agent{c.last()}, returns(passing, left*instancesEach))
		if err != nil {
			return err
		}
		f.Add(c.name+": "+how.name+" agent until its instances are out", "s", took[0].Seconds())
		time.Sleep(5 * time.Second)
	}
	return nil
}

// reads asks as fast as the last agent answers. Consul may answer from the cache of that agent.
func (c *cluster) reads(ctx context.Context, f *harness.Figures) error {
	http, httpErr := c.last().askHTTP(ctx, passing+"&cached")
	dns, dnsErr := c.last().askDNS(ctx, "web.service.consul A")
	f.Add(c.name+": reads over HTTP", "/s", http.rate)
	f.Add(c.name+": reads over DNS", "/s", dns.rate)
	return errors.Join(httpErr, dnsErr)
}

// askingSeconds is how long an agent is asked as fast as it answers.
const askingSeconds = 5

// throughput is how many responses an agent gave in a second, and its CPU time for each.
type throughput struct{ rate, cpuMicros float64 }

// askHTTP repeats a request over 16 connections.
func (a *agent) askHTTP(ctx context.Context, path string) (throughput, error) {
	return a.ask(exec.CommandContext(ctx, "wrk", "-t", "1", "-c", "16", "-d", fmt.Sprint(askingSeconds), a.url(path)))
}

// askDNS repeats a query, a name and a type, with 50 open at a time.
func (a *agent) askDNS(ctx context.Context, query string) (throughput, error) {
	queries := filepath.Join(a.dir, "queries")
	if err := os.WriteFile(queries, []byte(query+"\n"), 0o600); err != nil {
		return throughput{}, err
	}
	return a.ask(exec.CommandContext(ctx, "dnsperf", "-s", a.ip, "-p", "8600", "-d", queries, "-l", fmt.Sprint(askingSeconds), "-q", "50", "-e"))
}

var (
	rateLine = regexp.MustCompile(`(?:Requests/sec|Queries per second):\s*([0-9.]+)`)
	failLine = regexp.MustCompile(`Non-2xx|SERVFAIL|NXDOMAIN|REFUSED`)
)

// ask runs wrk or dnsperf.
func (a *agent) ask(cmd *exec.Cmd) (throughput, error) {
	used := costOf(a)
	out, err := cmd.CombinedOutput()
	found := rateLine.FindSubmatch(out)
	if err != nil || found == nil || failLine.Match(out) {
		return throughput{}, errors.Join(fmt.Errorf("%s: %s", cmd, bytes.TrimSpace(out)), err)
	}
	rate, _ := strconv.ParseFloat(string(found[1]), 64) // the pattern has only digits
	return throughput{rate, harness.Per(used().cpu.Microseconds(), rate*askingSeconds)}, nil
}
