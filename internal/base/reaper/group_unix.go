//go:build unix

package reaper

import (
	"os/exec"
	"syscall"
	"time"
)

// InGroup makes the end of its context send a signal to a command and to all that it has started.
func InGroup(cmd *exec.Cmd, signal syscall.Signal) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, signal) }
}

// KillGroup waits for what is left of a command that has run with [InGroup], and kills it at a deadline.
func KillGroup(cmd *exec.Cmd, deadline time.Time) {
	for cmd.Process != nil && syscall.Kill(-cmd.Process.Pid, 0) == nil {
		if time.Now().After(deadline) {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the last one may just have ended
			return
		}
		time.Sleep(20 * time.Millisecond) // they are not children of this process, so nothing announces their end
	}
}
