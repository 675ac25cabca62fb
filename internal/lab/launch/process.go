// Package launch runs agents as processes, for all tests and benchmarks. It builds the program, starts it, reads what it
// prints, waits for conditions, and stops it. It runs Consul and the programs beside an agent in the same way.
//
// The caller makes the command, and so decides its flags, its environment and its network namespace. The package
// imports only the standard library, so that it costs the modules of tests nothing.
package launch

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

const (
	// outputWait is how long the children of a process that has ended may keep its output open.
	outputWait = 10 * time.Second
	// tailMax is how much of a process's output explains a failure.
	tailMax = 24 << 10
)

// Process is one run of a program. Its methods are safe for concurrent use.
type Process struct {
	// Cmd is the command. Its ProcessState may be read once the process has ended.
	Cmd *exec.Cmd
	// Stdout and Stderr have what the process has printed, unless the command sends that elsewhere.
	Stdout, Stderr Output

	ended  chan struct{}
	status error // of Cmd.Wait; set before ended is closed
}

// Start starts a command. On Linux the process dies with this one, even if that is killed or times out.
// It does not inherit a namespace that only the caller's thread has entered.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd, ended: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Stdout
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Stderr
	}
	cmd.WaitDelay = cmp.Or(cmd.WaitDelay, outputWait)
	if err := start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd, err)
	}
	go func() {
		p.status = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// ForTest runs a command until the test ends. A test that has failed shows the end of its output.
func ForTest(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s: %v\n%s", cmd, p.status, p.Tail())
		}
	})
	return p
}

// Pid returns the ID of the process.
func (p *Process) Pid() int { return p.Cmd.Process.Pid }

// Signal sends a signal. It fails with [os.ErrProcessDone] if the process has ended.
func (p *Process) Signal(s os.Signal) error { return p.Cmd.Process.Signal(s) }

// Stop sends a signal, and waits for the end of the process. A nil Process is one that was never started.
func (p *Process) Stop(s os.Signal) {
	if p != nil {
		_ = p.Signal(s) // it may have ended
		<-p.ended
	}
}

// Kill is Stop as by kill -9. That also ends a process that is suspended.
func (p *Process) Kill() { p.Stop(os.Kill) }

// Ended returns a channel that is closed when the process has ended, and its output is complete.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Wait waits for the end of the process, and returns the error of [exec.Cmd.Wait].
func (p *Process) Wait() error {
	<-p.ended
	return p.status
}

// ExitCode waits for the process to end by itself, and returns its exit code; -1 if a signal has ended it.
func (p *Process) ExitCode(limit time.Duration) (int, error) {
	select {
	case <-p.ended:
		return p.Cmd.ProcessState.ExitCode(), nil
	case <-time.After(limit):
		return 0, fmt.Errorf("%s still runs after %v", p.Cmd, limit)
	}
}

// Tail returns the end of what the process has printed.
func (p *Process) Tail() string {
	text := p.Stdout.String() + p.Stderr.String()
	if cut := len(text) - tailMax; cut > 0 {
		return "…" + text[cut:]
	}
	return text
}
