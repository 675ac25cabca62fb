package memberlist

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// packetMax is the longest packet that this package takes: all that UDP can carry.
	packetMax = 64 << 10
	// receiveBuffer is asked of the kernel, so that a burst of packets is not lost. It may grant less.
	receiveBuffer = 2 << 20
	// errorPause keeps an error of a socket, such as a lack of file descriptors, from taking the CPU.
	errorPause = 10 * time.Millisecond
)

// sockets are a UDP socket and a TCP listener with one port number.
type sockets struct {
	udp *net.UDPConn
	tcp net.Listener
}

// wildcards holds the [sockets] of this process that listen on all addresses. It is global because a program may
// wrap a [NetTransport], and a node then cannot ask its transport.
var wildcards sync.Map

// aliases returns all addresses of the host with a port, if this process listens on all of them.
func aliases(port uint16) (all []netip.AddrPort) {
	for s := range wildcards.Range {
		if s.(*sockets).addr().Port() != port {
			continue
		}
		for _, a := range hostAddrs() {
			all = append(all, netip.AddrPortFrom(a.network.Addr(), port))
		}
	}
	return all
}

// openSockets listens on a host, or on all addresses if that is empty. Port 0 takes a free one.
func openSockets(host string, port int) (*sockets, error) {
	host = strings.Trim(host, "[]")
	var config net.ListenConfig
	for attempt := 1; ; attempt++ {
		tcp, err := config.Listen(context.Background(), "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return nil, err
		}
		bound := tcp.Addr().(*net.TCPAddr)
		udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: bound.IP, Port: bound.Port, Zone: bound.Zone})
		if err == nil {
			for size := receiveBuffer; size > packetMax && udp.SetReadBuffer(size) != nil; {
				size /= 2
			}
			s := &sockets{udp, tcp}
			if bound.IP.IsUnspecified() {
				wildcards.Store(s, true)
			}
			return s, nil
		}
		if err = errors.Join(err, tcp.Close()); port != 0 || attempt == 10 {
			return nil, err
		}
	}
}

func (s *sockets) addr() netip.AddrPort { return unmapped(s.tcp.Addr().(*net.TCPAddr).AddrPort()) }

// read waits for a packet. It returns an error only if the socket is closed, or its deadline has passed.
func (s *sockets) read(buf []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := s.udp.ReadFromUDPAddrPort(buf)
		if timeout := net.Error(nil); err == nil || errors.Is(err, net.ErrClosed) || errors.As(err, &timeout) && timeout.Timeout() {
			return n, unmapped(from), err
		}
		<-time.After(errorPause)
	}
}

// write sends a packet to "host:port".
func (s *sockets) write(b []byte, addr string) error {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err == nil {
		_, err = s.udp.WriteToUDP(b, to)
	}
	return err
}

// accept calls take with each stream, until the sockets are closed.
func (s *sockets) accept(take func(net.Conn)) {
	for {
		conn, err := s.tcp.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			<-time.After(errorPause)
		default:
			take(conn)
		}
	}
}

func (s *sockets) close() error {
	wildcards.Delete(s)
	return errors.Join(s.udp.Close(), s.tcp.Close())
}
