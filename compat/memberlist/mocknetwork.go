package memberlist

import (
	"fmt"
	"net"
	"sync"
	"time"
)

// MockNetwork connects transports within a process, for tests. The zero value is ready.
type MockNetwork struct {
	mu     sync.Mutex
	byAddr map[string]*MockTransport
	byName map[string]*MockTransport
	ports  int
}

// NewTransport returns a transport of this network with an address of its own.
func (n *MockNetwork) NewTransport(name string) *MockTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports++
	t := &MockTransport{intake: newIntake(), network: n, addr: &MockAddress{addr: fmt.Sprintf("127.0.0.1:%d", n.ports)}, port: n.ports}
	if n.byAddr == nil {
		n.byAddr, n.byName = make(map[string]*MockTransport), make(map[string]*MockTransport)
	}
	n.byAddr[t.addr.addr], n.byName[name] = t, t
	return t
}

func (n *MockNetwork) find(a Address) (*MockTransport, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	t := n.byAddr[a.Addr]
	if a.Name != "" {
		t = n.byName[a.Name]
	}
	if t == nil {
		return nil, fmt.Errorf("mock network: nobody at %s", &a)
	}
	return t, nil
}

// MockAddress is the address of a [MockTransport].
type MockAddress struct{ addr string }

// Network implements [net.Addr].
func (a *MockAddress) Network() string { return "mock" }

// String implements [net.Addr].
func (a *MockAddress) String() string { return a.addr }

// MockTransport is a [NodeAwareTransport] of a [MockNetwork].
type MockTransport struct {
	*intake
	network *MockNetwork
	addr    *MockAddress
	port    int
}

// FinalAdvertiseAddr implements [Transport]. It ignores its arguments.
func (t *MockTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(127, 0, 0, 1).To4(), t.port, nil
}

// WriteTo implements [Transport]. It waits until the receiver takes the packet.
func (t *MockTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, Address{Addr: addr})
}

// WriteToAddress implements [NodeAwareTransport].
func (t *MockTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	to, err := t.network.find(a)
	if err != nil {
		return time.Time{}, err
	}
	now := time.Now()
	return now, to.deliver(&Packet{Buf: append([]byte(nil), b...), From: t.addr, Timestamp: now})
}

// DialTimeout implements [Transport].
func (t *MockTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements [NodeAwareTransport].
func (t *MockTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	to, err := t.network.find(a)
	if err != nil {
		return nil, err
	}
	here, there := net.Pipe()
	select {
	case to.streams <- there:
		return here, nil
	case <-to.ctx.Done():
		return nil, net.ErrClosed
	case <-time.After(timeout):
		return nil, fmt.Errorf("mock network: %s takes no stream", &a)
	}
}

// Shutdown implements [Transport].
func (t *MockTransport) Shutdown() error {
	t.cancel()
	return nil
}
