// Package rawudp sends and receives datagrams with raw system calls, which bypass the Go scheduler. That is safe
// because the calls never block. An ordinary system call wakes the runtime's monitor thread, which costs a mostly idle
// process more CPU time than the datagram does.
//
// It works only on Linux, and not on 386 and s390x, which had no separate system calls for sockets before Linux 4.3.
// Package udp runs its conformance tests, and those of addresses, errors and closing, both on this package and on package net.
package rawudp

import "net/netip"

// Conn is another way to use the socket of a [net.UDPConn], which still owns the socket and closes it.
type Conn interface {
	// ReadMsg is [net.UDPConn.ReadMsgUDPAddrPort]. Only one goroutine may call it.
	ReadMsg(b, oob []byte) (n, oobn, flags int, from netip.AddrPort, err error)
	// TrySend never waits for the network, and is safe for concurrent use. If done is false, nothing was sent, and
	// the [net.UDPConn] must handle the datagram: the send buffer is full, the socket is closed, or the address has a
	// zone or the wrong family.
	TrySend(to netip.AddrPort, packet []byte) (done bool, err error)
}
