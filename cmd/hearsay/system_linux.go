package main

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// abortOnCrash makes a crash end the process by SIGABRT, without a core dump.
//
// By default Go exits with 2 after a panic, a fatal error or the signal of systemd's watchdog. That is
// also [exitUsage], after which the unit does not restart the agent.
//
// A core dump would hold keys and tokens. RLIMIT_CORE does not prevent one if the kernel pipes dumps
// to a program, as it does on most distributions, so the process is made undumpable. Only root can then attach a debugger.
func abortOnCrash() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("turn off core dumps: %w", err)
	}
	debug.SetTraceback("crash")
	return nil
}

// isJournal reports whether systemd has connected w to its journal. The variable alone does not say
// so: a process inherits it even if its output was redirected.
func isJournal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

// monotonic returns the clock by which systemd compares reloads.
func monotonic() (now time.Duration, known bool) {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		return 0, false
	}
	return time.Duration(t.Nano()), true
}
