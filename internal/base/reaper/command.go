package reaper

import (
	"context"
	"os/exec"
	"runtime"
)

// Command is like [exec.CommandContext]. On Windows it also keeps the quotes in the arguments of cmd.exe and of batch files.
func Command(ctx context.Context, words ...string) *exec.Cmd {
	return keepQuotes(exec.CommandContext(ctx, words[0], words[1:]...))
}

// Shell returns a command that runs a line in the shell of this system.
func Shell(ctx context.Context, line string) *exec.Cmd {
	if runtime.GOOS == "windows" {
		return Command(ctx, "cmd", "/C", line)
	}
	return Command(ctx, "/bin/sh", "-c", line)
}
