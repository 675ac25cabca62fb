package dns

import (
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	miekg "github.com/miekg/dns"
	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
	"github.com/hearsay-gossip/hearsay/seal"
)

// reply returns the answer to any message, valid or not.
func (s *Server) reply(req *miekg.Msg, overTCP bool, client netip.AddrPort) *miekg.Msg {
	m, _ := s.compose(s.newQuery(req, overTCP, client))
	return m
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var discard = slog.New(slog.DiscardHandler)

// serverOf answers for a node "n.1" with a catalogue of its own.
func serverOf(t testing.TB, set func(*Config)) (*Server, *catalog.Catalog) {
	t.Helper()
	return serverOn(t, nodeOf(t), set)
}

func nodeOf(t testing.TB) *hearsay.Node {
	t.Helper()
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "n.1", seal.DevRing(t.Name()), discard
	node, err := hearsay.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func serverOn(t testing.TB, node *hearsay.Node, set func(*Config)) (*Server, *catalog.Catalog) {
	t.Helper()
	c, err := catalog.Start(catalog.Config{Node: node, Logger: discard})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	of := Config{Catalog: c.Reader, Name: "n.1", Logger: discard}
	of.Queries = storedquery.New(storedquery.Config{Node: node, Catalog: c.Reader, Logger: discard, Fallback: true})
	if set != nil {
		set(&of)
	}
	return seeded(newServer(of)), c
}

// seeded makes a server draw the same turns in each run.
func seeded(s *Server) *Server {
	s.turns.draw = rand.New(rand.NewPCG(1, 2)).Uint64
	return s
}

func offer(t testing.TB, c *catalog.Catalog, services ...catalog.Service) {
	t.Helper()
	for _, s := range services {
		if err := c.Register(catalog.Registration{Service: s}, false); err != nil {
			t.Fatal(err)
		}
	}
}

var client = clientAt(1)

func clientAt(host byte) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, host}), 1)
}

func (s *Server) ask(name string, kind uint16) *miekg.Msg {
	req := new(miekg.Msg)
	req.SetQuestion(miekg.Fqdn(name), kind)
	return s.reply(req, false, client)
}

// told formats an answer as one line: the code, the answers and then the other records.
func told(m *miekg.Msg) string {
	var parts []string
	for _, section := range [][]miekg.RR{m.Answer, m.Ns, m.Extra} {
		var records []string
		for _, rr := range section {
			if rr.Header().Rrtype == miekg.TypeSOA {
				records = append(records, "SOA "+rr.Header().Name)
				continue
			}
			records = append(records, miekg.TypeToString[rr.Header().Rrtype]+" "+strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
		slices.Sort(records) // the order differs between answers
		parts = append(parts, strings.Join(records, ", "))
	}
	return strings.TrimRight(miekg.RcodeToString[m.Rcode]+" "+strings.Join(parts, " | "), " |")
}

func TestRowsOfNames(t *testing.T) {
	s, c := serverOf(t, func(cfg *Config) {
		cfg.Other = "example.org"
		cfg.TTLs = map[string]time.Duration{"db*": 10 * time.Second, "db-1": time.Minute, "*": time.Second}
	})
	offer(t, c,
		catalog.Service{ID: "1", Name: "Web", Port: 80, Tags: []string{"v1", "blue.green"}},
		catalog.Service{ID: "2", Name: "Web", Port: 81, Address: "10.0.0.2", Weights: catalog.Weights{Passing: 7, Warning: 1}},
		catalog.Service{ID: "3", Name: "Web", Port: 82, Address: "10.0.0.2"},
		catalog.Service{ID: "6", Name: "six", Port: 83, Address: "2001:db8::1"},
		catalog.Service{ID: "h", Name: "host", Port: 84, Address: "www.example.net"},
		catalog.Service{ID: "odd", Name: `o"d d`, Port: 85},
		catalog.Service{ID: "off", Name: "off", Port: 86},
	)
	if err := c.Maintain("off", true, ""); err != nil {
		t.Fatal(err)
	}
	if err := c.RegisterNode(t.Context(), catalog.External{Node: catalog.Node{Name: "nas", Address: "10.0.0.9", Meta: map[string]string{"k": `a "b" \c`}}}); err != nil {
		t.Fatal(err)
	}
	const none = "NXDOMAIN  | SOA consul."
	for _, q := range []struct {
		id, name string
		kind     uint16
		want     string
	}{
		{"D1", "n.1.node.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"D1", "N.1.Node.DC1.Consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"D1", "n.1.node.mars.consul", miekg.TypeA, none},
		{"D1", "n.1.node.consul", miekg.TypeAAAA, "NOERROR  | SOA consul."},
		{"D1", "nas.node.consul", miekg.TypeTXT, `NOERROR TXT "k=a \"b\" \\c"`},
		{"D1", "nas.node.consul", miekg.TypeANY, `NOERROR A 10.0.0.9, TXT "k=a \"b\" \\c"`},
		{"D1", "none.node.consul", miekg.TypeA, none},
		{"D2", "web.service.consul", miekg.TypeA, "NOERROR A 10.0.0.2, A 127.0.0.1"},
		{"D2", "web.service.example.org", miekg.TypeA, "NOERROR A 10.0.0.2, A 127.0.0.1"},
		{"D2", "blue.green.web.service.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"D2", "v9.web.service.consul", miekg.TypeA, none},
		{"D2", "v1.web.service.consul", miekg.TypeSRV, "NOERROR SRV 1 1 80 n.1.node.dc1.consul. |  | A 127.0.0.1"},
		{"D2", "web.service.consul", miekg.TypeMX, "NOERROR  | SOA consul."},
		{"D2", "six.service.consul", miekg.TypeA, "NOERROR  | SOA consul."},
		{"D2", "six.service.consul", miekg.TypeAAAA, "NOERROR AAAA 2001:db8::1"},
		{"D2", "host.service.consul", miekg.TypeA, "NOERROR CNAME www.example.net."},
		{"D2", "host.service.consul", miekg.TypeSRV, "NOERROR SRV 1 1 84 www.example.net."},
		{"D2", `o\034d\032d.service.consul`, miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"D2", "off.service.consul", miekg.TypeA, none},
		{"D2", "none.service.consul", miekg.TypeA, none},
		{"D3", "_web._tcp.service.consul", miekg.TypeSRV, "NOERROR SRV 1 1 80 n.1.node.dc1.consul., SRV 1 1 82 0a000002.addr.dc1.consul., SRV 1 7 81 0a000002.addr.dc1.consul. |  | A 10.0.0.2, A 127.0.0.1"},
		{"D3", "_web._v1.service.dc1.consul", miekg.TypeSRV, "NOERROR SRV 1 1 80 n.1.node.dc1.consul. |  | A 127.0.0.1"},
		{"D3", "_web._v1.consul", miekg.TypeSRV, "NOERROR SRV 1 1 80 n.1.node.dc1.consul. |  | A 127.0.0.1"},
		{"D3", "_web._udp.service.consul", miekg.TypeSRV, none},
		{"D4", "0a000002.addr.dc1.consul", miekg.TypeA, "NOERROR A 10.0.0.2"},
		{"D4", "20010db8000000000000000000000001.addr.consul", miekg.TypeAAAA, "NOERROR AAAA 2001:db8::1"},
		{"D4", "0a00000.addr.consul", miekg.TypeA, none},
		{"D4", "0a000002.addr.consul", miekg.TypeAAAA, "NOERROR  | SOA consul."},
		{"D5", "web.query.consul", miekg.TypeA, "NOERROR A 10.0.0.2, A 127.0.0.1"},
		{"D5", "_six._tcp.query.consul", miekg.TypeSRV, "NOERROR SRV 1 1 83 20010db8000000000000000000000001.addr.dc1.consul. |  | AAAA 2001:db8::1"},
		{"D6", "1.0.0.127.in-addr.arpa", miekg.TypePTR, "NOERROR PTR n.1.node.dc1.consul."},
		{"D6", "2.0.0.10.in-addr.arpa", miekg.TypePTR, "NOERROR PTR Web.service.dc1.consul."},
		{"D6", "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa", miekg.TypePTR, "NOERROR PTR six.service.dc1.consul."},
		{"D6", "3.0.0.10.in-addr.arpa", miekg.TypePTR, "REFUSED"},
		{"D6", "x.in-addr.arpa", miekg.TypePTR, "REFUSED"},
		{"D7", "consul", miekg.TypeSOA, "NOERROR SOA consul."},
		{"D7", "consul", miekg.TypeNS, "NOERROR NS n.1.node.dc1.consul. |  | A 127.0.0.1"},
		{"D7", "ns.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"D7", "ns.consul", miekg.TypeAAAA, "NOERROR  | SOA consul."},
		{"D7", "service.consul", miekg.TypeA, "NOERROR  | SOA consul."},
		{"Consul's own", "consul.service.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"dc", "_web._v1.service.dc1.dc.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"dc", "_web._v1.dc1.dc.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"dc", "n.1.node.dc1.dc.consul", miekg.TypeA, "NOERROR A 127.0.0.1"},
		{"dc", "web.service.mars.dc.consul", miekg.TypeA, none},
		{"dc", "web.service.dc1.dc1.consul", miekg.TypeA, none},
		{"RFC 8020", "mars.consul", miekg.TypeA, none},
		{"RFC 8020", "mars.dc.consul", miekg.TypeA, none},
		{"RFC 8020", "_v9.service.consul", miekg.TypeA, none},
		{"RFC 8020", "_tcp.service.mars.consul", miekg.TypeA, none},
		{"RFC 8020", "2.node.consul", miekg.TypeA, none},
		{"RFC 8020", "reen.web.service.consul", miekg.TypeA, none},
		{"RFC 8020", "11.in-addr.arpa", miekg.TypePTR, "REFUSED"},
		{"RFC 8020", "0.1.0.0.127.in-addr.arpa", miekg.TypePTR, "REFUSED"},
		{"D8", "web.connect.consul", miekg.TypeA, none},
		{"D8", "web.virtual.consul", miekg.TypeA, none},
		{"not served", "example.com", miekg.TypeA, "REFUSED"},
		{"not served", "consul", miekg.TypeAXFR, "NOTIMP"},
	} {
		m := s.ask(q.name, q.kind)
		if got := told(m); got != q.want {
			t.Errorf("%s: %s %s: %s, want %s", q.id, q.name, miekg.TypeToString[q.kind], got, q.want)
		}
		if ours := m.Rcode == miekg.RcodeSuccess || m.Rcode == miekg.RcodeNameError; m.Authoritative != ours || m.RecursionAvailable || m.Truncated {
			t.Errorf("%s: %s: flags are %+v", q.id, q.name, m.MsgHdr)
		}
		if _, err := m.Pack(); err != nil {
			t.Errorf("%s: %s: %v", q.id, q.name, err)
		}
	}
	// RFC 8020: all names above one that exists exist, too.
	for _, name := range []string{
		"_web._tcp.service.dc1.dc.consul", "_web._v1.service.consul", "_web._tcp.query.dc1.consul", "_web._tcp.consul", "_web._v1.dc1.consul",
		"blue.green.web.service.consul", "n.1.node.dc1.example.org", "0a000002.addr.dc1.consul",
		"2.0.0.10.in-addr.arpa", "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa",
	} {
		for ; name != "" && name != "arpa" && name != "org"; _, name, _ = strings.Cut(name, ".") {
			if m := s.ask(name, miekg.TypeNS); m.Rcode != miekg.RcodeSuccess {
				t.Errorf("%s: %s", name, told(m))
			}
		}
	}
	for name, want := range map[string]uint32{"db-1": 60, "db-2": 10, "web": 1} {
		if got := s.cfg.serviceTTL(name); got != want {
			t.Errorf("%s may be kept for %d s, want %d", name, got, want)
		}
	}
}

// If an answer does not fit, a client gets the same part of it each time, with the
// addresses of all targets in that part.
func TestTruncatedAnswersAreStableAndSaySo(t *testing.T) {
	s, c := serverOf(t, func(c *Config) { c.PacketMax = 1232 })
	for i := range 60 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: 80 + i, Address: fmt.Sprintf("10.0.0.%d", i+1)})
	}
	ask := func(size uint16, from netip.AddrPort, overTCP bool) (*miekg.Msg, string) {
		req := new(miekg.Msg)
		req.SetQuestion("web.service.consul.", miekg.TypeSRV)
		if size > 0 {
			req.SetEdns0(size, false)
		}
		m := s.reply(req, overTCP, from)
		text, err := m.Pack()
		if most := max(512, min(int(size), 1232)); err != nil || !overTCP && len(text) > most {
			t.Errorf("the answer has %d bytes, at most %d are allowed: %v", len(text), most, err)
		}
		ports := make([]string, len(m.Answer))
		for i, rr := range m.Answer {
			ports[i] = fmt.Sprint(rr.(*miekg.SRV).Port)
		}
		addresses := 0
		for _, rr := range m.Extra {
			if rr.Header().Rrtype == miekg.TypeA {
				addresses++
			}
		}
		if addresses != len(m.Answer) {
			t.Errorf("%d targets have %d addresses", len(m.Answer), addresses)
		}
		slices.Sort(ports)
		return m, strings.Join(ports, " ")
	}
	for _, size := range []uint16{0, 100, 900, 8192} {
		first, ports := ask(size, client, false)
		if !first.Truncated || len(first.Answer) < 5 {
			t.Errorf("%d bytes: truncated is %t with %d answers", size, first.Truncated, len(first.Answer))
		}
		if _, again := ask(size, client, false); again != ports {
			t.Errorf("%d bytes: first %s, then %s", size, ports, again)
		}
		if _, other := ask(size, clientAt(2), false); other == ports {
			t.Errorf("%d bytes: all clients get the same part", size)
		}
	}
	if m, _ := ask(0, client, true); m.Truncated || len(m.Answer) != 60 {
		t.Errorf("over TCP: %d answers, truncated is %t", len(m.Answer), m.Truncated)
	}
}

// Two clients get different parts, whatever the server's random seed is.
func TestClientsGetDifferentParts(t *testing.T) {
	s, c := serverOf(t, nil)
	for i := range 60 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: 80 + i, Address: fmt.Sprintf("10.0.0.%d", i+1)})
	}
	part := func(host byte) string {
		req := new(miekg.Msg)
		req.SetQuestion("web.service.consul.", miekg.TypeSRV)
		var ports []string
		for _, rr := range s.reply(req, false, clientAt(host)).Answer {
			ports = append(ports, fmt.Sprint(rr.(*miekg.SRV).Port))
		}
		slices.Sort(ports)
		return strings.Join(ports, " ")
	}
	for range 300 {
		s.turns.seed = maphash.MakeSeed()
		if one, other := part(1), part(2); one == other {
			t.Fatalf("two clients both get %s", one)
		}
	}
}

// Clients take the first record. They ask for A and AAAA by turns, and for several services.
func TestEachInstanceComesFirstAsOftenAsTheOthers(t *testing.T) {
	s, c := serverOf(t, nil)
	for i := range 60 {
		offer(t, c, catalog.Service{ID: fmt.Sprint("many", i), Name: "many", Address: fmt.Sprint("10.0.0.", i+1)})
	}
	for i := range 2 {
		offer(t, c,
			catalog.Service{ID: fmt.Sprint("two", i), Name: "two", Address: fmt.Sprint("10.0.1.", i)},
			catalog.Service{ID: fmt.Sprint("hosts", i), Name: "hosts", Address: fmt.Sprintf("h%d.example.com", i)})
	}
	const rounds = 3000
	leaders := map[string]int{"many": 29, "two": 2, "hosts": 2} // 512 bytes hold 29 addresses
	for service, want := range leaders {
		first := make(map[string]int)
		for range rounds {
			for _, kind := range []uint16{miekg.TypeA, miekg.TypeAAAA} {
				m := new(miekg.Msg)
				text, err := s.answer(s.newQuery(new(miekg.Msg).SetQuestion(service+".service.consul.", kind), false, client))
				if err != nil || m.Unpack(text) != nil {
					t.Fatalf("%x, %v", text, err)
				}
				if kind == miekg.TypeA {
					first[m.Answer[0].String()]++
				}
			}
		}
		for _, n := range first {
			if len(first) != want || n < rounds/want/2 {
				t.Fatalf("%s: first were %v", service, first)
			}
		}
	}
}

// HAProxy announces 8,192 bytes, and never asks over TCP.
func TestTheClientDecidesHowLargeAnAnswerIs(t *testing.T) {
	s, c := serverOf(t, nil)
	for i := range 60 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: 80, Address: fmt.Sprint("10.0.0.", i+1)})
	}
	m := s.reply(new(miekg.Msg).SetQuestion("_web._tcp.service.consul.", miekg.TypeSRV).SetEdns0(8192, false), false, client)
	if m.Truncated || len(m.Answer) != 60 || len(m.Extra) != 61 {
		t.Errorf("%d records and %d additional ones, truncated is %t", len(m.Answer), len(m.Extra), m.Truncated)
	} else if last := m.Extra[60]; last.Header().Rrtype != miekg.TypeOPT {
		t.Errorf("%v is behind the OPT record, where HAProxy ignores it", last)
	}
}

func TestExtensionsAreAnswered(t *testing.T) {
	s, _ := serverOf(t, nil)
	req := new(miekg.Msg)
	req.SetQuestion("n.1.node.consul.", miekg.TypeA)
	req.SetEdns0(4096, false)
	opt := req.IsEdns0()
	opt.Option = append(opt.Option, &miekg.EDNS0_SUBNET{Code: miekg.EDNS0SUBNET, Family: 1, SourceNetmask: 24, SourceScope: 24, Address: net.IPv4(10, 0, 0, 0)})
	got := s.reply(req, false, client).IsEdns0()
	if got == nil || got.UDPSize() != announcedMax || len(got.Option) != 1 || got.Option[0].(*miekg.EDNS0_SUBNET).SourceScope != 0 {
		t.Errorf("answered with %v", got)
	}
	opt.SetVersion(1)
	if m := s.reply(req, false, client); m.Rcode != miekg.RcodeBadVers || len(m.Answer) != 0 {
		t.Errorf("an unknown version gives %v", m)
	}
}

func TestNothingIsAnsweredBeforeTheFirstExchange(t *testing.T) {
	s, _ := serverOf(t, func(c *Config) { c.Synced = func() bool { return false } })
	if m := s.ask("web.service.consul", miekg.TypeA); m.Rcode != miekg.RcodeServerFailure {
		t.Errorf("answered with %v", m)
	}
}

// listen serves on loopback, and returns a function that sends it a query.
func listen(t testing.TB, cfg Config) func(network, name string, kind uint16) *miekg.Msg {
	t.Helper()
	s, err := Listen(context.Background(), "127.0.0.1:0", cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return func(network, name string, kind uint16) *miekg.Msg {
		t.Helper()
		req := new(miekg.Msg)
		req.SetQuestion(name, kind)
		m, _, err := (&miekg.Client{Net: network, Timeout: 10 * time.Second}).Exchange(req, s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
}

func TestOtherNamesArePassedOn(t *testing.T) {
	inner, c := serverOf(t, nil)
	offer(t, c, catalog.Service{Name: "web", Address: "10.0.0.1"})
	up, err := Listen(t.Context(), "127.0.0.1:0", inner.cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer up.Close()
	closed, err := net.ListenPacket("udp", "127.0.0.1:0") // never answers
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	ask := listen(t, Config{Catalog: c.Reader, Name: "n.1", Domain: "other.", Logger: discard, Recursors: []string{closed.LocalAddr().String(), up.Addr().String()}})
	for _, network := range []string{"udp", "tcp"} {
		if m := ask(network, "web.service.consul.", miekg.TypeA); told(m) != "NOERROR A 10.0.0.1" {
			t.Errorf("over %s: %s", network, told(m))
		}
		if m := ask(network, "web.service.other.", miekg.TypeA); told(m) != "NOERROR A 10.0.0.1" || !m.RecursionAvailable {
			t.Errorf("over %s: %s", network, told(m))
		}
	}
}

func FuzzReply(f *testing.F) {
	s, c := serverOf(f, nil)
	offer(f, c, catalog.Service{Name: "web", Port: 80}, catalog.Service{Name: "alias", Address: "web.service.consul"})
	for _, name := range []string{"web.service.consul.", "alias.service.dc1.dc.consul.", "_web._tcp.service.consul.", "7f000001.addr.consul.", "1.0.0.127.in-addr.arpa.", `\000\255.service.consul.`} {
		m := new(miekg.Msg)
		m.SetQuestion(name, miekg.TypeANY).SetEdns0(600, true)
		text, err := m.Pack()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		req := new(miekg.Msg)
		if req.Unpack(text) != nil {
			return
		}
		m := s.reply(req, false, client)
		if packed, err := m.Pack(); err != nil || len(packed) > s.cfg.sizeOf(&query{Msg: req}) && len(text) < 512 {
			t.Errorf("%v gives %d bytes, %v: %v", req, len(packed), err, m)
		}
	})
}
