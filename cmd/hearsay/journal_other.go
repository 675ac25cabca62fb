//go:build !linux && !windows

package main

import "io"

func isJournal(io.Writer) bool { return false }
