package check

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// once runs a check once against what a test has set up.
func once(t *testing.T, cfg Config, d catalog.Definition) result {
	t.Helper()
	r := New(cfg)
	t.Cleanup(r.Close)
	if d.Timeout == 0 {
		d.Timeout = 5 * time.Second
	}
	return r.askKind(t.Context(), &d)
}

func expect(t *testing.T, got result, status catalog.Status, output string) {
	t.Helper()
	if got.status != status || !strings.Contains(got.output, output) {
		t.Errorf("%s: %s\nwant %s with %q", got.status, got.output, status, output)
	}
}

// K1: the status code of the response decides the result of an HTTP check.
func TestHTTPStatusDecides(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/busy":
			w.WriteHeader(http.StatusTooManyRequests)
		case "/broken":
			w.WriteHeader(http.StatusInternalServerError)
		case "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case "/long":
			_, _ = w.Write([]byte("beginning" + strings.Repeat("x", 2*catalog.OutputMax) + "end"))
		case "/short":
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write([]byte("half"))
		case "/echo":
			_, _ = w.Write([]byte(r.Method + " " + r.Host + " " + r.Header.Get("X-Key") + " " + r.UserAgent()))
		}
	}))
	defer server.Close()
	for path, want := range map[string]catalog.Status{
		"/": catalog.Passing, "/busy": catalog.Warning, "/broken": catalog.Critical, "/moved": catalog.Critical, "/short": catalog.Passing,
	} {
		expect(t, once(t, Config{}, catalog.Definition{HTTP: server.URL + path}), want, "HTTP GET "+server.URL+path)
	}
	expect(t, once(t, Config{}, catalog.Definition{HTTP: server.URL + "/moved", FollowRedirects: true}), catalog.Passing, "200 OK")
	expect(t, once(t, Config{Redirects: true}, catalog.Definition{HTTP: server.URL + "/moved"}), catalog.Passing, "200 OK")
	expect(t, once(t, Config{Redirects: true}, catalog.Definition{HTTP: server.URL + "/moved", DisableRedirects: true}), catalog.Critical, "302")
	long := once(t, Config{}, catalog.Definition{HTTP: server.URL + "/long"})
	expect(t, long, catalog.Passing, "xend")
	expect(t, long, catalog.Passing, "200 OK Output: beginningx")
	expect(t, long, catalog.Passing, "x"+gap+"x")
	if len(long.output) > catalog.OutputMax {
		t.Error("a long response was not truncated")
	}
	expect(t, once(t, Config{}, catalog.Definition{
		HTTP: server.URL + "/echo", Method: "post", Header: map[string][]string{"host": {"shop.test"}, "x-key": {"7"}},
	}), catalog.Passing, "POST shop.test 7 Consul Health Check")
}

func TestHTTPSNeedsATrustedCertificateUnlessToldOtherwise(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = quiet()
	server.StartTLS()
	defer server.Close()
	address := server.Listener.Addr().String()
	expect(t, once(t, Config{}, catalog.Definition{HTTP: server.URL}), catalog.Critical, "certificate")
	expect(t, once(t, Config{}, catalog.Definition{HTTP: server.URL, TLSSkipVerify: true}), catalog.Passing, "200 OK")
	expect(t, once(t, Config{}, catalog.Definition{TCP: address, TCPUseTLS: true}), catalog.Critical, "certificate")
	expect(t, once(t, Config{}, catalog.Definition{TCP: address, TCPUseTLS: true, TLSSkipVerify: true}), catalog.Passing, "TLS with")
}

// K2, K3: a UDP check without a reply passes, since few services answer an empty datagram.
func TestTCPAndUDPTellWhoListens(t *testing.T) {
	address := ports.Addr(t)
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, once(t, Config{}, catalog.Definition{TCP: address}), catalog.Passing, "success")
	listener.Close()
	expect(t, once(t, Config{}, catalog.Definition{TCP: address}), catalog.Critical, "refused")

	packets, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, once(t, Config{}, catalog.Definition{UDP: address, Timeout: 50 * time.Millisecond}), catalog.Passing, "no answer")
	packets.Close()
	expect(t, once(t, Config{}, catalog.Definition{UDP: address}), catalog.Critical, "refused")
}

func TestAnAddressWithoutAHostMeansThisHost(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	for network, want := range map[string]catalog.Status{"": catalog.Passing, "127.0.0.0/8": catalog.Passing, "192.0.2.0/24": catalog.Critical} {
		var cfg Config
		if network != "" {
			cfg.Networks = []netip.Prefix{netip.MustParsePrefix(network)}
		}
		for _, address := range []string{":" + port, "0.0.0.0:" + port} {
			expect(t, once(t, cfg, catalog.Definition{TCP: address}), want, "")
			expect(t, once(t, cfg, catalog.Definition{HTTP: "http://" + address}), want, "")
		}
	}
	_, port, _ = net.SplitHostPort(grpcServer(t))
	if got := once(t, Config{}, catalog.Definition{GRPC: ":" + port}); !strings.HasSuffix(got.output, "EOF") { // see the test of gRPC
		expect(t, got, catalog.Passing, "SERVING")
	}
}

func TestTheExitCodeDecidesWhileAChildHoldsTheOutput(t *testing.T) {
	testsize.Slow(t)
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	for code, want := range []catalog.Status{catalog.Passing, catalog.Warning, catalog.Critical} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			// The child ends when its output is closed.
			script := "(while echo; do sleep 0.1; done) & echo said; exit " + strconv.Itoa(code)
			expect(t, once(t, Config{Commands: true}, catalog.Definition{Args: []string{"sh", "-c", script}, Timeout: time.Minute}), want, "said")
		})
	}
}

func TestChecksStayWithinTheirNetworks(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	elsewhere := Config{Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	expect(t, once(t, elsewhere, catalog.Definition{HTTP: server.URL}), catalog.Critical, "may not reach")
	expect(t, once(t, elsewhere, catalog.Definition{TCP: server.Listener.Addr().String()}), catalog.Critical, "may not reach")
	r := Runner{}
	for address, want := range map[string]bool{
		"127.0.0.1": true, "192.0.2.1": true, "::1": true, "fe80::1%eth0": false, "::ffff:224.0.0.1": false,
	} {
		if got := r.allows(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s: %v", address, got)
		}
	}
}

// K6: a command check runs only if commands are enabled. Its exit code decides the status.
func TestCommandsRunOnlyWhereTheyAreEnabled(t *testing.T) {
	testsize.Slow(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("CHECK_COMMAND", "1")
	command := func(what string) catalog.Definition { return catalog.Definition{Args: []string{program, what}} }
	expect(t, once(t, Config{}, command("0")), catalog.Critical, "--check-commands")
	enabled := Config{Commands: true}
	expect(t, once(t, enabled, command("0")), catalog.Passing, "ended with 0")
	expect(t, once(t, enabled, command("1")), catalog.Warning, "ended with 1")
	expect(t, once(t, enabled, command("2")), catalog.Critical, "ended with 2")
	hangs := command("hang")
	hangs.Timeout = 500 * time.Millisecond
	expect(t, once(t, enabled, hangs), catalog.Critical, "Killed after 500ms")
	expect(t, once(t, enabled, catalog.Definition{Args: []string{"/no/such/program"}}), catalog.Critical, "no such file")
	expect(t, once(t, enabled, catalog.Definition{Problem: "use args"}), catalog.Critical, "use args")
}

// grpcServer answers gRPC health calls with the bytes that the gRPC documentation specifies.
func grpcServer(t *testing.T) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := make([]byte, 64)
		n, _ := r.Body.Read(request)
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Trailer", "Grpc-Status, Grpc-Message")
		switch string(request[:n]) {
		case "\x00\x00\x00\x00\x00":
			_, _ = w.Write([]byte{0, 0, 0, 0, 2, 8, 1})
			w.Header().Set("Grpc-Status", "0")
		case "\x00\x00\x00\x00\x05\x0a\x03web":
			_, _ = w.Write([]byte{0, 0, 0, 0, 2, 8, 2})
			w.Header().Set("Grpc-Status", "0")
		default:
			w.Header().Set("Grpc-Status", "5")
			w.Header().Set("Grpc-Message", "unknown%20service")
		}
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// K4: a gRPC check asks for the health of the whole server or of one named service.
func TestGRPCServersAreAskedForAService(t *testing.T) {
	address := grpcServer(t)
	// ask asks until the server answers: net/http closes connections that take more than two
	// seconds to begin, as may happen on a busy machine.
	ask := func(path string) result {
		for {
			if got := once(t, Config{}, catalog.Definition{GRPC: address + path}); !strings.HasSuffix(got.output, "EOF") {
				return got
			}
		}
	}
	expect(t, ask(""), catalog.Passing, "SERVING")
	expect(t, ask("/web"), catalog.Critical, "NOT_SERVING")
	expect(t, ask("/db"), catalog.Critical, "status 5: unknown service")
	for _, answer := range []string{"", "\x01\x00\x00\x00\x00", "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x01\x08", "\x00\x00\x00\x00\x02\x10\x01"} {
		if status, err := healthStatus([]byte(answer)); err == nil {
			t.Errorf("%q is status %d", answer, status)
		}
	}
}

func TestAnEndedRunnerCancelsItsChecks(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0") // never responds
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	r := New(Config{})
	begun := make(chan struct{})
	inner := r.ask
	r.mu.Lock()
	r.ask = func(ctx context.Context, d *catalog.Definition) result {
		close(begun)
		return inner(ctx, d)
	}
	r.mu.Unlock()
	r.StartJob(unobserved(t, catalog.Definition{ID: "x", HTTP: "http://" + listener.Addr().String(), Interval: time.Nanosecond, Timeout: time.Hour}))
	<-begun
	r.Close()
}

// The output of a check goes to all members.
func TestOutputHasNoPassword(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "sesame" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	d := catalog.Definition{HTTP: "http://monitor:sesame@" + server.Listener.Addr().String()}
	answered := once(t, Config{}, d)
	expect(t, answered, catalog.Passing, "http://"+server.Listener.Addr().String())
	server.Close()
	for _, got := range []result{answered, once(t, Config{}, d), once(t, Config{}, catalog.Definition{HTTP: d.HTTP + "/%"})} {
		if strings.Contains(got.output, "sesame") {
			t.Error(got.output)
		}
	}
}

func TestACheckOverUDPEndsWithItsContext(t *testing.T) {
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	r := New(Config{})
	defer r.Close() // must not wait for the timeout
	r.StartJob(unobserved(t, catalog.Definition{ID: "x", UDP: packets.LocalAddr().String(), Interval: time.Nanosecond, Timeout: time.Hour}))
	if _, _, err := packets.ReadFrom(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
}

// unobserved returns a job that must report no result.
func unobserved(t *testing.T, d catalog.Definition) catalog.Job {
	return catalog.Job{Definition: d, Observe: func(catalog.Status, string) { t.Errorf("check %s was observed", d.ID) }}
}
