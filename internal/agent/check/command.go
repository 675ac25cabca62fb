package check

import (
	"context"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/base/reaper"
)

// killDelay is how long the children of a command may keep its output open after it has ended.
const killDelay = time.Second

// runCommand passes if a command ends with 0, and warns if it ends with 1. It runs without a shell.
// After the timeout it is killed, with all processes that it has started.
func (r *Runner) runCommand(ctx context.Context, d *catalog.Definition, timeout time.Duration) result {
	switch {
	case d.Problem != "":
		return critical("%s", d.Problem)
	case !r.cfg.Commands:
		return critical("This agent does not run commands: start it with --check-commands")
	}
	var output excerpt
	command := reaper.Command(ctx, d.Args...)
	command.Stdout, command.Stderr = &output, &output
	command.WaitDelay = killDelay
	reaper.InGroup(command, syscall.SIGKILL)
	kill, killed := command.Cancel, false
	command.Cancel = func() error {
		killed = true
		return kill()
	}
	err := reaper.Run(command)
	// The exit code decides, also if err says that a child still held the output.
	switch state := command.ProcessState; {
	case state == nil:
		return critical("%v", err)
	case killed:
		return critical("Killed after %v: %s", timeout, &output)
	case state.Success():
		return passing("%s", &output)
	case state.ExitCode() == 1:
		return result{catalog.Warning, output.String()}
	default:
		return critical("%v: %s", state, &output)
	}
}
