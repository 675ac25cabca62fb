package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-metrics"
)

// NetTransportConfig says where a [NetTransport] listens.
type NetTransportConfig struct {
	BindAddrs []string // IP addresses
	BindPort  int      // for all of them; 0: a free one
	Logger    *log.Logger
	// MetricLabels has no effect: the node counts the traffic, with [Config.MetricLabels].
	MetricLabels []metrics.Label
}

// NetTransport is a [Transport] over UDP and TCP, for programs that wrap one. A node
// without [Config.Transport] needs none.
type NetTransport struct {
	*intake
	bound   []*sockets
	running sync.WaitGroup
	once    sync.Once
}

// NewNetTransport listens at all addresses of a configuration.
func NewNetTransport(config *NetTransportConfig) (*NetTransport, error) {
	if len(config.BindAddrs) == 0 {
		return nil, errors.New("transport: no address to listen at")
	}
	t := &NetTransport{intake: newIntake()}
	port := config.BindPort
	for _, host := range config.BindAddrs {
		bound, err := openSockets(host, port)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("transport: %w", err), t.Shutdown())
		}
		t.bound = append(t.bound, bound)
		port = int(bound.addr().Port())
	}
	for _, bound := range t.bound {
		t.running.Go(func() { t.receive(bound) })
		t.running.Go(func() { t.accept(bound) })
	}
	return t, nil
}

func (t *NetTransport) receive(bound *sockets) {
	buf := make([]byte, packetMax)
	for {
		n, from, err := bound.read(buf)
		if err != nil || n > 0 && t.deliver(&Packet{Buf: bytes.Clone(buf[:n]), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}) != nil {
			return
		}
	}
}

func (t *NetTransport) accept(bound *sockets) {
	bound.accept(func(conn net.Conn) {
		if t.IngestStream(conn) != nil {
			conn.Close() //nolint:errcheck // nobody has used it
		}
	})
}

// GetAutoBindPort returns the port that the transport listens at.
func (t *NetTransport) GetAutoBindPort() int { return int(t.bound[0].addr().Port()) }

// FinalAdvertiseAddr implements [Transport]. If ip is empty, it returns the default that is described
// at [Config.AdvertiseAddr], or an error if the host has no address that other hosts could reach.
func (t *NetTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := advertiseAddr(t.bound[0].addr(), ip, port)
	if err == nil && !addr.IsValid() {
		return nil, 0, errors.New("advertise address: this host has none that others reach; set one")
	}
	return addr.Addr().AsSlice(), int(addr.Port()), err
}

// WriteTo implements [Transport].
func (t *NetTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return time.Now(), t.bound[0].write(b, addr)
}

// WriteToAddress implements [NodeAwareTransport].
func (t *NetTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// DialTimeout implements [Transport].
func (t *NetTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// DialAddressTimeout implements [NodeAwareTransport].
func (t *NetTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown implements [Transport].
func (t *NetTransport) Shutdown() (err error) {
	t.once.Do(func() {
		t.cancel()
		for _, bound := range t.bound {
			err = errors.Join(err, bound.close())
		}
		t.running.Wait()
	})
	return err
}
