//go:build !linux

package mss

import "syscall"

// CanLimit is false: the segment size of a connection is only limited on Linux.
const CanLimit = false

// Limit returns nil.
func Limit(int) func(network, address string, c syscall.RawConn) error { return nil }
