package check

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

func TestChecksShowAClientCertificateAndSayWhyItIsRefused(t *testing.T) {
	ca, stranger := certs.CA(t, "ca"), certs.CA(t, "stranger")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Grpc-Status", "0")
		_, _ = w.Write([]byte{0, 0, 0, 0, 2, 1 << 3, serving})
	}))
	server.Config.ErrorLog, server.EnableHTTP2 = quiet(), true
	server.TLS = &tls.Config{
		Certificates: ca.Issue(t, "web").Pair(), ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert, NextProtos: []string{"h2", "http/1.1"},
	}
	server.StartTLS()
	defer server.Close()
	with := func(trusted *certs.Issued, own []tls.Certificate) Config {
		return Config{TLS: func() *tls.Config { return &tls.Config{RootCAs: trusted.Pool(), Certificates: own} }}
	}
	address, own := server.Listener.Addr().String(), ca.Issue(t, "checker").Pair()
	for _, d := range []catalog.Definition{{HTTP: server.URL}, {GRPC: address, GRPCUseTLS: true}, {TCP: address, TCPUseTLS: true}} {
		expect(t, once(t, with(ca, own), d), catalog.Passing, address)
		expect(t, once(t, with(stranger, own), d), catalog.Critical, "not trusted: check-ca")
		if d.TCP == "" {
			expect(t, once(t, with(ca, nil), d), catalog.Critical, "requires a client certificate: set check-cert")
			expect(t, once(t, with(ca, stranger.Issue(t, "checker").Pair()), d), catalog.Critical, "does not trust the CA of the client certificate")
		}
		d.TLSServerName = "db"
		expect(t, once(t, with(ca, own), d), catalog.Critical, `not for "db"`)
		d.TLSSkipVerify = true
		expect(t, once(t, with(stranger, own), d), catalog.Passing, address)
	}
}

// serverWith returns the URL of a server that accepts only one key exchange.
func serverWith(t testing.TB, version uint16, curve tls.CurveID) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = quiet()
	server.TLS = &tls.Config{MaxVersion: version, CurvePreferences: []tls.CurveID{curve}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

func TestChecksPassWithEachKeyExchangeThatGoOffersByDefault(t *testing.T) {
	var offered []tls.CurveID
	client, server := net.Pipe()
	go func() { _ = tls.Client(client, &tls.Config{ServerName: "web"}).HandshakeContext(t.Context()) }()
	_ = tls.Server(server, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		offered = hello.SupportedCurves
		return nil, server.Close() // the first message is all that is needed
	}}).HandshakeContext(t.Context())
	if !slices.Contains(offered, tls.CurveP256) {
		t.Fatalf("Go offers %v", offered)
	}
	for _, curve := range offered {
		url := serverWith(t, tls.VersionTLS13, curve)
		expect(t, once(t, Config{}, catalog.Definition{HTTP: url, TLSSkipVerify: true}), catalog.Passing, url)
	}
	url := serverWith(t, tls.VersionTLS12, tls.CurveP384)
	expect(t, once(t, Config{}, catalog.Definition{HTTP: url, TLSSkipVerify: true}), catalog.Passing, url)
}

func TestAHandshakeUsesX25519WithoutARetryIfTheServerLacksTheHybrid(t *testing.T) {
	r := New(Config{})
	defer r.Close()
	addr := strings.TrimPrefix(serverWith(t, tls.VersionTLS13, tls.X25519), "https://")
	conn, err := r.tlsDialer(&catalog.Definition{TLSSkipVerify: true}).Connect(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conn.ConnectionState().HelloRetryRequest {
		t.Error("the server had to ask for another key")
	}
}
