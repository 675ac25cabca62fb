//go:build !linux || 386 || s390x

package rawudp

import "net"

// New returns nil, because this system must use package net.
func New(*net.UDPConn, string) Conn { return nil }
