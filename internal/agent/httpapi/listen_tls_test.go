package httpapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

// overHTTP2 serves a fake over TLS, and returns a function that sends requests over one connection,
// expects a status, and returns the body of the response.
func overHTTP2(t *testing.T, set func(*Config)) (do func(path string, body io.Reader, status int) io.ReadCloser, f *fake) {
	f = newFake()
	cfg := Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard}
	set(&cfg)
	s, l, ca := New(cfg), make(pipes), certs.CA(t, "ca")
	own := &tls.Config{Certificates: ca.Issue(t, "agent").Pair(), NextProtos: []string{"h2"}, SessionTicketsDisabled: true}
	served := make(chan error, 1)
	go func() { served <- s.ServeTLS(l, own) }()
	conn, theirs := net.Pipe()
	l <- theirs
	transport := &http.Transport{
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true,
	}
	t.Cleanup(func() {
		conn.Close()
		if err := errors.Join(s.Shutdown(context.Background()), <-served); err != nil {
			t.Error(err)
		}
	})
	return func(path string, body io.Reader, status int) io.ReadCloser {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://localhost"+path, body)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := transport.RoundTrip(r)
		if err != nil || resp.ProtoMajor != 2 || resp.StatusCode != status {
			t.Fatalf("%s: %v, %v, want status %d", path, resp, err, status)
		}
		return resp.Body
	}, f
}

func TestAQuietStreamStaysOpenOverHTTP2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		do, f := overHTTP2(t, func(*Config) {})
		events := do(api.Prefix+"events", nil, http.StatusOK)
		defer events.Close()
		go func() {
			time.Sleep(10 * time.Minute)
			f.events <- hearsay.Event{Kind: hearsay.MetaSet, Member: f.Self(), Key: "late"}
		}()
		lines := bufio.NewScanner(events)
		for !strings.Contains(lines.Text(), "late") {
			if !lines.Scan() {
				t.Fatalf("the stream has ended: %v", lines.Err())
			}
		}
	})
}

func TestAHandlerMayPauseBetweenReadsOverHTTP2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		slow := func(w http.ResponseWriter, r *http.Request) {
			_, err := io.CopyN(io.Discard, r.Body, 1)
			time.Sleep(time.Minute)
			if n, rest := io.Copy(io.Discard, r.Body); n != size-1 || err != nil || rest != nil {
				t.Errorf("read %d bytes: %v, %v", n, err, rest)
			}
		}
		do, _ := overHTTP2(t, func(c *Config) { c.Metrics = http.HandlerFunc(slow) })
		body, sender := io.Pipe()
		go func() {
			_, err := sender.Write(make([]byte, size))
			time.Sleep(time.Minute + time.Second)
			sender.CloseWithError(err)
		}()
		do("/metrics", body, http.StatusOK).Close()
	})
}

func TestRequestsOverHTTP2CountAsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		do, _ := overHTTP2(t, func(c *Config) { c.connsHere = 3 })
		first := do(api.Prefix+"events", nil, http.StatusOK)
		defer do(api.Prefix+"events", nil, http.StatusOK).Close()
		do(api.Prefix+"events", nil, http.StatusServiceUnavailable).Close()
		do("/healthz", nil, http.StatusOK).Close()
		first.Close()
		synctest.Wait()
		do(api.Prefix+"events", nil, http.StatusOK).Close()
	})
}
