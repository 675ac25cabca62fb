package main

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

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
			var log strings.Builder
			cmd.Dir, cmd.Env, cmd.Stderr = t.TempDir(), append(os.Environ(), "GOTRACEBACK="+c.traceback), &log
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
				t.Errorf("the agent does not start: %v", err)
			}
			if err := cmd.Process.Signal(c.signal); err != nil {
				t.Error(err)
			}
			ended := cmd.Wait()
			status := cmd.ProcessState.Sys().(syscall.WaitStatus)
			// Go's runtime may itself fault while it prints the stack of a goroutine that is running.
			faulted := status.Signal() == syscall.SIGSEGV && strings.Contains(log.String(), "\ngoroutine ")
			if status.Signal() != syscall.SIGABRT && !faulted || status.CoreDump() {
				t.Errorf("the agent ends with %v, want SIGABRT and no core dump", ended)
			}
			if !faulted && !strings.Contains(log.String(), "\ngoroutine 1 ") {
				t.Errorf("the log lacks the stacks:\n%s", &log)
			}
		})
	}
}

func TestAnAgentOutlivesTheReaderOfItsLog(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "hearsay", strings.Fields("agent --dev --name a --bind 127.0.0.1:0 --http 127.0.0.1:0 --dns off")...)
	out, outErr := cmd.StdoutPipe()
	log, logErr := cmd.StderrPipe()
	if err := errors.Join(outErr, logErr, log.Close(), cmd.Start()); err != nil {
		t.Fatal(err)
	}
	_, started := bufio.NewReader(out).ReadString('\n')
	if err := errors.Join(started, cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
		t.Error(err)
	}
}

func TestAMissingServiceDirectoryIsNoWrongSetting(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "hearsay", strings.Fields("agent --dev --name a --bind 127.0.0.1:0 --http 127.0.0.1:0 --dns off --service-dir none")...)
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	_ = cmd.Process.Signal(syscall.SIGTERM) // Wait tells if it has ended before
	if err := cmd.Wait(); err != nil || !strings.HasPrefix(line, "node a ") || !strings.Contains(log.String(), "service-dir") {
		t.Errorf("%v: %s%s", err, line, &log)
	}
}
