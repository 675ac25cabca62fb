//go:build e2e && linux

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	// halfLimit bounds each wait of a half failure. It is four times what a step should take.
	halfLimit = 2 * time.Minute
	// halfPeriod is how often a condition is checked. Many clusters run at once.
	halfPeriod = 500 * time.Millisecond
	// writePause is the time between two writes that need a stream.
	writePause = 7 * time.Second
	// proxyPort is where the proxy of each host listens.
	proxyPort = 7000
)

// halfFailure is a fault of the network of the agents a, b, c and d. It strikes c, or the pair of a
// and c. In rules, A and C stand for their addresses.
type halfFailure struct {
	name     string
	firewall netlab.Firewall
	proxy    func(net.Conn) // serves the connections to proxyPort

	problem api.ProblemCode // what hearsay info shows on some agent
	finding string          // part of the line of hearsay doctor on b, from its trials

	old string // the agent that runs the last release, if any
}

func drop(matches ...string) (f netlab.Firewall) {
	for _, m := range matches {
		f.Input = append(f.Input, m+" drop")
	}
	return f
}

func halfFailures() []halfFailure {
	const udp, tcp = " meta l4proto udp", " meta l4proto tcp"
	const toC, fromC, aToC, cToA = "ip daddr C", "ip saddr C", "ip saddr A ip daddr C", "ip saddr C ip daddr A"
	const aboutC, aboutPair = "between c (C:7946) and a, b, d", "between a (A:7946) and c"
	above := func(size string) netlab.Firewall {
		return drop(toC+" meta length > "+size, fromC+" meta length > "+size)
	}
	proxied := func(matches ...string) (f netlab.Firewall) {
		for _, m := range matches {
			f.DNAT = append(f.DNAT, fmt.Sprintf("%s tcp dport %d redirect to :%d", m, gossipPort, proxyPort))
		}
		return f
	}
	return []halfFailure{
		{name: "UDP both ways", firewall: drop(toC+udp, fromC+udp), problem: api.ProblemUDPBlocked, finding: "UDP " + aboutC + " gets no answer"},
		{name: "UDP inbound", firewall: drop(toC + udp), problem: api.ProblemUDPBlocked, finding: "UDP " + aboutC + " gets no answer"},
		{name: "UDP outbound", firewall: drop(fromC + udp), problem: api.ProblemUDPBlocked, finding: "UDP " + aboutC + " gets no answer"},
		{name: "pair", firewall: drop(aToC, cToA), problem: api.ProblemUDPBlocked, finding: "neither UDP nor TCP gets through " + aboutPair},
		{name: "UDP of a pair", firewall: drop(aToC+udp, cToA+udp), problem: api.ProblemUDPBlocked, finding: "UDP " + aboutPair + " gets no answer"},
		{name: "TCP of a pair", firewall: drop(aToC+tcp, cToA+tcp), problem: api.ProblemTCPBlocked, finding: "TCP " + aboutPair + " is dropped"},
		{name: "above 1280 bytes", firewall: above("1280"), problem: api.ProblemLargePacketsLost, finding: aboutC + ", while those of 1280 bytes arrive"},
		{name: "above 1400 bytes", firewall: above("1400"), problem: api.ProblemLargePacketsLost, finding: aboutC + ", while those of 1400 bytes arrive"},
		{
			name: "TCP refused", firewall: netlab.Firewall{Input: []string{fmt.Sprintf("%s tcp dport %d reject with tcp reset", toC, gossipPort)}},
			problem: api.ProblemTCPBlocked, finding: "TCP from a, b, d to c (C:7946) is refused",
		},
		{name: "TCP dropped", firewall: drop(toC+tcp, fromC+tcp), problem: api.ProblemTCPBlocked, finding: "TCP " + aboutC + " is dropped"},
		{
			name: "proxy that closes", firewall: proxied(toC), proxy: func(net.Conn) {},
			problem: api.ProblemTCPBlocked, finding: "TCP from a, b, d to c (C:7946) is accepted and then closed",
		},
		{
			// Only a stream finds this proxy. If c could open streams, the others might keep those and never dial c.
			name: "proxy that waits", firewall: proxied(toC, fromC), proxy: func(c net.Conn) { _, _ = io.Copy(io.Discard, c) },
			problem: api.ProblemTCPBlocked, finding: "TCP " + aboutC + " is accepted and then gets no answer",
		},
		{
			name: "NAT", firewall: netlab.Firewall{
				Input: []string{toC + " ct state new drop"},
				SNAT:  []string{fromC + " meta l4proto { tcp, udp } masquerade to :20000-29999 random"},
			},
			problem: api.ProblemUDPBlocked, finding: "neither UDP nor TCP gets through from a, b, d to c (C:7946)",
		},
		{name: "UDP of an old agent", old: "c", firewall: drop(toC+udp, fromC+udp), problem: api.ProblemUDPBlocked, finding: "UDP " + aboutC + " gets no answer"},
		{name: "TCP of an old agent", old: "c", firewall: drop(toC+tcp, fromC+tcp), problem: api.ProblemTCPBlocked, finding: "TCP " + aboutC + " is dropped"},
	}
}

// TestHalfFailures breaks a part of the network in each way that is known. Data must still reach all
// agents. hearsay info and hearsay doctor must name the fault, and say nothing once it has ended.
func TestHalfFailures(t *testing.T) {
	netlab.Require(t)
	old := lastRelease(t)
	var all sync.WaitGroup
	for _, f := range halfFailures() {
		// The cases mostly wait, so all run at once. t.Parallel would run only one for each CPU.
		all.Go(func() { t.Run(f.name, func(t *testing.T) { f.run(t, old) }) })
	}
	all.Wait()
}

// brokenCluster is one case while it runs.
type brokenCluster struct {
	halfFailure
	t       *testing.T
	lab     *netlab.Lab
	agents  []*agent
	writers []*agent // a and c, so that data has to cross the fault in both directions
	large   string
	since   time.Time // when the firewall was last changed
	written time.Time // when a large value was last written
}

func (f halfFailure) run(t *testing.T, old string) {
	c := f.start(t, old)
	c.await("there are no problems before the fault", c.healthy)

	c.setFirewall(f.firewall)
	for _, w := range c.writers {
		c.write(w)
	}
	c.await("all agents have the data", c.agreed)
	c.await("hearsay info names the fault", c.named)
	c.await("b knows of the problem", func() error { return reports(c.agents[1].ClusterProblems, f.problem) })
	code, findings := c.doctor()
	if !slices.ContainsFunc(findings, func(found api.Finding) bool { return found.Reported && found.Code == f.problem }) {
		t.Errorf("hearsay doctor does not print the problem %s: %+v", f.problem, findings)
	}
	tried := func(found api.Finding) bool {
		return !found.Reported && strings.Contains(found.Cause, c.addressed(f.finding))
	}
	if code != exitFailed || !slices.ContainsFunc(findings, tried) {
		t.Errorf("hearsay doctor exits with %d, and does not find %q: %+v", code, c.addressed(f.finding), findings)
	}

	c.setFirewall(netlab.Firewall{})
	c.await("all agents have the data after the fault", c.agreed)
	c.await("the problems have gone", c.healthy)
	code, findings = c.doctor()
	if f.old != "" {
		findings = slices.DeleteFunc(findings, func(found api.Finding) bool { return found.Code == api.FindingVersionsDiffer })
	}
	if len(findings) > 0 || (f.old == "" && code != exitDone) {
		t.Errorf("after the fault, hearsay doctor exits with %d and finds %+v", code, findings)
	}
}

// starting lets two clusters start at a time. That also keeps the later steps of the cases from all
// needing the CPUs at once.
var starting = make(chan struct{}, 2)

// start starts the cluster. Each writer has two services, whose checks pass.
func (f halfFailure) start(t *testing.T, old string) *brokenCluster {
	starting <- struct{}{}
	defer func() { <-starting }()
	lab, err := netlab.New(t, 4)
	must(t, err)
	plans := members(t, 4)
	for i := range plans {
		p := &plans[i]
		p.name, p.host, p.more = string(rune('a'+i)), lab.Host(i), []string{"--dns", "off"}
		p.bind, p.web = at(p.host, gossipPort), fmt.Sprintf("127.0.0.1:%d", webPort)
		if p.name == f.old {
			p.program = old
		}
	}
	c := &brokenCluster{halfFailure: f, t: t, lab: lab, agents: cluster(t, plans), large: randomText(30_000), since: time.Now()}
	c.writers = []*agent{c.agents[0], c.agents[2]}
	for _, w := range c.writers {
		for _, service := range []string{"first", "last"} {
			must(t, w.Register(t.Context(), api.ServiceRegistration{Name: service, Check: &api.CheckRegistration{TTL: "1h", Status: "passing"}}))
		}
	}
	c.await("all agents have the services", func() error {
		return c.forEach(c.agents, func(a, w *agent) error {
			return errors.Join(hasCheck(a, w, "first", "passing"), hasCheck(a, w, "last", "passing"))
		})
	})
	if f.proxy != nil {
		for i := range plans {
			serveProxy(t, lab.Host(i), f.proxy)
		}
	}
	return c
}

// serveProxy accepts connections at proxyPort of a host until the test ends.
func serveProxy(t *testing.T, host *netlab.Host, handle func(net.Conn)) {
	var l net.Listener
	must(t, host.Do(func() (err error) {
		l, err = net.Listen("tcp", at(host, proxyPort))
		return err
	}))
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { conn.Close() })
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
}

// randomText returns text that cannot be compressed much.
func randomText(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return text.String()[:size]
}

// addressed puts the addresses of a and c into a rule or a finding.
func (c *brokenCluster) addressed(text string) string {
	a, other := c.lab.Host(0).Addr().String(), c.lab.Host(2).Addr().String()
	return strings.NewReplacer("addr A", "addr "+a, "addr C", "addr "+other, "(A:", "("+a+":", "(C:", "("+other+":").Replace(text)
}

func (c *brokenCluster) setFirewall(f netlab.Firewall) {
	fill := func(rules []string) (filled []string) {
		for _, rule := range rules {
			filled = append(filled, c.addressed(rule))
		}
		return filled
	}
	must(c.t, c.lab.SetFirewall(netlab.Firewall{Input: fill(f.Input), DNAT: fill(f.DNAT), SNAT: fill(f.SNAT)}))
	c.since = time.Now()
}

// await waits for a condition, and logs how long after the last change of the firewall it held.
func (c *brokenCluster) await(what string, check func() error) {
	c.t.Helper()
	slowly := time.NewTicker(halfPeriod)
	defer slowly.Stop()
	await(c.t, halfLimit, what, func() error {
		err := check()
		if err != nil {
			<-slowly.C
		}
		return err
	})
	c.t.Logf("%5.1f s: %s", time.Since(c.since).Seconds(), what)
}

// write makes each kind of change. The last check result comes after a registration that does not fit
// into a datagram.
func (c *brokenCluster) write(w *agent) {
	ctx, name := c.t.Context(), w.plan.name
	c.written = time.Now()
	tags := make([]string, 20)
	for i := range tags {
		tags[i] = randomText(100)
	}
	must(c.t,
		w.ReportCheck(ctx, "service:first", "warning", ""),
		w.Put(ctx, "small/"+name, []byte(name), client.Terms{}),
		w.Put(ctx, "large/"+name, []byte(c.large), client.Terms{}),
		w.Register(ctx, api.ServiceRegistration{Name: "tagged", Tags: tags, Check: &api.CheckRegistration{TTL: "1h", Status: "passing"}}),
		w.ReportCheck(ctx, "service:last", "warning", ""),
	)
}

// forEach calls check for each of some agents with each writer.
func (c *brokenCluster) forEach(agents []*agent, check func(a, w *agent) error) error {
	var errs []error
	for _, a := range agents {
		for _, w := range c.writers {
			errs = append(errs, check(a, w))
		}
	}
	return errors.Join(errs...)
}

// has returns nil if an agent has all that a writer wrote.
func (c *brokenCluster) has(a, w *agent) error {
	hasKey := func(key, want string) error {
		value, err := ask(func(ctx context.Context) ([]byte, error) { return a.Value(ctx, key) })
		if err != nil || string(value) != want {
			return errors.Join(err, fmt.Errorf("%s lacks the key %s", a.plan.name, key))
		}
		return nil
	}
	name := w.plan.name
	return errors.Join(
		hasCheck(a, w, "first", "warning"), hasKey("small/"+name, name), hasKey("large/"+name, c.large),
		hasCheck(a, w, "tagged", "passing"), hasCheck(a, w, "last", "warning"),
	)
}

// hasCheck returns nil if an agent lists the check of a writer's service with a status.
func hasCheck(a, w *agent, service, status string) error {
	instances, err := ask(func(ctx context.Context) ([]api.ServiceEntry, error) { return a.Instances(ctx, service) })
	for _, i := range instances {
		if slices.ContainsFunc(i.Checks, func(c api.HealthCheck) bool {
			return c.Node == w.plan.name && c.CheckID == "service:"+service && c.Status == status
		}) {
			return nil
		}
	}
	return errors.Join(err, fmt.Errorf("%s does not list %s of %s as %s", a.plan.name, service, w.plan.name, status))
}

func (c *brokenCluster) agreed() error { return c.forEach(c.agents, c.has) }

// reports returns nil if a list of problems has one with a code.
func reports(list func(context.Context) ([]api.AgentProblem, error), code api.ProblemCode) error {
	problems, err := ask(list)
	if slices.ContainsFunc(problems, func(p api.AgentProblem) bool { return p.Code == code }) {
		return nil
	}
	return errors.Join(err, fmt.Errorf("no %s in %+v", code, problems))
}

// named returns nil if hearsay info shows the problem on some agent. Meanwhile a goes on writing large
// values: agents test a stream that they do not need only every few minutes.
func (c *brokenCluster) named() error {
	var errs []error
	for _, a := range c.agents {
		err := reports(a.Problems, c.problem)
		if err == nil {
			_, text := c.command(a, "info")
			return contains(text, string(c.problem))
		}
		errs = append(errs, err)
	}
	if time.Since(c.written) > writePause {
		c.written = time.Now()
		must(c.t, c.agents[0].Put(c.t.Context(), "more", []byte(randomText(len(c.large))), client.Terms{}))
	}
	return errors.Join(errs...)
}

// healthy returns nil if all members are alive, and no agent knows of a problem anywhere.
func (c *brokenCluster) healthy() error {
	for _, a := range c.agents {
		problems, err := ask(a.ClusterProblems)
		if err != nil || len(problems) > 0 {
			return errors.Join(err, fmt.Errorf("%s lists %+v", a.plan.name, problems))
		}
	}
	return agree(alive(c.agents...), c.agents...)()
}

// command runs the program on the host of an agent.
func (c *brokenCluster) command(a *agent, args ...string) (code int, stdout string) {
	p := spawn(c.t, a.plan.host, nil, append(args, "--http", a.web)...)
	code = p.exit(c.t, halfLimit)
	if text := p.Stderr.String(); text != "" {
		c.t.Errorf("hearsay %s: %s", args[0], text)
	}
	return code, p.Stdout.String()
}

// doctor runs hearsay doctor on b, whose own paths may all work.
func (c *brokenCluster) doctor() (code int, findings []api.Finding) {
	code, text := c.command(c.agents[1], "doctor", "--json", "--timeout", halfLimit.String())
	var d api.Diagnosis
	must(c.t, json.Unmarshal([]byte(text), &d))
	c.t.Logf("%5.1f s: hearsay doctor has %d findings", time.Since(c.since).Seconds(), len(d.Findings))
	return code, d.Findings
}
