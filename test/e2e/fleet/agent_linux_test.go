package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/member"
)

// build builds the program hearsay with testdata/steps.go.txt, and returns its file.
func build(tb testing.TB) string {
	tb.Helper()
	dir, source := tb.TempDir(), must(filepath.Abs("../../../cmd/hearsay"))
	main, root := must(os.ReadFile(filepath.Join(source, "main.go"))), []byte("context.Background()")
	if !bytes.Contains(main, root) {
		tb.Fatal("main.go has no context to add the hooks to")
	}
	check(os.WriteFile(dir+"/main.go", bytes.Replace(main, root, fmt.Appendf(nil, "timeSteps(%s)", root), 1), 0o600))
	overlay := map[string]map[string]string{"Replace": {
		source + "/main.go": dir + "/main.go", source + "/steps.go": must(filepath.Abs("testdata/steps.go.txt")),
	}}
	check(os.WriteFile(dir+"/overlay.json", must(json.Marshal(overlay)), 0o600))
	if err := launch.Build(tb.Context(), "../../..", dir+"/hearsay", "-overlay", dir+"/overlay.json"); err != nil {
		tb.Fatal(err)
	}
	return dir + "/hearsay"
}

// agent is the process that is measured.
type agent struct {
	tb              testing.TB
	program, dir    string // dir has the secret and the data directory
	bind, http, dns string
	process         *launch.Process

	mu    sync.Mutex
	steps steps
}

// steps are the longest steps of the loop.
type steps struct {
	cpu, wall time.Duration
	in        string // the function of the one with the most CPU time
}

func newAgent(tb testing.TB, program string) *agent {
	tb.Helper()
	a := &agent{tb: tb, program: program, dir: tb.TempDir(), bind: ports.Addr(tb), http: ports.Addr(tb), dns: ports.Addr(tb)}
	tb.Cleanup(func() { a.process.Kill() })
	return a
}

// start starts the agent, and returns when it listens.
func (a *agent) start(f *fleet) {
	cmd := exec.CommandContext(a.tb.Context(), a.program, "agent", "--name", "agent", "--secret", a.dir, "--data", a.dir+"/data",
		"--bind", a.bind, "--http", a.http, "--dns", a.dns, "--join", f.seed.Addr.String(), "--log-level", "warn", "--pprof")
	cmd.Env = slices.DeleteFunc(launch.Environ(), func(v string) bool { return strings.HasPrefix(v, "GO") })
	listening := make(chan launch.Banner, 1)
	cmd.Stderr = os.Stderr
	cmd.Stdout = launch.Lines(func(line string) { // steps may come before the banner
		if said, err := launch.ParseBanner(line); err == nil {
			listening <- said
		} else {
			a.note(line)
		}
	})
	f.locked(func() { // the stand-ins must know the agent before they answer it
		a.process = must(launch.Start(cmd))
		select {
		case said := <-listening:
			f.agent = core.Peer{ID: must(member.ParseNodeID(said.ID)), Addr: netip.MustParseAddrPort(a.bind)}
		case <-a.process.Ended():
			a.tb.Fatal("the agent has not started")
		}
	})
}

// note takes a line of testdata/steps.go.txt.
func (a *agent) note(line string) {
	var s steps
	_, err := fmt.Sscanf(line, "step %d %d %s", &s.cpu, &s.wall, &s.in)
	check(err)
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.cpu > a.steps.cpu {
		a.steps.cpu, a.steps.in = s.cpu, s.in
	}
	a.steps.wall = max(a.steps.wall, s.wall)
}

// longest returns the longest steps since the last call.
func (a *agent) longest() (s steps) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, a.steps = a.steps, steps{}
	return s
}

// patience is how long anything may take.
const patience = 5 * time.Minute

// until polls a condition.
func (a *agent) until(what string, every time.Duration, holds func() bool) {
	notYet := errors.New(what)
	err := launch.Await(a.tb.Context(), patience, every, func() error {
		if !holds() {
			return notYet
		}
		return nil
	})
	if err != nil {
		a.tb.Fatal(err)
	}
}

func (a *agent) get(path string) (status int, index string, body []byte) {
	resp, err := http.DefaultClient.Do(must(http.NewRequestWithContext(a.tb.Context(), http.MethodGet, "http://"+a.http+path, nil)))
	check(err)
	defer resp.Body.Close()
	return resp.StatusCode, resp.Header.Get("X-Consul-Index"), must(io.ReadAll(resp.Body))
}

// worked returns the CPU time of the process.
func (a *agent) worked() (sum time.Duration) {
	for _, file := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", a.process.Pid()))) {
		var d time.Duration
		text, _ := os.ReadFile(file) // the thread may have ended
		_, _ = fmt.Sscan(string(text), &d)
		sum += d
	}
	return sum
}

// memory returns a field of the status of the process, in MB.
func (a *agent) memory(field string) (kB float64) {
	_, rest, _ := strings.Cut(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", a.process.Pid())))), field+":")
	must(fmt.Sscan(rest, &kB))
	return kB * 1024 / 1e6
}

// disk returns the size of the data directory in MB.
func (a *agent) disk() (size float64) {
	check(filepath.WalkDir(a.dir+"/data", func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			size += float64(must(e.Info()).Size()) / 1e6
		}
		return err
	}))
	return size
}
