package consul

// These tests need more than a script has: recursors, servers to check, or UDP.

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// setup is what both agents are started with.
type setup struct {
	recursors   []string
	definitions string // HCL, which may have commands
}

// onBoth runs a test against hearsay, and with -consul against Consul too.
func (s setup) onBoth(t *testing.T, test func(t *testing.T, side string, a Agent)) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "definitions.hcl"), []byte(s.definitions), 0o600))
	t.Run("hearsay", func(t *testing.T) {
		t.Parallel()
		a, err := agent.Start(t.Context(), agent.Config{
			Name: nodeName, Security: agent.Dev, Network: agent.Local, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: "127.0.0.1:0",
			ServiceDir: dir, CheckCommands: true, DNSRecursors: s.recursors, Logger: slog.New(slog.DiscardHandler),
		})
		must(t, err)
		t.Cleanup(func() { must(t, a.Close()) })
		test(t, "hearsay", Agent{HTTP: a.HTTPAddr().String(), DNS: a.DNSAddr().String()})
	})
	if *withConsul {
		args := []string{"-config-dir", dir, "-enable-local-script-checks"}
		for _, r := range s.recursors {
			args = append(args, "-recursor", r)
		}
		t.Run("consul", func(t *testing.T) {
			t.Parallel()
			test(t, "consul", Start(t, nodeName, args...))
		})
	}
}

func (s setup) playOnBoth(t *testing.T, script string) {
	steps := parse(t, t.Name(), script)
	s.onBoth(t, func(t *testing.T, side string, a Agent) { play(t, side, a, steps) })
}

// recursor answers with a response code, and with NOERROR gives every name the address 192.0.2.7.
func recursor(t *testing.T, code int) string {
	addr := ports.Addr(t)
	for _, network := range []string{"udp", "tcp"} {
		started, failed := make(chan struct{}), make(chan error, 1)
		s := &dns.Server{Addr: addr, Net: network, NotifyStartedFunc: func() { close(started) }}
		s.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, req *dns.Msg) {
			m := new(dns.Msg).SetRcode(req, code)
			if q := req.Question[0]; code == dns.RcodeSuccess && q.Qtype == dns.TypeA {
				m.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass, Ttl: 60}, A: net.IPv4(192, 0, 2, 7)}}
			}
			_ = w.WriteMsg(m) // the agent may have ended
		})
		go func() { failed <- s.ListenAndServe() }()
		select {
		case <-started:
		case err := <-failed:
			t.Fatal(err)
		}
		t.Cleanup(func() { must(t, s.Shutdown()) })
	}
	return addr
}

func TestRecursorsResolveHostNames(t *testing.T) {
	t.Parallel()
	setup{recursors: []string{recursor(t, dns.RcodeSuccess)}}.playOnBoth(t, `
PUT /v1/agent/service/register {"Name": "rds", "Address": "db.example.com", "Port": 5432}
PUT /v1/catalog/register {"Node": "saas", "Address": "api.example.com", "Service": {"Service": "saas", "Port": 443}}
DNS rds.service.consul A
= NOERROR CNAME db.example.com.; A 192.0.2.7
DNS rds.service.consul SRV additional
= NOERROR A 192.0.2.7
DNS saas.node.consul A
= NOERROR CNAME api.example.com.; A 192.0.2.7
DNS saas.service.consul SRV additional
= NOERROR A 192.0.2.7`)
}

func TestARecursorThatRefusesIsSkipped(t *testing.T) {
	t.Parallel()
	setup{recursors: []string{recursor(t, dns.RcodeRefused), recursor(t, dns.RcodeSuccess)}}.playOnBoth(t, `
DNS db.example.com A
= NOERROR A 192.0.2.7`)
}

func TestDatagramsHoldAllInstancesInChangingOrder(t *testing.T) {
	t.Parallel()
	var services strings.Builder
	for i := range 60 {
		fmt.Fprintf(&services, "services { name = \"many\", id = \"m%d\", address = \"10.0.0.%[1]d\", port = 80 }\n", i+1)
	}
	for i := range 2 {
		fmt.Fprintf(&services, "services { name = \"hosts\", id = \"h%d\", address = \"h%[1]d.example.com\" }\n", i)
	}
	setup{definitions: services.String()}.onBoth(t, func(t *testing.T, side string, a Agent) {
		play(t, side, a, parse(t, t.Name(), "GET /v1/health/service/hosts\n= 200 [{}, {}]\nGET /v1/health/service/many\n= 200 [{}"+strings.Repeat(", {}", 59)+"]"))
		m, err := dns.Exchange(new(dns.Msg).SetQuestion("_many._tcp.service.consul.", dns.TypeSRV).SetEdns0(16384, false), a.DNS)
		if must(t, err); len(m.Answer) != 60 || m.Truncated {
			t.Errorf("%d of 60 instances, truncated is %t", len(m.Answer), m.Truncated)
		}
		for _, name := range []string{"many", "hosts"} {
			first := make(map[string]bool)
			for range 60 {
				m, err := dns.Exchange(new(dns.Msg).SetQuestion(name+".service.consul.", dns.TypeA), a.DNS)
				must(t, err)
				first[m.Answer[0].String()] = true
			}
			if len(first) < 2 {
				t.Errorf("the first record is always %v", first)
			}
		}
	})
}

func TestChecksGiveTheSameVerdicts(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/short":
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "half")
		case "/busy":
			w.WriteHeader(http.StatusTooManyRequests)
			fallthrough
		case "/endless":
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	var definitions, script strings.Builder
	for i, c := range []struct{ check, want string }{
		{`tcp = ":PORT"`, "passing"},
		{`tcp = "0.0.0.0:PORT"`, "passing"},
		{`http = "http://:PORT/"`, "passing"},
		{`http = "http://127.0.0.1:PORT/short"`, "passing"},
		{`http = "http://127.0.0.1:PORT/endless", timeout = "500ms"`, "passing"},
		{`http = "http://127.0.0.1:PORT/busy", timeout = "500ms"`, "warning"},
		{`args = ["sh", "-c", "sleep 1.5 & exit 0"]`, "passing"},
		{`args = ["sh", "-c", "sleep 1.5 & exit 1"]`, "warning"},
	} {
		fmt.Fprintf(&definitions, "checks { name = \"c%d\", interval = \"1s\", %s }\n", i, strings.ReplaceAll(c.check, "PORT", port))
		fmt.Fprintf(&script, "GET /v1/agent/checks\n= 200 {\"c%d\": {\"Status\": %q}}\n", i, c.want)
	}
	setup{definitions: definitions.String()}.playOnBoth(t, script.String())
}
