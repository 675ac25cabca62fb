package federation

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

const (
	// streamsMax bounds the open requests on one connection. It is above watchesMax, so that blocking
	// queries leave room for probes.
	streamsMax = 2 * watchesMax
	// A gateway logs refusalsMax refusals in refusalsPeriod, and equal ones once.
	refusalsMax    = 32
	refusalsPeriod = time.Minute
)

// FeedPath is where the gateways of the primary datacenter serve its policies and tokens to other gateways.
// No client of the HTTP interface can send a request there.
const FeedPath = probePath + "/acl"

// server answers the gateways of other datacenters.
type server struct {
	*GatewayConfig
	own     string
	log     *slog.Logger
	source  string
	local   Local
	http    http.Server
	refused atomic.Uint64

	mu     sync.Mutex
	until  time.Time
	logged map[string]bool
}

func newServer(cfg *Config) *server {
	s := &server{GatewayConfig: cfg.Gateway, own: cfg.Datacenter, log: cfg.Logger, source: rand.Text()}
	s.http = http.Server{
		Handler: s, ReadHeaderTimeout: probeTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
		HTTP2:    &http.HTTP2Config{MaxConcurrentStreams: streamsMax, SendPingTimeout: readTimeout, PingTimeout: readTimeout},
		ErrorLog: log.New(handshakeLog{s}, "", 0),
	}
	return s
}

// checkCertificate returns an error unless the verified certificate of a peer is valid now, and is
// that of a gateway of a datacenter. Wildcards do not count, since services may have such certificates.
func checkCertificate(conn *tls.ConnectionState, datacenter string) error {
	if conn == nil || len(conn.VerifiedChains) == 0 {
		return errors.New("the peer has no certificate")
	}
	leaf, want := conn.VerifiedChains[0][0], CertificateName(datacenter)
	if !slices.ContainsFunc(leaf.DNSNames, func(name string) bool { return strings.EqualFold(name, want) }) {
		return fmt.Errorf("the certificate names %q, not %s", leaf.DNSNames, want)
	}
	if time.Now().After(leaf.NotAfter) {
		return errors.New("the certificate has expired")
	}
	return nil
}

type forwardedKey struct{}

// IsForwarded reports whether a request came over a link. Such a request must not be forwarded again.
func IsForwarded(r *http.Request) bool { return r.Context().Value(forwardedKey{}) != nil }

// Origin returns the datacenter that has forwarded a request, or the empty string if the request is not forwarded.
func Origin(r *http.Request) string {
	from, _ := r.Context().Value(forwardedKey{}).(string)
	return from
}

// ServeHTTP implements http.Handler.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	from := r.Header.Get(fromHeader)
	if err := s.admit(from, r); err != nil {
		endpoint := strings.SplitN(r.URL.Path, "/", 4) // the rest may be a confidential key
		s.refuse(r.RemoteAddr, err.Error(), "datacenter", from[:min(len(from), 64)], "method", r.Method, "endpoint", strings.Join(endpoint[:min(len(endpoint), 3)], "/"))
		w.Header().Set(api.ReasonHeader, string(api.ReasonPermission))
		http.Error(w, "Permission denied by the gateway of "+s.own+": "+err.Error(), http.StatusForbidden)
		return
	}
	w.Header().Set(sourceHeader, s.source)
	token := r.Header.Get(api.TokenHeader)
	rights := s.local.Rights(token)
	if r.URL.Path == probePath {
		setRights(w, &rights)
		w.Header().Set(certHeader, certificateOf(s.Files.Client()))
		if s.CutOff() {
			w.Header().Set(cutOffHeader, "true")
		}
		if cause := s.Stale(); cause != "" {
			w.Header().Set(api.StaleHeader, cause)
		}
		if err := s.Ready(); err != nil {
			http.Error(w, "the agent is not loaded: "+err.Error(), http.StatusServiceUnavailable)
		}
		return
	}
	inner := r.Clone(context.WithValue(r.Context(), forwardedKey{}, from))
	// This is no IP address, so the request never has the rights of this host.
	inner.RemoteAddr, inner.Host = "datacenter "+from+" at "+r.RemoteAddr, "localhost"
	inner.Header = make(http.Header)
	inner.Header.Set(api.TokenHeader, token)
	if q := r.URL.Query(); q.Has("index") && r.Header.Get(sourceHeader) != s.source {
		q.Del("index")
		inner.URL.RawQuery = q.Encode()
	}
	out := &buffer{header: w.Header()}
	if r.URL.Path != FeedPath {
		s.local.Handler.ServeHTTP(out, inner)
	} else {
		s.local.Feed(out, inner)
		if cause := s.Stale(); cause != "" {
			w.Header().Set(api.StaleHeader, cause)
		}
	}
	after := s.local.Rights(token)
	if after.View != rights.View { // the response may be for either
		after.View = ""
	}
	setRights(w, &after)
	out.send(w, r)
}

func setRights(w http.ResponseWriter, r *Rights) {
	text, _ := json.Marshal(r) //nolint:errchkjson // a token expires within 100 years
	w.Header().Set(rightsHeader, string(text))
}

func (s *server) admit(from string, r *http.Request) error {
	remote := s.Remotes[from]
	if remote == nil {
		return errors.New("the caller's datacenter is not among its remotes")
	}
	if err := checkCertificate(r.TLS, from); err != nil || r.URL.Path == probePath {
		return err
	}
	if r.URL.Path == FeedPath || strings.HasPrefix(r.URL.Path, api.ACLPath) {
		if s.local.Feed == nil {
			return errors.New("policies and tokens cross a link only to gateways that have acl, and their own datacenter as primary-datacenter")
		}
		return nil
	}
	return remote.Allows.check(r.Method, r.URL.Path)
}

// refuse counts and logs a refusal.
func (s *server) refuse(addr, reason string, attrs ...any) {
	s.refused.Add(1)
	host, _, _ := net.SplitHostPort(addr)
	key := fmt.Sprint(host, reason, attrs)
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); now.After(s.until) {
		s.until, s.logged = now.Add(refusalsPeriod), make(map[string]bool)
	}
	if !s.logged[key] && len(s.logged) < refusalsMax {
		s.logged[key] = true
		s.log.Warn("gateway refused a caller", append([]any{"from", addr, "err", reason}, attrs...)...)
	}
}

// handshakeLog takes the log of an HTTP server, which is where that reports failed handshakes.
type handshakeLog struct{ *server }

// Write implements io.Writer.
func (h handshakeLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	rest, isHandshake := strings.CutPrefix(text, "http: TLS handshake error from ")
	if addr, reason, _ := strings.Cut(rest, ": "); isHandshake && strings.Contains(reason, "tls: ") { // not a check of the port
		h.refuse(addr, reason)
	} else {
		h.log.Debug("gateway connection failed", "err", text)
	}
	return len(line), nil
}

// compressMin is the size from which a body is compressed.
const compressMin = 512

// compressors are reused, since each takes 800 kB. They are few, since a burst of changes answers
// thousands of blocking queries at once.
var (
	compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
	compressing = make(chan struct{}, 4)
)

// buffer is an [http.ResponseWriter] that keeps a response until it is complete.
type buffer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

// Header implements http.ResponseWriter.
func (b *buffer) Header() http.Header { return b.header }

// WriteHeader implements http.ResponseWriter.
func (b *buffer) WriteHeader(status int) {
	if b.status == 0 {
		b.status = status
	}
}

// Write implements http.ResponseWriter. It keeps one byte more than a link takes, which the other side refuses.
func (b *buffer) Write(text []byte) (int, error) {
	b.WriteHeader(http.StatusOK)
	b.body.Write(text[:min(len(text), bodyMax+1-b.body.Len())])
	return len(text), nil
}

// send sends the response, without its body if the caller has that.
func (b *buffer) send(w http.ResponseWriter, r *http.Request) {
	b.WriteHeader(http.StatusOK)
	body := b.body.Bytes()
	b.header.Del("Content-Length")
	switch have := r.Header.Get(haveHeader); {
	case have != "" && have == watch.Sum(body):
		b.header.Set(haveHeader, "true")
		body = nil
	case len(body) >= compressMin && r.Header.Get("Accept-Encoding") == "gzip":
		b.header.Set("Content-Encoding", "gzip")
		body = compress(body)
	}
	b.body = bytes.Buffer{} // a slow link may take long
	w.WriteHeader(b.status)
	_, _ = w.Write(body) // an error means that the caller is gone
}

func compress(body []byte) []byte {
	compressing <- struct{}{}
	defer func() { <-compressing }()
	var out bytes.Buffer
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	z.Reset(&out)
	_, _ = z.Write(body) // a buffer never fails
	_ = z.Close()
	return out.Bytes()
}
