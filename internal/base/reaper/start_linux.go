package reaper

import (
	"os"
	"os/signal"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Start collects orphans from now on, if this is process 1.
func Start() {
	if os.Getpid() == 1 {
		go reap()
	}
}

func reap() {
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, unix.SIGCHLD)
	for {
		for collect() {
		}
		select {
		case <-exited:
		case <-ended:
		}
	}
}

// childInfo is the beginning of siginfo_t. Package unix does not name the process ID.
type childInfo struct {
	_   [3]int32   // signal, error and code
	_   [0]uintptr // what follows is aligned as a pointer
	pid int32
}

// collect collects one zombie, and reports whether to look for another. If the first in line is a
// command, the others wait until os/exec has collected it.
func collect() bool {
	starting.Lock()
	defer starting.Unlock()
	var info unix.Siginfo
	if err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil); err != nil {
		return false // there are no children
	}
	pid := int((*childInfo)(unsafe.Pointer(&info)).pid)
	if _, isCommand := commands.Load(pid); isCommand || pid == 0 {
		return false
	}
	_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // it fails if that was a command, collected meanwhile
	return true
}
