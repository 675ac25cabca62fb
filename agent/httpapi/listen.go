package httpapi

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
)

const (
	// connsPerIP bounds the connections from another host, streams of events
	// among them. All tools of a host together use a dozen.
	connsPerIP = 64
	// connsHere bounds the connections from this host. A blocking read holds a connection for each
	// key or service that a program watches, and Prometheus watches each service.
	connsHere = 4096
	// connsMax bounds all connections. Each takes up to 16 KiB of headers and a megabyte of body,
	// and a file descriptor, of which the streams between nodes need some.
	connsMax = connsHere + 2*connsPerIP
	// connsSpare is how many more connections are served once a limit is reached. Each gets one
	// answer, and cannot wait for changes. So health checks succeed even if many clients watch an
	// agent.
	connsSpare = 64
	// sendBuffer is the size of the send buffer of a connection. The system accepts more data only
	// when a third of the buffer is free. With the 4 MB of Linux, a client that reads 100 kB a
	// second would seem to read nothing for longer than [partTimeout].
	sendBuffer = 128 << 10
)

// Bound returns a listener that closes connections beyond the limits as soon as they are accepted.
// If they had to wait instead, the first clients could keep all others out.
func Bound(l net.Listener) net.Listener { return bound(l, newRefusals(slog.New(slog.DiscardHandler))) }

func bound(l net.Listener, refused *refusals) *boundListener {
	return &boundListener{Listener: l, here: connsHere, perIP: make(map[netip.Addr]int), refused: refused}
}

// bound returns a listener with the limits of this server.
func (s *Server) bound(l net.Listener) net.Listener {
	to := bound(l, s.refused)
	if s.cfg.connsHere > 0 {
		to.here = s.cfg.connsHere
	}
	return to
}

type boundListener struct {
	net.Listener
	refused *refusals
	here    int // most connections from this host
	mu      sync.Mutex
	total   int // spare ones included
	spare   int
	perIP   map[netip.Addr]int // no zero entries
}

// Accept implements net.Listener.
func (l *boundListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) { // usually there is no file descriptor left
				l.refused.add(refusedAccept, "cannot accept http connections", "err", err)
			}
			return nil, err
		}
		ip := remoteIP(conn)
		place := l.admit(ip)
		if place == noPlace {
			l.refused.add(refusedConn, "http connections closed: too many are open", "from", conn.RemoteAddr().String())
			_ = conn.Close() // nothing was sent or read
			continue
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetWriteBuffer(sendBuffer) // without it slow readers are cut off sooner
		}
		return &boundConn{Conn: conn, of: l, place: place, release: sync.OnceFunc(func() { l.release(ip, place) })}, nil
	}
}

func remoteIP(conn net.Conn) netip.Addr {
	ap, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap()
}

// place says how a connection was admitted.
type place uint8

const (
	noPlace    place = iota // it is closed
	sparePlace              // it gets one answer, and may not block
	fullPlace
)

func (l *boundListener) admit(ip netip.Addr) place {
	l.mu.Lock()
	defer l.mu.Unlock()
	most := connsPerIP
	if ip.IsLoopback() || !ip.IsValid() { // a Unix socket has no address
		most = l.here
	}
	got := fullPlace
	if l.total-l.spare >= connsMax || l.perIP[ip] >= most {
		if l.spare == connsSpare {
			return noPlace
		}
		got = sparePlace
		l.spare++
	} else {
		l.perIP[ip]++
	}
	l.total++
	return got
}

func (l *boundListener) release(ip netip.Addr, p place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total--
	if p == sparePlace {
		l.spare--
		return
	}
	if l.perIP[ip]--; l.perIP[ip] == 0 {
		delete(l.perIP, ip)
	}
}

// boundConn is a connection that counts against the limits until it is closed.
type boundConn struct {
	net.Conn
	of      *boundListener
	place   place
	release func()
	spoke   atomic.Bool // the client has sent something
}

// Read implements net.Conn.
func (c *boundConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.spoke.Store(true)
	}
	return n, err
}

// Close implements net.Conn.
func (c *boundConn) Close() error {
	err := c.Conn.Close()
	c.release()
	return err
}

// spareKey marks the contexts of requests on spare connections.
type spareKey struct{}

func isSpare(r *http.Request) bool { return r.Context().Value(spareKey{}) != nil }

// closeSpare makes a spare connection end with its first answer.
func closeSpare(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isSpare(r) {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}
