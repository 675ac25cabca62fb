package browser

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// agents is the number of agents in the cluster.
const agents = 25

// agent is a process of the cluster.
type agent struct {
	name, gossip, http string
	args               []string
	*launch.Process
}

// cluster builds the program and starts agents in three zones. They stop when the test
// ends.
func cluster(t *testing.T) []*agent {
	t.Helper()
	dir := t.TempDir()
	binary := program(t)
	run(t, dir, binary, "init", "--dir", "secret")
	seed := ""
	var all []*agent
	for i := range agents {
		a := &agent{name: fmt.Sprintf("n%d", i+1)}
		a.args = []string{
			binary, "agent", "--name", a.name, "--network", "local", "--secret", filepath.Join(dir, "secret"), "--data", "off", "--dns", "off",
			"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--zone", []string{"east", "north", "west"}[i%3],
		}
		if seed != "" {
			a.args = append(a.args, "--join", seed)
		}
		a.start(t)
		if seed == "" {
			seed = a.gossip
		}
		all = append(all, a)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s:\n%s", all[0].name, all[0].Tail())
		}
	})
	return all
}

var built = flag.String("hearsay", "", "use this program, and do not build it")

// program builds the command, and returns its path.
func program(t *testing.T) string {
	t.Helper()
	if *built != "" {
		return *built
	}
	binary := filepath.Join(t.TempDir(), "hearsay")
	if err := launch.Build(t.Context(), "../../..", binary); err != nil {
		t.Fatal(err)
	}
	return binary
}

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v: %s", program, strings.Join(args, " "), err, out)
	}
}

// start runs the agent until the test ends. It may be called again after a kill.
func (a *agent) start(t *testing.T) {
	t.Helper()
	p, said, err := launch.Agent(t.Context(), exec.Command(a.args[0], a.args[1:]...))
	if err != nil {
		t.Fatal(err)
	}
	if a.Process == nil { // so that it outlives the pages that are opened later
		t.Cleanup(func() { a.Kill() })
	}
	a.Process, a.gossip, a.http = p, said.Gossip, said.HTTP
}

// put sends a request that has to succeed.
func (a *agent) put(t *testing.T, path, body string) {
	t.Helper()
	a.send(t, http.MethodPut, path, body)
}

func (a *agent) send(t *testing.T, method, path, body string) {
	t.Helper()
	a.expect(t, http.StatusOK, method, path, body)
}

func (a *agent) expect(t *testing.T, status int, method, path, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+a.http+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != status {
		t.Fatalf("%s %s: %s, %v: %s", method, path, answer.Status, err, text)
	}
}
