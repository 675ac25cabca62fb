package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// DefaultConnsPerClient is the default of [Config.ConnsPerClient]. A blocking query holds a connection
// for each key or service that a program watches, and Prometheus watches each service.
const DefaultConnsPerClient = 1024

const (
	// connsHere bounds the connections from this host, and connsAway those from all others together,
	// which so cannot shut this host out. Each takes up to 16 KiB of headers and a megabyte of body,
	// and a file descriptor, of which the streams between nodes need some. Both grow with the limit
	// of a client; see boundListener.admit.
	connsHere = 4096
	connsAway = 4096
	// connsSpare is how many more connections are served once a limit is reached. Each gets one
	// answer, and cannot wait for changes. So health checks succeed even if many clients watch an
	// agent.
	connsSpare = 64
)

// Bound returns a listener that closes connections beyond the limits as soon as they are accepted.
// If they had to wait instead, the first clients could keep all others out.
func Bound(l net.Listener) net.Listener { return bound(l, newRefusals(slog.New(slog.DiscardHandler))) }

func bound(l net.Listener, refused *refusals) *boundListener {
	return &boundListener{Listener: l, here: connsHere, client: DefaultConnsPerClient, perIP: make(map[netip.Addr]int), refused: refused}
}

// bound returns a listener with the limits of this server.
func (s *Server) bound(l net.Listener) net.Listener {
	to := bound(l, s.refused)
	to.client = cmp.Or(max(s.cfg.ConnsPerClient, 0), to.client)
	to.here = cmp.Or(s.cfg.connsHere, max(to.here, to.client))
	return to
}

type boundListener struct {
	net.Listener
	refused *refusals
	here    int // most connections from this host
	client  int // and from an address of another one
	mu      sync.Mutex
	away    int // open from other hosts, without spare ones
	spare   int
	perIP   map[netip.Addr]int // no zero entries; this host has the zero address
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
		return &boundConn{Conn: pace.NewConn(conn), of: l, place: place, release: sync.OnceFunc(func() { l.release(ip, place) })}, nil
	}
}

// remoteIP returns the address of a client. It is zero for loopback addresses and Unix sockets.
func remoteIP(conn net.Conn) netip.Addr {
	ap, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil || ap.Addr().Unmap().IsLoopback() {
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
	switch {
	case !ip.IsValid() && l.perIP[ip] < l.here:
	case ip.IsValid() && l.perIP[ip] < l.client && l.away/4 < max(connsAway/4, l.client): // room for four full clients
		l.away++
	case l.spare < connsSpare:
		l.spare++
		return sparePlace
	default:
		return noPlace
	}
	l.perIP[ip]++
	return fullPlace
}

func (l *boundListener) release(ip netip.Addr, p place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p == sparePlace {
		l.spare--
		return
	}
	if ip.IsValid() {
		l.away--
	}
	if l.perIP[ip]--; l.perIP[ip] == 0 {
		delete(l.perIP, ip)
	}
}

// boundConn is a connection that counts against the limits until it is closed.
type boundConn struct {
	*pace.Conn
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

// http2Config has the limits of a connection of HTTP/2. The number of its requests is also bounded
// by countRequests.
func http2Config() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxReadFrameSize: pace.PartMax, // the default would let each connection hold a megabyte
		// A client that reads nothing would block the answers to all its requests, and even the
		// frames that end them.
		WriteByteTimeout: pace.PartTimeout,
	}
}

// ServeTLS is [Server.Serve] with TLS. Clients get HTTP/2 if the configuration offers it.
func (s *Server) ServeTLS(l net.Listener, cfg *tls.Config) error {
	return s.serve(tls.NewListener(s.bound(l), cfg))
}

// connKey is the key of the *boundConn in the context of a request.
type connKey struct{}

// connContext returns the context for the requests of a connection.
func connContext(ctx context.Context, c net.Conn) context.Context {
	if secured, is := c.(*tls.Conn); is {
		c = secured.NetConn()
	}
	bound, is := c.(*boundConn)
	if !is {
		return ctx
	}
	if bound.place == sparePlace {
		ctx = context.WithValue(ctx, spareKey{}, true)
	}
	return context.WithValue(pace.NewContext(ctx, bound.Conn), connKey{}, bound)
}

// countRequests makes each request over HTTP/2 count as a connection while it is served. Otherwise a
// client could exceed the limits by the hundreds of requests that fit into one connection.
func (s *Server) countRequests(next http.Handler) http.Handler {
	full := refusing(func(http.ResponseWriter, *http.Request) error {
		return refuse(http.StatusServiceUnavailable, api.ReasonConnections, "too many connections and requests are open")
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor < 2 {
			next.ServeHTTP(w, r)
			return
		}
		if conn, is := r.Context().Value(connKey{}).(*boundConn); is {
			ip := remoteIP(conn)
			place := conn.of.admit(ip)
			if place == noPlace {
				s.refused.add(refusedConn, "http connections closed: too many are open", "from", r.RemoteAddr)
				full.ServeHTTP(w, r)
				return
			}
			defer conn.of.release(ip, place)
			if place == sparePlace {
				r = r.WithContext(context.WithValue(r.Context(), spareKey{}, true))
			}
		}
		next.ServeHTTP(w, r)
	})
}

// logHandshake counts and logs a connection that was closed since its handshake had failed.
func (s *Server) logHandshake(c net.Conn, state http.ConnState) {
	conn, is := c.(*tls.Conn)
	if !is || state != http.StateClosed {
		return
	}
	err := conn.Handshake()                                                              // returns the result of the one that was made
	if err == nil || errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled) { // the latter two at shutdown
		return
	}
	if bound, is := conn.NetConn().(*boundConn); is && !bound.spoke.Load() {
		return // load balancers and checks connect only to see that the port is open
	}
	s.refused.add(refusedHandshake, "tls handshake failed", "from", c.RemoteAddr().String(), "err", tlsfiles.ExplainClient(err, "tls-client-ca"))
}

// refusal reasons: why a client got no answer, or not the one that it wanted.
const (
	refusedAccept    = iota // Accept failed
	refusedConn             // closed, since too many connections were open
	refusedWait             // a request on a spare connection wanted to block
	refusedHandshake        // TLS failed
	refusedEnd
)

// refusalPause is the least time between two lines of the log about one reason.
const refusalPause = 10 * time.Second

// refusals counts the clients that are turned away before a handler sees their request, and logs
// them. It is safe for concurrent use.
type refusals struct {
	log *slog.Logger
	mu  sync.Mutex
	all [refusedEnd]struct {
		count, told uint64
		last        time.Time // when it was logged last
	}
}

func newRefusals(log *slog.Logger) *refusals { return &refusals{log: log} }

// add counts one client. If the last message is long enough ago, it logs another one, with the
// number of clients since then.
func (r *refusals) add(reason int, message string, attrs ...any) {
	r.mu.Lock()
	of := &r.all[reason]
	of.count++
	now := time.Now()
	if !of.last.IsZero() && now.Sub(of.last) < refusalPause {
		r.mu.Unlock()
		return
	}
	since := of.count - of.told
	of.told, of.last = of.count, now
	r.mu.Unlock()
	r.log.Warn(message, append(attrs, "count", since)...)
}

// Refused returns how many clients were turned away so far, by reason.
func (s *Server) Refused() map[string]uint64 {
	r := s.refused
	r.mu.Lock()
	defer r.mu.Unlock()
	return map[string]uint64{
		"accept_error": r.all[refusedAccept].count, "connection": r.all[refusedConn].count, "wait": r.all[refusedWait].count,
		"tls_handshake": r.all[refusedHandshake].count,
	}
}
