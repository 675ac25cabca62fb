// Package reaper runs the commands of users without leaving processes behind.
//
// It collects the orphans that a process inherits as process 1 of a container. Otherwise
// each process that outlives the command which started it stays a zombie.
//
// The exit status of a command must be left to os/exec. So a program that calls [Start] has to run all
// its commands with [Run].
package reaper

import (
	"os/exec"
	"sync"
)

var (
	// starting is read-locked from before a command starts until it is in commands.
	starting sync.RWMutex
	// commands has the process ID of each running *exec.Cmd.
	commands sync.Map
	// ended gets a value when a command has been collected.
	ended = make(chan struct{}, 1)
)

// Run is like cmd.Run, and keeps the reaper away from the command.
func Run(cmd *exec.Cmd) error {
	starting.RLock()
	release, err := start(cmd)
	defer release()
	if err == nil {
		commands.Store(cmd.Process.Pid, cmd)
	}
	starting.RUnlock()
	if err != nil {
		return err
	}
	err = cmd.Wait()
	commands.CompareAndDelete(cmd.Process.Pid, cmd) // another command may have the ID by now
	select {
	case ended <- struct{}{}:
	default:
	}
	return err
}
