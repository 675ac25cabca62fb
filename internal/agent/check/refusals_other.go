//go:build !windows

package check

import "net"

// reportRefusals does nothing: a connected UDP socket already reports a closed port.
func reportRefusals(*net.UDPConn) error { return nil }

func seesRefusals() bool { return true }
