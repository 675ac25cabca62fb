//go:build !linux

package main

// abortOnCrash is for systemd, which runs on Linux alone. Elsewhere a crash exits with 2, and Go
// writes no core dump.
func abortOnCrash() error { return nil }
