package federation

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// verified returns the state of a connection whose peer has a certificate from a trusted CA.
func verified(name string, validFor time.Duration) *tls.ConnectionState {
	leaf := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(validFor)}
	return &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{leaf}}}
}

// serverFor returns a gateway's server that has a link to the datacenter "us".
func serverFor(handler http.HandlerFunc) *server {
	s := newServer(&Config{Datacenter: "eu", Logger: slog.New(slog.DiscardHandler), Gateway: &GatewayConfig{Remotes: map[string]*Remote{"us": {}}}})
	s.local = Local{Handler: handler, Rights: func(string) Rights { return Rights{} }}
	return s
}

func requestFromUS() *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/v1/catalog/nodes?index=7", nil)
	r.Header.Set(fromHeader, "us")
	r.TLS = verified("gateway.us.consul", time.Hour)
	return r
}

func TestACallerNeedsTheGatewayCertificateOfItsDatacenter(t *testing.T) {
	for name, conn := range map[string]*tls.ConnectionState{
		"no TLS":             nil,
		"no certificate":     {},
		"another datacenter": verified("gateway.ap.consul", time.Hour),
		"a wildcard":         verified("*.us.consul", time.Hour),
		"expired":            verified("gateway.us.consul", -time.Hour),
	} {
		s := serverFor(func(http.ResponseWriter, *http.Request) { t.Errorf("%s: the request was served", name) })
		w, r := httptest.NewRecorder(), requestFromUS()
		r.TLS = conn
		s.ServeHTTP(w, r)
		if w.Code != http.StatusForbidden || s.refused.Load() != 1 {
			t.Errorf("%s: status %d, %d refusals", name, w.Code, s.refused.Load())
		}
	}
}

func TestAGatewayBlocksOnlyOnItsOwnIndex(t *testing.T) {
	var index string
	s := serverFor(func(_ http.ResponseWriter, r *http.Request) { index = r.URL.Query().Get("index") })
	source := "another gateway"
	for _, want := range []string{"", "7"} {
		w, r := httptest.NewRecorder(), requestFromUS()
		r.Header.Set(sourceHeader, source)
		s.ServeHTTP(w, r)
		if index != want {
			t.Errorf("source %q: index %q, want %q", source, index, want)
		}
		source = w.Header().Get(sourceHeader)
	}
}

func TestAResponseIsNotSharedIfRightsChangedWhileItWasMade(t *testing.T) {
	view := "old"
	s := serverFor(func(http.ResponseWriter, *http.Request) { view = "new" })
	s.local.Rights = func(string) Rights { return Rights{View: view, Catalog: "catalog"} }
	for _, want := range [][2]string{{"", ""}, {"new", "catalog"}} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, requestFromUS())
		var rights Rights
		err := json.Unmarshal([]byte(w.Header().Get(rightsHeader)), &rights)
		if got := [2]string{rights.Class("/v1/kv/k"), rights.Class("/v1/catalog/nodes")}; err != nil || got != want {
			t.Errorf("classes for keys and nodes: %q, want %q: %v", got, want, err)
		}
	}
}
