package tcp

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"

	"github.com/hearsay-gossip/hearsay/internal/transport/mss"
)

// dial connects to an address. A host where no process listens answers with a reset, and most firewalls
// that reject answer with ICMP. connect(2) reports both as ECONNREFUSED, which members take as a sign of a
// crash. So a refused dial is repeated on a socket that keeps ICMP errors, and if there is one, the error
// is EHOSTUNREACH. Linux keeps them since 5.8.
func dial(ctx context.Context, d net.Dialer, addr string) (net.Conn, error) {
	d.Control = withSegments(ctx, d.Control)
	conn, err := d.DialContext(ctx, "tcp", addr)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return conn, err
	}
	var errs errorQueue
	defer errs.close()
	d.Control = withSegments(ctx, errs.watch)
	if conn, err = d.DialContext(ctx, "tcp", addr); err == nil {
		errs.stop() // with the option, one ICMP message would end the connection
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && errors.Is(err, syscall.ECONNREFUSED) && errs.any() {
		failed.Err = os.NewSyscallError("connect: rejected by a firewall", syscall.EHOSTUNREACH)
	}
	return conn, err
}

type control = func(network, address string, c syscall.RawConn) error

// withSegments adds small segments to the options of a socket, if ctx asks for them. next may be nil.
func withSegments(ctx context.Context, next control) control {
	if !mss.WantsSmall(ctx) {
		return next
	}
	return func(network, address string, c syscall.RawConn) error {
		_ = mss.Limit(mss.Small)(network, address, c) // most paths carry full segments, too
		if next == nil {
			return nil
		}
		return next(network, address, c)
	}
}

// errorQueue reads the ICMP errors of a socket. It has a descriptor of its own, since package net closes
// a socket that cannot connect.
type errorQueue struct {
	open              bool
	fd, level, option int
}

func (q *errorQueue) watch(network, _ string, c syscall.RawConn) error {
	q.close() // package net tries again in rare cases
	q.level, q.option = syscall.IPPROTO_IP, syscall.IP_RECVERR
	if network == "tcp6" {
		q.level, q.option = syscall.IPPROTO_IPV6, syscall.IPV6_RECVERR
	}
	return c.Control(func(fd uintptr) {
		dup, _, errno := syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_DUPFD_CLOEXEC, 0)
		if q.fd, q.open = int(dup), errno == 0; q.open {
			_ = syscall.SetsockoptInt(q.fd, q.level, q.option, 1) // without it, the queue stays empty
		}
	})
}

func (q *errorQueue) any() bool {
	if !q.open {
		return false
	}
	_, _, _, _, err := syscall.Recvmsg(q.fd, make([]byte, 1), nil, syscall.MSG_ERRQUEUE|syscall.MSG_DONTWAIT)
	return err == nil
}

func (q *errorQueue) stop() {
	if q.open {
		_ = syscall.SetsockoptInt(q.fd, q.level, q.option, 0) // it was accepted before
	}
}

func (q *errorQueue) close() {
	if q.open {
		_ = syscall.Close(q.fd) // nothing was written through it
	}
	q.open = false
}

// ipBindAddressNoPort is IP_BIND_ADDRESS_NO_PORT of linux/in.h, which package
// syscall does not name.
const ipBindAddressNoPort = 24

// latePort makes a socket that is bound to an IP choose its port when it connects, not
// before. The port must then be free for that peer alone. Without this, a host with
// thousands of streams searches on each dial for a port that no stream uses at all: 1.1 ms
// at 11,000 streams, and finally there is none.
func latePort(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		// A kernel before 4.2 does not know the option, and goes on as before.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, ipBindAddressNoPort, 1)
	})
}
