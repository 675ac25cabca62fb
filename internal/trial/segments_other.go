//go:build !linux

package trial

import "syscall"

// canLimitPackets is false: the segment size of a connection is only limited on Linux.
const canLimitPackets = false

func limitSegments(int) func(network, address string, c syscall.RawConn) error { return nil }
