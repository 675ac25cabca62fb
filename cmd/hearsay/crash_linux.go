package main

import (
	"fmt"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// abortOnCrash makes a crash end the process by SIGABRT, without a core dump.
//
// By default Go exits with 2 after a panic, a fatal error or the signal of systemd's watchdog. That is
// also [exitUsage], after which the unit does not restart the agent.
//
// A core dump would hold keys and tokens. RLIMIT_CORE does not prevent one if the kernel pipes dumps
// to a program, as it does on most distributions, so the process is made undumpable.
func abortOnCrash() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("turn off core dumps: %w", err)
	}
	debug.SetTraceback("crash")
	return nil
}
