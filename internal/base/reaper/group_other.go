//go:build !unix && !windows

package reaper

import (
	"os/exec"
	"syscall"
	"time"
)

// InGroup does nothing: here the end of its context kills only the command itself.
func InGroup(*exec.Cmd, syscall.Signal) {}

// KillGroup does nothing.
func KillGroup(*exec.Cmd, time.Time) {}
