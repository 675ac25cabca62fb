package httpapi

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// DNS rebinding: a page of evil.example whose name resolves to this host.
func TestHostMustNameThisHost(t *testing.T) {
	_, addr := start(t, newFake(), nil)
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"localhost", "LOCALHOST:" + port, "localhost.:80", "127.0.0.1", "127.9.9.9:1", "[::1]", "[::1]:80", "web-1.example.org:" + port, "web-1.example.org.", "10.0.0.1", "[2001:db8::1]:80"} {
		request{"GET", "/healthz", "", map[string]string{"Host": host}, 200, "ok"}.do(t, addr)
	}
	for _, host := range []string{"evil.example", "evil.example:" + port, "localhost.evil.example", "127.0.0.1.evil.example", "web-2.example.org", "a", "hearsay.infra.svc"} {
		request{"GET", api.Prefix + "members", "", map[string]string{"Host": host}, 421, `"reason":"host"`}.do(t, addr)
		request{"POST", api.Prefix + "leave", "{}", map[string]string{"Host": host}, 421, `"reason":"host"`}.do(t, addr)
	}
}

// No browser omits the Host header. A proxy may pass on a browser's header with HTTP/1.0, so the version proves nothing.
func TestHealthChecksNeedNoHost(t *testing.T) {
	_, addr := start(t, newFake(), nil)
	for head, want := range map[string]int{
		"GET /healthz HTTP/1.0":                       200,
		"OPTIONS /healthz HTTP/1.0":                   200,
		"OPTIONS / HTTP/1.0":                          307,
		"GET /healthz HTTP/1.1\r\nHost:":              200,
		"GET /healthz HTTP/1.1\r\nHost: .":            421,
		"GET /healthz HTTP/1.0\r\nHost: evil.example": 421,
	} {
		conn, err := net.Dial("tcp", addr)
		check(t, err)
		_, err = conn.Write([]byte(head + "\r\n\r\n"))
		check(t, err)
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		check(t, err)
		if resp.StatusCode != want {
			t.Errorf("%q: status %d, want %d", head, resp.StatusCode, want)
		}
		check(t, resp.Body.Close())
		check(t, conn.Close())
	}
}

func TestBrowsersMayNotWriteForOtherSites(t *testing.T) {
	f := newFake()
	_, addr := start(t, f, nil)
	for _, h := range []map[string]string{
		{"Origin": "https://evil.example"},
		{"Origin": "null"},
		{"Origin": "http://localhost:1"},
		{"Sec-Fetch-Site": "cross-site"},
		{"Sec-Fetch-Site": "same-site"},
	} {
		for _, method := range []string{"POST", "PUT", "DELETE"} {
			request{method, api.Prefix + "leave", "{}", h, 403, `"reason":"cross_origin"`}.do(t, addr)
		}
	}
	if f.left {
		t.Error("the node was made to leave")
	}
	request{"POST", api.Prefix + "retire", `{"member":"b"}`, map[string]string{"Sec-Fetch-Site": "same-origin"}, 200, "{}"}.do(t, addr)
	request{"POST", api.Prefix + "retire", `{"member":"b"}`, map[string]string{"Origin": "http://" + addr}, 200, "{}"}.do(t, addr)
	request{"OPTIONS", api.Prefix + "leave", "", map[string]string{"Origin": "https://evil.example"}, 405, `"reason":"method"`}.do(t, addr)
}

func TestTokenGuardsWrites(t *testing.T) {
	s, addr := start(t, newFake(), nil)
	s.SetToken("a-token-of-some-length")
	retire := func(header, value string, status int, want string) {
		t.Helper()
		request{"POST", api.Prefix + "retire", `{"member":"b"}`, map[string]string{header: value}, status, want}.do(t, addr)
	}
	retire("X-None", "", 401, `"reason":"token_required"`)
	retire("Authorization", "Bearer wrong", 401, `"reason":"token_required"`)
	retire("Authorization", "Basic a-token-of-some-length", 401, `"reason":"token_required"`)
	retire(api.TokenHeader, "", 401, `"reason":"token_required"`)
	retire("Authorization", "Bearer a-token-of-some-length", 200, "{}")
	retire("Authorization", "bearer a-token-of-some-length", 200, "{}")
	retire(api.TokenHeader, "a-token-of-some-length", 200, "{}")
	request{"GET", api.Prefix + "members", "", nil, 200, `"a"`}.do(t, addr)
	s.SetToken("another-token-of-some-length")
	retire("Authorization", "Bearer a-token-of-some-length", 401, `"reason":"token_required"`)
	s.SetToken("")
	retire("X-None", "", 200, "{}")
}

func TestRequiredTokenGuardsReads(t *testing.T) {
	s, addr := start(t, newFake(), func(c *Config) { c.RequireToken = true })
	read := request{"GET", api.Prefix + "members", "", nil, 401, `"reason":"token_required"`}
	read.do(t, addr)
	s.SetToken("a-token-of-some-length")
	read.do(t, addr)
	request{"GET", "/metrics", "", nil, 401, `"reason":"token_required"`}.do(t, addr)
	request{"GET", "/healthz", "", nil, 200, "ok"}.do(t, addr)
	request{"GET", "/readyz", "", nil, 200, "ready"}.do(t, addr)
	request{"GET", "/metrics", "", map[string]string{"Authorization": "Bearer a-token-of-some-length"}, 200, "metrics"}.do(t, addr)
}

// from returns a request as it arrives at 10.0.0.1 from another address.
func from(remote, method, path string) *http.Request {
	r := httptest.NewRequest(method, "http://10.0.0.1:8500"+path, strings.NewReader(`{"member":"b"}`))
	r.Header.Set("Content-Type", "application/json")
	r.RemoteAddr = remote
	local := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 8500}
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, net.Addr(local)))
}

func TestWithoutTokenOnlyThisHostWrites(t *testing.T) {
	f := newFake()
	s := New(Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard, Pprof: true})
	for _, tt := range []struct {
		remote, method, path string
		status               int
	}{
		{"10.0.0.2:5", "GET", api.Prefix + "members", 200},
		{"10.0.0.2:5", "POST", api.Prefix + "retire", 403},
		{"10.0.0.1:5", "POST", api.Prefix + "retire", 200},
		{"127.0.0.1:5", "POST", api.Prefix + "retire", 200},
		{"[::ffff:10.0.0.1]:5", "POST", api.Prefix + "retire", 200},
		{"nonsense", "POST", api.Prefix + "retire", 403},
		{"10.0.0.2:5", "GET", "/debug/pprof/", 403},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, from(tt.remote, tt.method, tt.path))
		if w.Code != tt.status {
			t.Errorf("%s %s from %s: %d, want %d", tt.method, tt.path, tt.remote, w.Code, tt.status)
		}
	}
}

func TestListedNetworksWriteWithoutAToken(t *testing.T) {
	f := newFake()
	networks := []netip.Prefix{netip.MustParsePrefix("172.17.0.0/16"), netip.MustParsePrefix("fe80::/64")}
	for token, refused := range map[string]int{"": 403, master: 401} {
		s := New(Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard, WriteNetworks: networks})
		s.SetToken(token)
		for remote, status := range map[string]int{
			"172.17.0.2:5": 200, "[::ffff:172.17.0.2]:5": 200, "[fe80::1%eth0]:5": 200,
			"172.18.0.2:5": refused, "datacenter eu at 172.17.0.2:5": refused,
		} {
			w := httptest.NewRecorder()
			s.ServeHTTP(w, from(remote, "POST", api.Prefix+"retire"))
			if w.Code != status {
				t.Errorf("from %s, with the token %q: %d, want %d", remote, token, w.Code, status)
			}
		}
	}
}

func TestProfilesAreServedWhenAsked(t *testing.T) {
	_, addr := start(t, newFake(), func(c *Config) { c.Pprof = true })
	request{"GET", "/debug/pprof/goroutine?debug=1", "", nil, 200, "goroutine profile"}.do(t, addr)
}

func TestLongHeadersAreRefused(t *testing.T) {
	testsize.Slow(t)
	_, addr := start(t, newFake(), nil)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/healthz", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Long", strings.Repeat("x", 3*headerMax))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("status %d", resp.StatusCode)
	}
}

func TestTimeoutsAreSet(t *testing.T) {
	s := New(Config{Metrics: http.NotFoundHandler(), Logger: discard})
	h := &s.http
	if h.ReadHeaderTimeout <= 0 || h.ReadTimeout <= 0 || h.IdleTimeout <= 0 || h.MaxHeaderBytes != headerMax {
		t.Errorf("limits are %v %v %v %d", h.ReadHeaderTimeout, h.ReadTimeout, h.IdleTimeout, h.MaxHeaderBytes)
	}
}

func TestNoHostTakesAllConnections(t *testing.T) {
	l := bound(nil, nil)
	for _, from := range []struct {
		ip   string
		most int
	}{{"192.0.2.1", 1024}, {"2001:db8::1", 1024}, {"192.0.2.2", 1024}, {"192.0.2.3", 1024}, {"192.0.2.4", 0}, {"this host", connsHere}} {
		ip, _ := netip.ParseAddr(from.ip) // zero for this host
		admitted := 0
		for l.admit(ip) == fullPlace {
			admitted++
		}
		if admitted != from.most {
			t.Errorf("%s gets %d connections, want %d", from.ip, admitted, from.most)
		}
	}
}

func TestTheLimitOfAClientIsASetting(t *testing.T) {
	for _, most := range []int{3, 5000} {
		l := New(Config{Metrics: http.NotFoundHandler(), Logger: discard, ConnsPerClient: most}).bound(nil).(*boundListener)
		admitted := 0
		for l.admit(netip.MustParseAddr("192.0.2.1")) == fullPlace {
			admitted++
		}
		if admitted != most {
			t.Errorf("a client gets %d connections, want %d", admitted, most)
		}
	}
}

// sharedListener is on loopback, and says that it listens on all addresses.
type sharedListener struct{ net.Listener }

func (sharedListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6zero} }

func TestContainersMayCallASharedListenerByName(t *testing.T) {
	s, _ := start(t, newFake(), nil)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	go func() { _ = s.Serve(sharedListener{l}) }() // ends with the server
	for status, hosts := range map[int]string{
		200: "consul:8500 10.96.0.20 hearsay.infra.svc hearsay.infra.svc.cluster.local.:8500 consul.service.consul consul.service.dc1.consul",
		421: "evil.example hearsay.infra.svc.evil.example a.svc.cluster.local.evil.example consul.service.consul.example",
	} {
		for host := range strings.FieldsSeq(hosts) {
			request{"GET", "/healthz", "", map[string]string{"Host": host}, status, ""}.do(t, l.Addr().String())
		}
	}
}

func TestConnectionsOfOneAddressAreCapped(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b, here := bound(inner, newRefusals(discard)), netip.Addr{}
	var l net.Listener = b
	defer l.Close()
	const free = 4
	b.perIP[here], b.spare = connsHere-free, connsSpare
	accepted := make(chan net.Conn, free+1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			accepted <- conn
		}
	}()
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	var ours, theirs []net.Conn
	for range free {
		ours = append(ours, dial())
		theirs = append(theirs, <-accepted)
	}
	extra := dial()
	if n, err := extra.Read(make([]byte, 1)); err == nil {
		t.Errorf("connection %d is served %d bytes", connsHere+1, n)
	}
	theirs[0].Close()
	theirs[0].Close() // frees its slot only once
	again := dial()
	theirs[0] = <-accepted
	for _, c := range append(append(ours, theirs...), extra, again) {
		c.Close()
	}
	l.Close()
	<-ended
	if b.perIP[here] != connsHere-free || b.spare != connsSpare {
		t.Errorf("%d spare connections are counted after all were closed, %v", b.spare, b.perIP)
	}
}

// A health check of an agent is answered however many clients watch it.
func TestThoseWhoWaitLeaveRoomForOneAnswer(t *testing.T) {
	const few = 20
	s, addr := start(t, newFake(), func(c *Config) { c.connsHere = few })
	hold(t, addr, few)
	request{"GET", "/healthz", "", nil, 200, "ok"}.do(t, addr)
	request{"GET", api.Prefix + "questions", "", nil, 503, `"reason":"connections"`}.do(t, addr)
	request{"GET", "/v1/event/list?index=1", "", nil, 503, "too many connections"}.do(t, addr)
	if got := s.Refused(); got["connection"] != 0 || got["wait"] != 2 {
		t.Errorf("refused are %v", got)
	}
}

func TestConnectionsBeyondTheSpareOnesAreClosed(t *testing.T) {
	var log lockedBuffer
	const few = 20
	s, addr := start(t, newFake(), func(c *Config) { c.Logger, c.connsHere = slog.New(slog.NewTextHandler(&log, nil)), few })
	hold(t, addr, few+connsSpare)
	if _, err := http.Get("http://" + addr + "/healthz"); err == nil { //nolint:bodyclose,noctx // there is none
		t.Error("a connection beyond the limit was served")
	}
	if got := s.Refused(); got["connection"] != 1 || got["wait"] != 0 {
		t.Errorf("refused are %v", got)
	}
	if text := log.String(); !strings.Contains(text, "http connections closed: too many are open") || !strings.Contains(text, "from=127.0.0.1:") {
		t.Errorf("the log says %s", text)
	}
}

// hold opens connections, which end with the test.
func hold(t *testing.T, addr string, count int) {
	t.Helper()
	for range count {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
	}
}

// lockedBuffer is a log that is read while it is written.
type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(text)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func TestWriteNetworksDoNotOpenThisHostPastItsToken(t *testing.T) {
	f := newFake()
	s := New(Config{Node: f, Agent: f, Metrics: http.NotFoundHandler(), Logger: discard, WriteNetworks: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}})
	s.SetToken(master)
	for remote, status := range map[string]int{"127.0.0.1:5": 401, "10.0.0.1:5": 401, "10.0.0.2:5": 200} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, from(remote, "POST", api.Prefix+"retire"))
		if w.Code != status {
			t.Errorf("from %s: %d, want %d", remote, w.Code, status)
		}
	}
}
