package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A supervisor must be able to tell a crash from wrong settings, and the agent's keys must not reach
// the disk, even where core dumps are asked for.
func TestACrashedAgentAbortsWithoutACoreDump(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct {
		signal    syscall.Signal
		traceback string
	}{
		"watchdog":        {signal: syscall.SIGABRT},
		"fault":           {signal: syscall.SIGSEGV},
		"dumps asked for": {signal: syscall.SIGABRT, traceback: "crash"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
			defer cancel()
			cmd := exec.CommandContext(ctx, "sh", "-c",
				`ulimit -c "$(ulimit -Hc)" && exec hearsay agent --dev --name a --bind 127.0.0.1:0 --http 127.0.0.1:0 --dns off`)
			cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "GOTRACEBACK="+c.traceback)
			p, _, err := launch.Agent(ctx, cmd)
			if err != nil {
				t.Fatal(err)
			}
			if err := p.Signal(c.signal); err != nil {
				t.Error(err)
			}
			ended := p.Wait()
			status := cmd.ProcessState.Sys().(syscall.WaitStatus)
			// Go's runtime may itself fault while it prints the stack of a goroutine that is running.
			faulted := status.Signal() == syscall.SIGSEGV && strings.Contains(p.Stderr.String(), "\ngoroutine ")
			if status.Signal() != syscall.SIGABRT && !faulted || status.CoreDump() {
				t.Errorf("the agent ends with %v, want SIGABRT and no core dump", ended)
			}
			if !faulted && !strings.Contains(p.Stderr.String(), "\ngoroutine 1 ") {
				t.Errorf("the log lacks the stacks:\n%s", &p.Stderr)
			}
		})
	}
}

func TestAnAgentOutlivesTheReaderOfItsLog(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "hearsay", strings.Fields("agent --dev --name a --bind 127.0.0.1:0 --http 127.0.0.1:0 --dns off")...)
	log, err := cmd.StderrPipe()
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	p, _, err := launch.Agent(ctx, cmd)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(p.Signal(syscall.SIGTERM), p.Wait()); err != nil {
		t.Error(err)
	}
}

func TestAMissingServiceDirectoryIsNoWrongSetting(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "hearsay", strings.Fields("agent --dev --name a --bind 127.0.0.1:0 --http 127.0.0.1:0 --dns off --service-dir none")...)
	p, said, err := launch.Agent(t.Context(), cmd)
	if err != nil {
		t.Fatal(err)
	}
	_ = p.Signal(syscall.SIGTERM) // Wait tells if it has ended before
	if err := p.Wait(); err != nil || said.Name != "a" || !strings.Contains(p.Stderr.String(), "service-dir") {
		t.Errorf("%v: %s", err, p.Tail())
	}
}
