//go:build !linux

package udp

import "time"

// force does nothing: only Linux lets privileged processes exceed the limits of buffers.
func force(uintptr, Config) {}

// dropped returns 0: only Linux counts the datagrams that a socket has dropped.
func dropped(uintptr) uint64 { return 0 }

// stampArrivals returns nil: timestamps of datagrams are asked for only on Linux.
func stampArrivals(uintptr) []byte { return nil }

func waitedSince([]byte) time.Duration { return 0 }

func peekWaited(uintptr) time.Duration { return 0 }
