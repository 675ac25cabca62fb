package check

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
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
