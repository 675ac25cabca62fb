// Package compat compares compat/memberlist with memberlist, and rolls clusters from one to the other.
// What runs memberlist itself or the tests of other programs needs the flag -long.
//
// The same behavior tests run on both libraries. Over all generated programs, the drop-in must deliver at least
// as much as memberlist, send at most 1.2 times the bytes, and block its callers for no longer. In generated
// histories of stalls, restarts and moves, both must report the same events, except those that memberlist
// reports by chance. The tests of other programs run with no change except a replace directive.
//
// No test is run twice. Those that fail now and then with memberlist itself are listed in known_test.go;
// -original and -count show them.
package compat

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	memberlist = "github.com/hashicorp/memberlist"
	hearsay    = "github.com/hearsay-gossip/hearsay"
)

var (
	long     = flag.Bool("long", false, "run memberlist itself and the programs that embed it, too")
	original = flag.Bool("original", false, "run the suites with memberlist itself, to compare")
)

// needsLong skips a test that can fail by a fault of somebody else's code.
func needsLong(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("it runs memberlist, or another program: -long")
	}
}

// suite is the tests of one package of a program.
type suite struct {
	name    string
	module  string
	version string
	pkg     string // relative to the module
	tests   int    // how many do not skip themselves
}

var suites = []suite{
	{name: "alertmanager", module: "github.com/prometheus/alertmanager", version: "v0.35.0", pkg: "cluster", tests: 13},
	{name: "ckit", module: "github.com/grafana/ckit", version: "v0.0.0-20260226120531-bbed30d6364e", tests: 7},
	{name: "serf", module: "github.com/hashicorp/serf", version: "v0.11.0", pkg: "serf", tests: 110},
	{name: "dskit", module: "github.com/grafana/dskit", version: "v0.0.0-20260909113722-8b24b9af5808", pkg: "kv/memberlist", tests: 73},
	{name: "networkdb", module: "github.com/docker/docker", version: "v28.5.2+incompatible", pkg: "libnetwork/networkdb", tests: 17},
}

func TestSuitesPass(t *testing.T) {
	needsLong(t)
	for _, s := range suites {
		t.Run(s.name, func(t *testing.T) {
			binary, dir := s.build(t)
			t.Parallel() // when all are built: most of their time passes in waiting
			results := run(t, binary, dir)
			maps.DeleteFunc(results, func(_, result string) bool { return result == "SKIP" })
			if len(results) < s.tests {
				t.Errorf("%d tests have run, want %d", len(results), s.tests)
			}
			for test, result := range results {
				switch reason := flaky[test]; {
				case result == "PASS":
				case reason != "":
					t.Logf("%s fails, as it does now and then on memberlist: %s", test, reason)
				default:
					t.Errorf("%s fails; COMPAT_LOGS=DIR keeps its output", test)
				}
			}
		})
	}
}

// build builds the tests of a suite, and returns the binary and the folder to run it in.
func (s suite) build(t *testing.T) (binary, dir string) {
	t.Helper()
	program := s.module + "@" + s.version
	binary = filepath.Join(t.TempDir(), "suite")
	var args []string
	if *original {
		args = []string{"--on", "itself"}
	}
	// vet would look at all that the program imports, too
	onHearsay(t, append(args, program, "test", "-c", "-vet=off", "-o", binary, path.Join(s.module, s.pkg))...)
	return binary, filepath.Join(download(t, program), filepath.FromSlash(s.pkg))
}

// network makes a network of loopback and one private address, which some programs want to
// have. Nothing leaves it.
const network = `ip link set lo up &&
ip link add private type veth peer name other &&
ip addr add 10.77.0.1/24 dev private &&
ip link set private up && ip link set other up &&
ip route add default dev private &&
exec "$0" "$@"`

// run runs the tests of a binary in a network namespace of its own, and returns how each has ended.
func run(t *testing.T, binary, dir string) map[string]string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "--net", "sh", "-c", network, binary, "-test.v", "-test.timeout=4m")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	results := resultsOf(out)
	if err != nil && !slices.Contains(slices.Collect(maps.Values(results)), "FAIL") {
		t.Errorf("%v\n%s", err, out[max(0, len(out)-4000):])
	}
	if dir := os.Getenv("COMPAT_LOGS"); dir != "" {
		write(t, filepath.Join(dir, strings.ReplaceAll(t.Name(), "/", "-")+".log"), string(out))
	}
	return results
}

// resultsOf reads how each test has ended from the output of a verbose run.
func resultsOf(out []byte) map[string]string {
	results := make(map[string]string)
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, len(out)+1)
	for lines.Scan() {
		// output of the program without a newline may come first
		_, rest, found := strings.Cut(lines.Text(), "--- ")
		if !found || strings.HasPrefix(lines.Text(), "    ") {
			continue
		}
		if result, test, ok := strings.Cut(rest, ": "); ok && slices.Contains([]string{"PASS", "FAIL", "SKIP"}, result) {
			test, _, _ = strings.Cut(test, " ")
			results[test] = result
		}
	}
	return results
}

// download returns the folder of a module's source.
func download(t *testing.T, module string) string {
	t.Helper()
	var m struct{ Dir string }
	if err := json.Unmarshal([]byte(command(t, t.TempDir(), "go", "mod", "download", "-json", module)), &m); err != nil {
		t.Fatal(err)
	}
	return m.Dir
}

func absolute(t *testing.T, dir string) string {
	t.Helper()
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// onHearsay runs tools/onhearsay.
func onHearsay(t *testing.T, args ...string) string {
	t.Helper()
	return command(t, ".", "../onhearsay", args...)
}

// command runs a command to its end and returns what it printed.
func command(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &complaints
	cmd.Env = append(os.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, out, complaints.Bytes()))
	}
	return string(out)
}

// checkout returns the root of the repository.
func checkout(t *testing.T) string {
	t.Helper()
	return absolute(t, "../..")
}
