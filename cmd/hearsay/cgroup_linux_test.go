package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

var parentCgroup = flag.String("cgroup", "", "`directory` of a cgroup in which a test may make one with a memory limit")

func TestAnAgentRestartsInLessThanTwiceItsStore(t *testing.T) {
	const keys, size, limit = 1000, 100_000, 176 << 20
	a := limitedAgent{t: t, cgroup: memoryCgroup(t, limit), dir: t.TempDir(), http: ports.Addr(t)}
	if out, err := exec.CommandContext(t.Context(), "hearsay", "init", "--dir", a.dir+"/secret").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stop := a.start()
	for i := range keys {
		if _, err := a.request(http.MethodPut, fmt.Sprintf("/v1/kv/%d?copies=1", i), strings.Repeat("v", size)); err != nil {
			t.Fatal(err)
		}
	}
	for _, signal := range []os.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		stop(signal)
		stop = a.start()
		if got, err := a.request(http.MethodGet, "/v1/kv/?recurse", ""); err != nil || got < keys*size*4/3 {
			t.Fatalf("the agent was %v: its export has %d bytes, error %v", signal, got, err)
		}
	}
}

// memoryCgroup returns the directory of a new cgroup of version 1 or 2.
func memoryCgroup(t *testing.T, limit int) string {
	t.Helper()
	if *parentCgroup == "" {
		t.Skip("needs -cgroup")
	}
	dir := filepath.Join(*parentCgroup, fmt.Sprint("hearsay-test-", os.Getpid()))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	set := func(name string, bytes int) (exists bool) {
		file := filepath.Join(dir, name)
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			return false
		}
		if err := os.WriteFile(file, fmt.Append(nil, bytes), 0o600); err != nil {
			t.Fatal(err)
		}
		return true
	}
	if !set("memory.max", limit) && !set("memory.limit_in_bytes", limit) {
		t.Fatalf("%s has no memory controller", dir)
	}
	set("memory.swap.max", 0)
	set("memory.memsw.limit_in_bytes", limit)
	return dir
}

// limitedAgent runs alone in a cgroup.
type limitedAgent struct {
	t                 *testing.T
	cgroup, dir, http string
}

// start returns when the agent is ready.
func (a limitedAgent) start() (stop func(os.Signal)) {
	cmd := exec.CommandContext(a.t.Context(), "sh", "-c", `unset GOGC GOMEMLIMIT; echo $$ >"$0/cgroup.procs" && exec hearsay "$@"`, a.cgroup,
		"agent", "--secret", a.dir+"/secret", "--data", a.dir+"/data", "--bind", "127.0.0.1:0", "--http", a.http, "--dns", "off", "--log-level", "warn")
	p, _, err := launch.Agent(a.t.Context(), cmd)
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(p.Kill)
	err = launch.Await(a.t.Context(), 2*time.Minute, 100*time.Millisecond, func() error {
		_, err := a.request(http.MethodGet, "/readyz", "")
		return err
	})
	if err != nil {
		a.t.Fatalf("%v\n%s", err, p.Tail())
	}
	return p.Stop
}

// request returns the size of a successful response.
func (a limitedAgent) request(method, path, body string) (int64, error) {
	req, err := http.NewRequestWithContext(a.t.Context(), method, "http://"+a.http+path, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s %s: %s", method, path, resp.Status)
	}
	return io.Copy(io.Discard, resp.Body)
}
