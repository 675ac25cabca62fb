package tlsfiles

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"
)

// verdictWait is how long a server may take to refuse a client certificate, after the handshake.
const verdictWait = time.Second

// Dialer connects to servers. Its errors say why a handshake has failed. It is safe for concurrent
// use.
type Dialer struct {
	// Dial opens a connection without TLS.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Config returns a new configuration for each connection. Its ServerName defaults to the host.
	Config func() *tls.Config
	// Settings are named in the advice of errors.
	Settings Settings
	// Timeout bounds a handshake; 0: only the context does.
	Timeout time.Duration
	// ServerCert is the file from which the server takes its own certificate. A server that presents that
	// one need not have the name that was dialed. A file that cannot be read is ignored.
	ServerCert string

	asked atomic.Bool // a server has asked for a client certificate
}

// Connect opens a connection, and offers protocols such as "h2" in its handshake.
func (d *Dialer) Connect(ctx context.Context, addr string, protocols ...string) (*tls.Conn, error) {
	raw, err := d.Dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	cfg := d.Config()
	cfg.NextProtos = protocols
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(addr) // Dial has accepted it
	}
	if known := certificatesIn(d.ServerCert); len(known) > 0 && cfg.ServerName != "" {
		waiveName(cfg, known)
	}
	// By default a certificate is withheld from a server that names other CAs, which then reports
	// that there is none. That would hide the cause.
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		d.asked.Store(true)
		if len(cfg.Certificates) == 0 {
			return new(tls.Certificate), nil
		}
		return &cfg.Certificates[0], nil
	}
	if d.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Timeout)
		defer cancel()
	}
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close() // the handshake has the cause
		return nil, d.Settings.explain(err)
	}
	return conn, nil
}

// certificatesIn returns the certificates in a file; nil if there are none.
func certificatesIn(path string) []*x509.Certificate {
	if path == "" {
		return nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	all, _ := parseCertificates(data) // the server reports a damaged file
	return all
}

// waiveName makes a client verify a server as usual, except for the name in a certificate that it knows.
func waiveName(cfg *tls.Config, known []*x509.Certificate) {
	cfg.InsecureSkipVerify = true // VerifyConnection takes its place
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		sent := state.PeerCertificates // never empty at a client
		options := x509.VerifyOptions{Roots: cfg.RootCAs, Intermediates: poolOf(sent[1:]...), DNSName: cfg.ServerName}
		if slices.ContainsFunc(known, sent[0].Equal) {
			options.DNSName = ""
		}
		if _, err := sent[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: sent, Err: err}
		}
		return nil
	}
}

// refusal returns why the server refuses the client certificate, or nil. In TLS 1.3 a refusal comes
// after the handshake, and an acceptance is silent. The connection is of no use afterwards.
func (d *Dialer) refusal(ctx context.Context, conn *tls.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) })() // fails only if conn is closed
	if _, err := conn.Read(make([]byte, 1)); alertOf(err) != "" {
		return d.Settings.explain(err)
	}
	return nil
}

// Transport makes a transport use the dialer for https, and returns it with errors that name their
// cause.
func (d *Dialer) Transport(t *http.Transport, protocols ...string) *Transport {
	t.DialContext = d.Dial
	t.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		conn, err := d.Connect(ctx, addr, protocols...)
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	return &Transport{t, d, protocols}
}

// Transport sends requests over the connections of a [Dialer].
type Transport struct {
	*http.Transport
	dialer    *Dialer
	protocols []string
}

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.Transport.RoundTrip(r)
	_, explained := errors.AsType[*HandshakeError](err)
	switch {
	case err == nil || explained || r.URL.Scheme != "https":
		return resp, err
	case alertOf(err) != "":
		return nil, t.dialer.Settings.explain(err)
	case !t.dialer.asked.Load() || r.Context().Err() != nil || isDial(err):
		return nil, err
	}
	// A server that refuses the client certificate closes the connection while the request is being
	// written, and net/http often reports only that. A connection without a request gets the reason.
	addr := net.JoinHostPort(r.URL.Hostname(), cmp.Or(r.URL.Port(), "443"))
	if conn, failed := t.dialer.Connect(r.Context(), addr, t.protocols...); failed == nil {
		defer conn.Close()
		if refused := t.dialer.refusal(r.Context(), conn); refused != nil {
			return nil, refused
		}
	}
	return nil, err
}

func isDial(err error) bool {
	op, is := errors.AsType[*net.OpError](err)
	return is && op.Op == "dial"
}
