package udp

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
)

// promptSender sends the datagrams for which the socket's buffer has room. Package net has no such call: its writes
// may wait, so they need a deadline, and the deadline's timer wakes the process.
type promptSender struct {
	raw     syscall.RawConn
	network string // as the socket was opened, such as "udp4"
	local   *net.UDPAddr
	inet6   bool             // the family of the socket
	call    func(fd uintptr) // sendto, bound once so that a send does not allocate

	mu     sync.Mutex // guards the arguments and the result of sendto
	packet []byte
	to4    syscall.SockaddrInet4
	to6    syscall.SockaddrInet6
	err    error
}

func newPromptSender(raw syscall.RawConn, network string, local *net.UDPAddr) *promptSender {
	s := &promptSender{raw: raw, network: network, local: local, inet6: local.AddrPort().Addr().Is6()}
	s.call = s.sendto
	return s
}

// try never waits for the network, and is safe for concurrent use. If done is false, nothing was sent, and package net
// must handle the datagram: the buffer is full, the socket is closed, or the address has a zone or the wrong family.
func (s *promptSender) try(to netip.AddrPort, packet []byte) (done bool, err error) {
	reachable := s.inet6 || to.Addr().Is4()
	if !reachable || to.Addr().Zone() != "" {
		return false, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inet6 {
		s.to6.Addr, s.to6.Port = to.Addr().As16(), int(to.Port())
	} else {
		s.to4.Addr, s.to4.Port = to.Addr().As4(), int(to.Port())
	}
	s.packet = packet
	closed := s.raw.Control(s.call) != nil // unlike Write, Control ignores a deadline that has expired
	s.packet = nil
	switch {
	case closed, errors.Is(s.err, syscall.EAGAIN), errors.Is(s.err, syscall.EINTR):
		return false, nil
	case s.err != nil:
		return true, &net.OpError{
			Op: "write", Net: s.network, Source: s.local, Addr: net.UDPAddrFromAddrPort(to),
			Err: os.NewSyscallError("sendto", s.err),
		}
	}
	return true, nil
}

func (s *promptSender) sendto(fd uintptr) {
	var to syscall.Sockaddr = &s.to4
	if s.inet6 {
		to = &s.to6
	}
	s.err = syscall.Sendto(int(fd), s.packet, syscall.MSG_DONTWAIT, to)
}
