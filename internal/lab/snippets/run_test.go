//go:build unix

package snippets

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// patience only ends a test that hangs. Every step waits for output or for a process to exit.
const patience = 2 * time.Minute

var (
	terminalBlock = regexp.MustCompile("(?ms)^```console\n\\$ go run \\. ([^\n]*)\n(.*?)^```")
	address       = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	gracefulLeave = regexp.MustCompile(`member left .*reason=goodbye`)
)

func TestTheProgramOfTheREADMESpreadsAWriteAndLeaves(t *testing.T) {
	testsize.Medium(t)
	terminals := terminalsOf(t, "README.md", 2)
	alice, bob := terminals[0], terminals[1]

	alice.start(t)
	bob.start(t)
	alice.awaitOutput(t)
	bob.awaitOutput(t)

	bob.stop(t, os.Interrupt)
	alice.awaitLeaves(t, 1)
	alice.stop(t, os.Interrupt)
}

func TestTheFirstEmbeddingProgramCountsItsStartsAndLeaves(t *testing.T) {
	testsize.Medium(t)
	terminals := terminalsOf(t, "docs/embedding.md", 3)
	first, second, restarted := terminals[0], terminals[1], terminals[2]

	first.start(t)
	second.start(t)
	second.stop(t, os.Interrupt)
	first.awaitLeaves(t, 1)

	restarted.start(t)
	restarted.stop(t, syscall.SIGTERM)
	first.awaitLeaves(t, 2)
	first.stop(t, os.Interrupt)
}

// A terminal is one run of a page's program.
type terminal struct {
	cmd     *exec.Cmd
	want    string          // the output that the page shows
	process *launch.Process // nil before start
}

// terminalsOf builds the first program of a page, and returns the runs that the page shows.
// Their commands use reserved ports in place of the ports on the page.
func terminalsOf(t *testing.T, page string, count int) []*terminal {
	t.Helper()
	testsize.Slow(t)
	content, err := os.ReadFile(filepath.Join(root, page))
	must(t, err)
	source := blocks.FindSubmatch(content)
	runs := terminalBlock.FindAllStringSubmatch(string(content), -1)
	if source == nil || len(runs) != count {
		t.Fatalf("%s shows %d runs, want a program and %d runs", page, len(runs), count)
	}
	program := build(t, source[1])

	reserved := make(map[string]string)
	reserve := func(addr string) string {
		if reserved[addr] == "" {
			reserved[addr] = ports.Addr(t)
		}
		return reserved[addr]
	}
	var terminals []*terminal
	for _, run := range runs {
		args := strings.Fields(address.ReplaceAllStringFunc(run[1], reserve))
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir = filepath.Dir(program)
		terminals = append(terminals, &terminal{cmd: cmd, want: run[2]})
	}
	return terminals
}

// build compiles a program in a temporary directory, and returns the path of the executable.
func build(t *testing.T, source []byte) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "app")
	must(t, os.WriteFile(program+".go", source, 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", root, "-o", program, program+".go").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// start runs the command, and waits for its first line of output, as a reader would.
func (term *terminal) start(t *testing.T) {
	t.Helper()
	term.process = launch.ForTest(t, term.cmd)
	term.await(t, "a first line", func() bool { return strings.Contains(term.process.Stdout.String(), "\n") })
}

// awaitOutput waits until the node has printed as many lines as the page shows.
func (term *terminal) awaitOutput(t *testing.T) {
	t.Helper()
	term.await(t, "all lines of the page", func() bool {
		return strings.Count(term.process.Stdout.String(), "\n") >= strings.Count(term.want, "\n")
	})
}

// awaitLeaves waits until the node has logged the given number of graceful leaves by its peers.
func (term *terminal) awaitLeaves(t *testing.T, count int) {
	t.Helper()
	term.await(t, "that its peer has left", func() bool {
		return len(gracefulLeave.FindAllString(term.process.Stderr.String(), -1)) >= count
	})
}

func (term *terminal) await(t *testing.T, what string, printed func() bool) {
	t.Helper()
	must(t, launch.Await(t.Context(), patience, 5*time.Millisecond, func() error {
		if !term.process.Running() {
			t.Fatalf("%s has exited by itself", term.cmd)
		}
		if !printed() {
			return fmt.Errorf("%s has not printed %s", term.cmd, what)
		}
		return nil
	}))
}

// stop sends a signal, and checks that the node exits successfully with exactly the output on the page.
func (term *terminal) stop(t *testing.T, signal os.Signal) {
	t.Helper()
	must(t, term.process.Signal(signal))
	code, err := term.process.ExitCode(patience)
	must(t, err)
	if code != 0 {
		t.Fatalf("%s: exit code %d after the signal %q", term.cmd, code, signal)
	}
	if got := term.process.Stdout.String(); got != term.want {
		t.Errorf("%s printed %q, but the page shows %q", term.cmd, got, term.want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
