//go:build !linux

package main

import "time"

// These functions are for systemd, which runs on Linux alone.

// abortOnCrash does nothing: a crash exits with 2, and Go writes no core dump.
func abortOnCrash() error { return nil }

func monotonic() (now time.Duration, known bool) { return 0, false }
