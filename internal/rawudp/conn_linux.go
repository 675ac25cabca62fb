//go:build !386 && !s390x

package rawudp

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// direct implements [Conn].
type direct struct {
	conn    *net.UDPConn
	raw     syscall.RawConn
	network string // for errors
	inet6   bool   // the family of the socket
	in      reading
	out     sending
}

// reading has the arguments and results of recvmsg. Only the goroutine that receives uses it.
type reading struct {
	call  func(fd uintptr) bool // recvmsg, bound once so that a read does not allocate
	head  unix.Msghdr
	data  unix.Iovec
	from  sockaddr
	size  uintptr
	errno syscall.Errno
	zones zones
}

// sending has the arguments and the result of sendto.
type sending struct {
	mu     sync.Mutex
	call   func(fd uintptr) // sendto, bound once so that a send does not allocate
	packet []byte
	to     sockaddr
	errno  syscall.Errno
}

// New returns the [Conn] of a socket, or nil if the caller must use package net. network is the name with which the
// socket was opened, such as "udp4".
func New(conn *net.UDPConn, network string) Conn {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil
	}
	d := &direct{conn: conn, raw: raw, network: network, inet6: conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Is6()}
	d.in.call, d.out.call = d.in.recvmsg, d.out.sendto
	return d
}

// ReadMsg implements [Conn].
func (d *direct) ReadMsg(b, oob []byte) (n, oobn, flags int, from netip.AddrPort, err error) {
	in := &d.in
	in.data.Base = unsafe.SliceData(b)
	in.data.SetLen(len(b))
	in.head = unix.Msghdr{
		Name: (*byte)(unsafe.Pointer(&in.from)), Namelen: unix.SizeofSockaddrInet6,
		Iov: &in.data, Iovlen: 1, Control: unsafe.SliceData(oob),
	}
	in.head.SetControllen(len(oob))
	err = d.raw.Read(in.call)
	in.data.Base = nil
	if err != nil {
		return 0, 0, 0, from, err
	}
	if in.errno != 0 {
		return 0, 0, 0, from, &net.OpError{Op: "read", Net: d.network, Source: d.conn.LocalAddr(), Err: os.NewSyscallError("recvmsg", in.errno)}
	}
	return int(in.size), int(in.head.Controllen), int(in.head.Flags), in.from.addrPort(&in.zones), nil
}

// recvmsg returns false if the caller must wait for a datagram.
func (in *reading) recvmsg(fd uintptr) (done bool) {
	for {
		in.size, _, in.errno = unix.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&in.head)), unix.MSG_DONTWAIT)
		if in.errno != unix.EINTR {
			return in.errno != unix.EAGAIN
		}
	}
}

// TrySend implements [Conn].
func (d *direct) TrySend(to netip.AddrPort, packet []byte) (done bool, err error) {
	reachable := d.inet6 || to.Addr().Is4()
	if !reachable || to.Addr().Zone() != "" {
		return false, nil
	}
	out := &d.out
	out.mu.Lock()
	defer out.mu.Unlock()
	out.to.set(to, d.inet6)
	out.packet = packet
	closed := d.raw.Control(out.call) != nil // unlike Write, Control ignores a deadline that has expired
	out.packet = nil
	switch {
	case closed, out.errno == unix.EAGAIN, out.errno == unix.EINTR:
		return false, nil
	case out.errno != 0:
		return true, &net.OpError{
			Op: "write", Net: d.network, Source: d.conn.LocalAddr(), Addr: net.UDPAddrFromAddrPort(to),
			Err: os.NewSyscallError("sendto", out.errno),
		}
	}
	return true, nil
}

func (out *sending) sendto(fd uintptr) {
	_, _, out.errno = unix.RawSyscall6(unix.SYS_SENDTO, fd,
		uintptr(unsafe.Pointer(unsafe.SliceData(out.packet))), uintptr(len(out.packet)), unix.MSG_DONTWAIT,
		uintptr(unsafe.Pointer(&out.to)), out.to.size())
}

// sockaddr is a socket address of either family, as the kernel reads and writes it.
type sockaddr unix.RawSockaddrInet6

func (a *sockaddr) inet4() *unix.RawSockaddrInet4 { return (*unix.RawSockaddrInet4)(unsafe.Pointer(a)) }

// port returns the bytes of the port, which both families have in the same place.
func (a *sockaddr) port() []byte { return (*[2]byte)(unsafe.Pointer(&a.Port))[:] }

func (a *sockaddr) size() uintptr {
	if a.Family == unix.AF_INET {
		return unix.SizeofSockaddrInet4
	}
	return unix.SizeofSockaddrInet6
}

// set stores an address without a zone. If inet6 is false, it must be an IPv4 address.
func (a *sockaddr) set(to netip.AddrPort, inet6 bool) {
	if inet6 {
		*a = sockaddr{Family: unix.AF_INET6, Addr: to.Addr().As16()}
	} else {
		*a.inet4() = unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: to.Addr().As4()}
	}
	binary.BigEndian.PutUint16(a.port(), to.Port())
}

func (a *sockaddr) addrPort(z *zones) netip.AddrPort {
	port := binary.BigEndian.Uint16(a.port())
	if a.Family == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4(a.inet4().Addr), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).WithZone(z.name(a.Scope_id)), port)
}
