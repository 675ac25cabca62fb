//go:build !linux

package udp

import (
	"net"
	"net/netip"
	"syscall"
)

// promptSender exists only on Linux. Other systems send every datagram through package net.
type promptSender struct{}

func newPromptSender(syscall.RawConn, string, *net.UDPAddr) *promptSender { return nil }

func (*promptSender) try(netip.AddrPort, []byte) (done bool, err error) { return false, nil }
