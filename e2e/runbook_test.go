//go:build e2e && linux

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
	"github.com/hearsay-gossip/hearsay/seal"
)

// TestTurningOnTLSAndTokens runs the commands of that section of the manual in a cluster of five,
// while an application on each host uses its agent. No request fails, unless its own agent restarts.
func TestTurningOnTLSAndTokens(t *testing.T) {
	t.Parallel()
	netlab.Require(t)
	steps := commandsOf(t, "securing.md",
		"ca", "certificate", "add", "management token", "policies", "try", "enforce", "status", "expel")
	hosts := packagedHosts(t, 5)
	first, last := hosts[0], hosts[4]
	first.app.readOnly = true // as step 3 asks
	for _, h := range hosts {
		h.app.start(t)
	}
	// each runs a step on one host after the other. All applications make requests in between.
	each := func(step string) {
		for _, h := range hosts {
			h.sh(steps[step], h)
			for _, other := range hosts {
				other.app.awaitRound(t)
			}
		}
	}

	first.sh(steps["ca"], first)
	for _, h := range hosts {
		first.sh(steps["certificate"], h)
	}
	each("add")
	first.sh(steps["management token"], first)
	first.sh(steps["policies"], first)
	for _, h := range hosts {
		await(t, patience, h.name+" takes the token", func() error { return h.try(steps["try"], h) })
		if !strings.Contains(h.agent.stderr.String(), "outcome=would_deny") {
			t.Errorf("%s has not logged the requests without a token", h.name)
		}
		h.app.move(t)
	}
	each("enforce")
	if status := first.sh(steps["status"], first); strings.Count(status, "enforce") < len(hosts) {
		t.Errorf("not all members enforce the rules:\n%s", status)
	}
	for _, h := range hosts {
		for _, command := range []string{"hearsay kv get web/greeting", "hearsay kv put --token-file web.token db/password x"} {
			if err := h.try(command, h); err == nil || !strings.Contains(err.Error(), "Permission denied") {
				t.Errorf("%s: %s: %v", h.name, command, err)
			}
		}
	}

	last.app.stop()
	first.sh(steps["expel"], last)
	first.sh("hearsay kv put --token-file web.token web/after secret", first)
	for _, h := range hosts[:4] {
		await(t, patience, h.name+" has the write", func() error { return h.try("hearsay kv get --token-file web.token web/after", h) })
		await(t, patience, h.name+" no longer lists the expelled host", func() error {
			return h.try("! hearsay members --token-file web.token --state alive | grep $NAME", last)
		})
		h.app.awaitRound(t)
		t.Logf("%s: %d rounds of requests", h.name, h.app.rounds.Load())
	}
	if err := last.try("hearsay kv get --token-file web.token web/after", last); err == nil {
		t.Error("the expelled host has read a later write")
	}
}

// commandsOf returns the blocks of commands in a page of the manual, by the given names.
func commandsOf(t *testing.T, page string, names ...string) map[string]string {
	t.Helper()
	manual, err := os.ReadFile(filepath.Join("..", "docs", page))
	must(t, err)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(manual), -1)
	if len(blocks) != len(names) {
		t.Fatalf("%q has %d blocks of commands, want %q", page, len(blocks), names)
	}
	all := make(map[string]string)
	for i, name := range names {
		all[name] = blocks[i][1]
	}
	return all
}

// packagedHost is a host whose agent runs as the package installs it, on the default ports.
type packagedHost struct {
	t     *testing.T
	name  string
	net   *netlab.Host
	etc   string // stands for /etc/hearsay
	home  string // where commands run; all hosts share it, so files need not be copied
	agent *process
	app   *application
}

func packagedHosts(t *testing.T, n int) (all []*packagedHost) {
	t.Helper()
	lab, err := netlab.New(t, n)
	must(t, err)
	ring, err := os.ReadFile(filepath.Join(newRing(t), seal.RingFile))
	must(t, err)
	home := t.TempDir()
	for i := range n {
		h := &packagedHost{t: t, name: fmt.Sprint("web-", i+1), net: lab.Host(i), etc: private(t), home: home}
		settings := fmt.Appendf(nil, "name = %q\nadvertise = \"%s\"\njoin = [\"%s\", \"%s\"]\ndata = %q\n",
			h.name, h.net.Addr(), lab.Host(0).Addr(), lab.Host(1).Addr(), private(t))
		must(t, os.WriteFile(filepath.Join(h.etc, seal.RingFile), ring, 0o600), os.WriteFile(filepath.Join(h.etc, "hearsay.toml"), settings, 0o644))
		h.app = &application{host: h}
		h.start()
		all = append(all, h)
	}
	for _, h := range all {
		await(t, patience, h.name+" takes a service", func() error { return h.try("hearsay info --ready && hearsay register web --port 80", h) })
	}
	return all
}

// start returns when the agent has started, as systemctl does.
func (h *packagedHost) start() {
	h.t.Helper()
	h.agent = launch(h.t, h.net, nil, "agent", "--config", filepath.Join(h.etc, "hearsay.toml"), "--secret", h.etc)
	await(h.t, patience, h.name+" has started", func() error {
		if h.agent.stdout.String() == "" {
			return errors.New(h.agent.tail())
		}
		return nil
	})
}

// sh runs a block of commands on the host, with $NAME and $ADDR of a host, and returns the output. It
// plays the part of systemctl.
func (h *packagedHost) sh(block string, about *packagedHost) string {
	h.t.Helper()
	before, after, restarts := strings.Cut(block, "systemctl restart hearsay\n")
	before, reloads := strings.CutSuffix(before, "systemctl reload hearsay\n")
	out, err := h.bash(before, about)
	must(h.t, err)
	if reloads {
		must(h.t, h.agent.cmd.Process.Signal(syscall.SIGHUP))
		await(h.t, patience, h.name+" has reloaded", func() error {
			if !strings.Contains(h.agent.stderr.String(), "reloaded:") {
				return errors.New(h.agent.tail())
			}
			return nil
		})
	}
	if restarts {
		h.app.busy.Lock() // requests to this agent fail until the block has ended
		defer h.app.busy.Unlock()
		must(h.t, h.agent.cmd.Process.Signal(syscall.SIGTERM))
		if code := h.agent.exit(h.t, patience); code != exitDone {
			h.t.Errorf("%s has ended with %d", h.name, code)
		}
		h.start()
		must(h.t, h.try(after, about))
	}
	return out
}

func (h *packagedHost) try(commands string, about *packagedHost) error {
	_, err := h.bash(commands, about)
	return err
}

func (h *packagedHost) bash(commands string, about *packagedHost) (string, error) {
	here := strings.NewReplacer("/etc/hearsay", h.etc, "-g hearsay", fmt.Sprint("-g ", os.Getgid()))
	cmd := h.net.Command(h.t.Context(), "bash", "-eo", "pipefail", "-c", here.Replace(commands))
	cmd.Dir = h.home
	cmd.Env = []string{"NAME=" + about.name, "ADDR=" + about.net.Addr().String(), "PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %s: %w\n%s", h.name, commands, err, out)
	}
	return string(out), err
}

// application makes requests to the agent of its host, over HTTP and DNS.
type application struct {
	host   *packagedHost
	rounds atomic.Int64
	stop   func()

	busy     sync.Mutex // held for a round; guards what follows
	client   *client.Client
	readOnly bool
}

func (a *application) start(t *testing.T) {
	t.Helper()
	var err error
	a.client, err = client.New("127.0.0.1:8500", client.Options{HTTP: a.through(new(http.Transport))})
	must(t, err)
	await(t, patience, a.host.name+" answers", a.round)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(pollPeriod)
		defer ticker.Stop()
		for ; ctx.Err() == nil; <-ticker.C {
			if err := a.round(); err != nil && ctx.Err() == nil {
				t.Errorf("%s, round %d: %v", a.host.name, a.rounds.Load(), err)
			}
		}
	})
	a.stop = func() { cancel(); running.Wait() }
	t.Cleanup(a.stop)
}

// through makes a transport connect from the host, anew for each request, so that none meets a
// connection to the agent before its restart.
func (a *application) through(transport *http.Transport) *http.Client {
	transport.DialContext, transport.DisableKeepAlives = a.host.net.DialContext, true
	return &http.Client{Transport: transport}
}

// move makes the application use TLS and its token.
func (a *application) move(t *testing.T) {
	t.Helper()
	token, err := os.ReadFile(filepath.Join(a.host.home, "web.token"))
	must(t, err)
	a.busy.Lock()
	defer a.busy.Unlock()
	a.readOnly = false
	a.client, err = client.New("https://127.0.0.1:8501", client.Options{
		Token: strings.TrimSpace(string(token)), HTTP: a.through(&http.Transport{TLSClientConfig: trusting(t, filepath.Join(a.host.etc, "ca.pem"))}),
	})
	must(t, err)
}

// round makes one request of each kind.
func (a *application) round() error {
	a.busy.Lock()
	defer a.busy.Unlock()
	defer a.rounds.Add(1)
	ctx, cancel := context.WithTimeout(a.host.t.Context(), patience)
	defer cancel()
	var errs []error
	if !a.readOnly {
		errs = append(errs,
			a.client.Put(ctx, "web/"+a.host.name, []byte(time.Now().String()), client.Terms{}),
			a.client.Register(ctx, api.ServiceRegistration{Name: "web", Port: 80}))
	}
	_, err := a.client.Pairs(ctx, "web/")
	errs = append(errs, err)
	instances, err := a.client.Instances(ctx, "web")
	if err == nil && len(instances) == 0 {
		err = errors.New("no instance of web is listed")
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return a.host.net.DialContext(ctx, "tcp", "127.0.0.1:8600")
	}}
	_, unresolved := resolver.LookupNetIP(ctx, "ip4", "web.service.consul.")
	return errors.Join(append(errs, err, unresolved)...)
}

// awaitRound waits for a round that begins after the call.
func (a *application) awaitRound(t *testing.T) {
	t.Helper()
	before := a.rounds.Load()
	await(t, patience, a.host.name+" makes requests", func() error {
		if a.rounds.Load() < before+2 {
			return errors.New("its round has not ended")
		}
		return nil
	})
}

func trusting(t *testing.T, caFile string) *tls.Config {
	t.Helper()
	ca, err := os.ReadFile(caFile)
	must(t, err)
	cfg := &tls.Config{RootCAs: x509.NewCertPool()}
	cfg.RootCAs.AppendCertsFromPEM(ca)
	return cfg
}
