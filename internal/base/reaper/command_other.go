//go:build !windows

package reaper

import "os/exec"

func keepQuotes(cmd *exec.Cmd) *exec.Cmd { return cmd }

func start(cmd *exec.Cmd) (release func(), err error) { return func() {}, cmd.Start() }
