//go:build unix

package agent

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// valve holds up its users while it is locked.
type valve struct{ sync.RWMutex }

func (v *valve) Write(b []byte) (int, error) {
	v.RLock()
	defer v.RUnlock()
	return len(b), nil
}

// shut returns the function that opens the valve again, which also runs before the agents are closed.
func (v *valve) shut(t *testing.T) (open func()) {
	v.Lock()
	open = sync.OnceFunc(v.Unlock)
	t.Cleanup(open)
	return open
}

// hangAt makes each attempt to open a file hang, by putting a named pipe in its place, until thaw is called.
func hangAt(t *testing.T, path string) (thaw func()) {
	t.Helper()
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := errors.Join(syscall.Mkfifo(pipe, 0o600), os.Symlink(pipe, path+".new"), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() {
		removed := os.Remove(path)
		f, err := os.OpenFile(pipe, os.O_RDWR, 0)
		if err = errors.Join(removed, err, f.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(thaw)
	return thaw
}

// request returns the response of an agent.
func request(t *testing.T, a *Agent, method, path, body string) (status int, header http.Header, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+a.HTTPAddr().String()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, response.Header, string(all)
}

// awaitProblems waits until a list has exactly some codes, apart from those that a busy machine causes.
func awaitProblems(t *testing.T, list func(context.Context) ([]api.AgentProblem, error), want ...api.ProblemCode) []api.AgentProblem {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for last := []api.AgentProblem(nil); ; <-ticker.C {
		all, err := list(ctx)
		if err != nil {
			t.Fatalf("waiting for %v in place of %+v: %v", want, last, err)
		}
		last = slices.DeleteFunc(all, func(p api.AgentProblem) bool { return p.Code == api.ProblemSlow })
		if slices.EqualFunc(last, want, func(p api.AgentProblem, code api.ProblemCode) bool { return p.Code == code }) {
			return last
		}
	}
}

func TestAnAgentWhoseFilesHangGoesOnAndTellsTheOthers(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	var log valve
	dir := secret(t)
	b := start(t, config("b", dir))
	cfg := config("a", dir)
	cfg.Seeds, cfg.DataDir, cfg.AuditLog, cfg.Logger = []string{gossipOf(b)}, t.TempDir(), AuditToLog, slog.New(slog.NewTextHandler(&log, nil))
	a := start(t, cfg)
	await(t, b, has("a", "alive"))

	thaws := []func(){log.shut(t), hangAt(t, filepath.Join(cfg.DataDir, "probe"))}
	request(t, a, http.MethodPut, "/v1/agent/service/register", `{"Name": "web"}`) // makes a line in both logs
	seen := awaitProblems(t, clientOf(t, b).ClusterProblems, api.ProblemDiskHung, api.ProblemAuditLogHung, api.ProblemLogHung)
	if p := seen[0]; p.Node != "a" || !strings.HasSuffix(p.Cause, "probe hangs") || p.Remedy == "" || p.Since.Before(a.begun.Add(-time.Second)) {
		t.Errorf("%+v", p)
	}
	for path, want := range map[string]string{
		"/healthz":         `"code":"disk-hung"`,
		"/readyz":          `"status":"ready"`,
		"/v1/hearsay/self": `"problem":"disk is degraded: write `,
		"/metrics":         `hearsay_problem{code="disk-hung",severity="critical"} 1`,
	} {
		if status, _, text := request(t, a, http.MethodGet, path, ""); status != http.StatusOK || !strings.Contains(text, want) {
			t.Errorf("%s: %d, %.500s", path, status, text)
		}
	}
	if _, header, _ := request(t, a, http.MethodPut, "/v1/kv/k", "v"); !strings.Contains(header.Get(api.ProblemHeader), "hangs") {
		t.Errorf("the response to a write has the headers %v", header)
	}
	hung := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	if err := a.disk.await(t.Context(), hung); err == nil || !strings.Contains(err.Error(), "disk is degraded") {
		t.Errorf("a wait for the disk: %v", err)
	}
	for _, path := range []string{"/v1/catalog/node/a", "/v1/hearsay/meta-of/a"} {
		if _, _, text := request(t, b, http.MethodGet, path, ""); strings.Contains(text, problem.Key) {
			t.Errorf("%s: %s", path, text)
		}
	}

	for _, thaw := range thaws {
		thaw()
	}
	awaitProblems(t, clientOf(t, b).ClusterProblems)
	if value, kept := a.Node().Meta().Get(problem.Key); kept && !strings.Contains(string(value), "slow") {
		t.Errorf("the agent still publishes %q", value)
	}
}

func TestAnAgentWhoseKeyFileHangsStillAnswers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	cfg := config("a", secret(t))
	a := start(t, cfg)
	thaw := hangAt(t, filepath.Join(cfg.SecretDir, "ring.key"))
	seen := awaitProblems(t, clientOf(t, a).Problems, api.ProblemFilesHung)
	if !strings.HasSuffix(seen[0].Cause, "ring.key hangs") {
		t.Error(seen[0].Cause)
	}
	if status, _, text := request(t, a, http.MethodGet, "/v1/hearsay/keys", ""); status != http.StatusOK {
		t.Errorf("keys: %d, %s", status, text)
	}
	thaw()
	awaitProblems(t, clientOf(t, a).Problems)
}

// stalling is a transport whose Send waits for a valve, and with it the loop of the node.
type stalling struct {
	transport.Transport
	valve *valve
}

func (s stalling) Send(to netip.AddrPort, packet []byte) error {
	s.valve.RLock()
	defer s.valve.RUnlock()
	return s.Transport.Send(to, packet)
}

func TestAnAgentWhoseNodeHangsSaysSo(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var sends valve
	network, dir := mem.NewNetwork(mem.Options{}), secret(t)
	var a *Agent
	for _, addr := range []string{"10.0.0.1:7946", "10.0.0.2:7946"} {
		tr, err := network.Listen(netip.MustParseAddrPort(addr))
		if err != nil {
			t.Fatal(err)
		}
		cfg := config("n"+addr[7:8], dir)
		cfg.Prepare = func(c *hearsay.Config) {
			c.Bind, c.Transport, c.Seeds = "", stalling{tr, &sends}, []string{"10.0.0.1:7946"}
		}
		a = start(t, cfg)
	}
	await(t, a, has("n1", "alive"))

	open := sends.shut(t)
	c := clientOf(t, a)
	awaitProblems(t, func(ctx context.Context) ([]api.AgentProblem, error) {
		info, err := c.Info(ctx)
		return info.Problems[:min(len(info.Problems), 1)], err // the data grows old, too
	}, api.ProblemAgentHung)
	if status, _, text := request(t, a, http.MethodGet, "/healthz", ""); status != http.StatusServiceUnavailable || !strings.Contains(text, "agent-hung") {
		t.Errorf("healthz: %d, %s", status, text)
	}
	if _, _, text := request(t, a, http.MethodGet, "/metrics", ""); !strings.Contains(text, `{code="agent-hung",severity="critical"} 1`) {
		t.Errorf("metrics: %.500s", text)
	}
	open()
	awaitProblems(t, c.Problems)
}

func TestDoctorDoesNotReadATokenFromAPipeAgain(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.TokenFile = filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(cfg.TokenFile, []byte("a-token-of-some-length\n"), 0o600))
	a := start(t, cfg)
	must(t, a.recheck(), os.Remove(cfg.TokenFile))
	if err := a.recheck(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the file: %v", err)
	}
	hangAt(t, cfg.TokenFile)
	must(t, a.recheck())
}
