package agents

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Storm measures whether an agent does its other work while clients take all the answers that it can send. It needs dnsperf.
func Storm() harness.Workload {
	var s site
	var watchers int
	var span time.Duration
	return s.workload(harness.Workload{
		Name: "storm", About: "agents: DNS, checks and suspicions while many clients watch a large answer that changes", Nodes: []int{3}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&watchers, "watchers", 1000, "clients that watch an answer of 5 MB")
			flags.DurationVar(&span, "span", 20*time.Second, "for how long it changes ten times a second, without them and with them")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		c, err := s.startHearsay(ctx)
		if err != nil {
			return err
		}
		if err := c.last().fillChecks(ctx); err != nil {
			return err
		}
		return errors.Join(c.storm(ctx, f, 0, span), c.storm(ctx, f, watchers, span))
	})
}

func (c *cluster) storm(ctx context.Context, f *harness.Figures, watchers int, span time.Duration) error {
	a, name := c.last(), fmt.Sprintf("%d watchers: ", watchers)
	var runs checkRuns
	target := httptest.NewServer(&runs)
	defer target.Close()
	service := fmt.Appendf(nil, `{"Name":"web","Port":80,"Check":{"HTTP":%q,"Interval":"1s","Status":"passing"}}`, target.URL)
	if err := send(ctx, "PUT", a.url("/v1/agent/service/register"), service); err != nil {
		return err
	}
	h, err := a.watch(ctx, slices.Repeat([]string{checksPath}, watchers))
	if err != nil {
		return err
	}
	suspicions, errBefore := c.suspicions(ctx)
	before := a.Number("status", "VmRSS:")
	changing, stop := context.WithCancel(ctx)
	changed := make(chan error)
	go func() {
		var err error
		for err == nil && harness.Sleep(changing, 100*time.Millisecond) == nil {
			err = a.setChecks(ctx, 0, 1, int(time.Now().UnixMicro()))
		}
		changed <- err
	}()
	times, errDNS := a.timeDNS(ctx, span)
	stop()
	f.Add(name+"they read", "MB/s", float64(h.bytes.Load())/1e6/span.Seconds())
	f.Millis(name+"DNS, median", harness.Quantile(times, len(times), 0.5, 0))
	f.Millis(name+"DNS, 99th percentile", harness.Quantile(times, len(times), 0.99, 0))
	f.Add(name+"longest time between two runs of a check, at an interval of 1 s", "s", runs.note().Seconds())
	f.Add(name+"memory that the changes add", "MB", float64(a.Number("status", "VmRSS:")-before)/1000)
	after, errAfter := c.suspicions(ctx)
	f.Count(name+"suspicions", after-suspicions)
	_, errHerd := h.stop()
	return errors.Join(<-changed, errBefore, errAfter, errDNS, errHerd)
}

// checkRuns is the target of an HTTP check.
type checkRuns struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

// ServeHTTP implements http.Handler.
func (r *checkRuns) ServeHTTP(http.ResponseWriter, *http.Request) { r.note() }

// note notes a run, and returns the longest time between two.
func (r *checkRuns) note() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.last.IsZero() {
		r.longest = max(r.longest, time.Since(r.last))
	}
	r.last = time.Now()
	return r.longest
}

// suspicions returns how often the agents have suspected a member.
func (c *cluster) suspicions(ctx context.Context) (sum int, err error) {
	for _, a := range c.agents {
		text, _, err := request(ctx, "GET", a.url("/metrics"), nil)
		found := suspicionsLine.FindSubmatch(text)
		if found == nil {
			return 0, errors.Join(errors.New("the metrics have no suspicions"), err)
		}
		count, _ := strconv.Atoi(string(found[1])) // the pattern has only digits
		sum += count
	}
	return sum, nil
}

var (
	suspicionsLine = regexp.MustCompile(`(?m)^hearsay_suspicions_total (\d+)$`)
	queryLine      = regexp.MustCompile(`(?m)^> (?:T |NOERROR .* ([0-9.]+)$)`)
)

// timeDNS returns the times of 200 queries a second; one that is lost counts as 5 s. Another process asks, since this one is
// busy with the answers.
func (a *agent) timeDNS(ctx context.Context, span time.Duration) (times []time.Duration, err error) {
	queries := filepath.Join(a.dir, "queries")
	if err := os.WriteFile(queries, []byte("web.service.consul A\n"), 0o600); err != nil {
		return nil, err
	}
	out, err := harness.Output(exec.CommandContext(ctx, "dnsperf", "-s", a.ip, "-p", "8600", "-d", queries, "-l", fmt.Sprint(span.Seconds()), "-Q", "200", "-v"))
	for _, found := range queryLine.FindAllStringSubmatch(string(out), -1) {
		took, _ := time.ParseDuration(cmp.Or(found[1], "5") + "s") // the pattern has only digits
		times = append(times, took)
	}
	if err == nil && len(times) == 0 {
		err = fmt.Errorf("dnsperf has no answers: %s", out)
	}
	return times, err
}
