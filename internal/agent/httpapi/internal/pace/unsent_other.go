//go:build !linux

package pace

import "net"

// boundUnsent reports that only the whole send buffer can be bounded here.
func boundUnsent(*net.TCPConn, int) bool { return false }

func pathOf(*net.TCPConn) pathState { return pathState{} }
