//go:build e2e && linux

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	// pollPeriod is how often a condition is checked: a quarter of the shortest period of the protocol.
	pollPeriod = 50 * time.Millisecond
	// patience bounds each wait that has no limit of its own. It allows for a busy machine.
	patience = 30 * time.Second
)

// failedLogs has the output of the processes of failed tests. It is printed after all tests, so that
// hundreds of lines do not stand between the reason of a failure and the name of the test.
var failedLogs launch.Output

// process is one run of the program under test.
type process struct{ *launch.Process }

// spawn starts the program in a host of a lab, or on this machine if host is
// nil. Its environment has no variables of ours but those in env.
func spawn(t *testing.T, host *netlab.Host, env []string, args ...string) *process {
	t.Helper()
	return spawnProgram(t, binary, host, env, args...)
}

func spawnProgram(t testing.TB, program string, host *netlab.Host, env []string, args ...string) *process {
	t.Helper()
	cmd := exec.Command(program, args...)
	if host != nil {
		cmd = host.Command(context.Background(), program, args...) // the test's context ends before its cleanups
	}
	cmd.Env = append(launch.Environ(), env...)
	p, err := launch.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			fmt.Fprintf(&failedLogs, "%s: hearsay %s (pid %d): %v\n%s\n", t.Name(), strings.Join(args, " "), p.Pid(), p.Wait(), p.Tail())
		}
		if strings.Contains(p.Stderr.String(), "panic: ") {
			t.Errorf("hearsay %s panicked:\n%s", strings.Join(args, " "), p.Tail())
		}
	})
	return &process{p}
}

// exit waits for the process to end by itself and returns its exit code; -1 if
// a signal ended it.
func (p *process) exit(t *testing.T, limit time.Duration) int {
	t.Helper()
	code, err := p.ExitCode(limit)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// command runs the program to its end and returns its exit code and output.
func command(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return commandIn(t, nil, args...)
}

// commandIn is command with more variables in the environment.
func commandIn(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	p := spawn(t, nil, env, args...)
	code = p.exit(t, patience)
	return code, p.Stdout.String(), p.Stderr.String()
}

// succeed runs the program and returns its output; it must exit with 0.
func succeed(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := command(t, args...)
	if code != 0 {
		t.Fatalf("hearsay %s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout
}

// await polls check until it returns nil, and returns how long that took. After limit it fails the
// test with the last error.
func await(t testing.TB, limit time.Duration, what string, check func() error) time.Duration {
	t.Helper()
	start := time.Now()
	if err := launch.Await(t.Context(), limit, pollPeriod, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	took := time.Since(start)
	if took > limit {
		t.Fatalf("%s: after %v, later than %v", what, took, limit)
	}
	return took
}

// hold checks that a condition holds all the time for a while.
func hold(t *testing.T, span time.Duration, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	ticker := time.NewTicker(pollPeriod)
	defer ticker.Stop()
	for {
		if err := check(); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}
