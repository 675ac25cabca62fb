//go:build !linux

package httpapi

import "net"

// boundUnsent reports that only the whole send buffer can be bounded here.
func boundUnsent(*net.TCPConn) bool { return false }
