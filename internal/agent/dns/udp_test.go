package dns

import (
	"net"
	"strconv"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

// dial starts a server on one host address, and connects a UDP socket to it at another.
func dial(t testing.TB, cfg Config, on, to string) *miekg.Conn {
	t.Helper()
	s, err := Listen(t.Context(), on+":0", cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	conn, err := miekg.Dial("udp", net.JoinHostPort(to, strconv.Itoa(int(s.Addr().Port()))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestNoDatagramEndsTheServer(t *testing.T) {
	s, c := serverOf(t, nil)
	offer(t, c, catalog.Service{Name: "web"})
	conn := dial(t, s.cfg, "127.0.0.1", "127.0.0.1")
	pack := func(change func(*miekg.Msg)) []byte {
		m := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA)
		m.Id = 7
		change(m)
		text, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	plain := pack(func(*miekg.Msg) {})
	for _, d := range []struct {
		what string
		text []byte
		want string // empty: no answer, which the next row would read in the place of its own
	}{
		{"too short", plain[:5], ""},
		{"a response", pack(func(m *miekg.Msg) { m.Response = true }), ""},
		{"half a name", plain[:16], "FORMERR"},
		{"no question", pack(func(m *miekg.Msg) { m.Question = nil }), "FORMERR"},
		{"an update", pack(func(m *miekg.Msg) { m.Opcode = miekg.OpcodeUpdate }), "NOTIMP"},
		{"large", pack(func(m *miekg.Msg) {
			m.SetEdns0(512, false).IsEdns0().Option = []miekg.EDNS0{&miekg.EDNS0_PADDING{Padding: make([]byte, 8000)}}
		}), "NOERROR A 127.0.0.1"},
		{"plain", plain, "NOERROR A 127.0.0.1"},
		{"kept", plain, "NOERROR A 127.0.0.1"},
	} {
		if _, err := conn.Write(d.text); err != nil {
			t.Fatal(err)
		}
		if d.want == "" {
			continue
		}
		m, err := conn.ReadMsg()
		if err != nil {
			t.Fatalf("%s: %v", d.what, err)
		}
		if m.Extra = nil; told(m) != d.want || m.Id != 7 || !m.Response {
			t.Errorf("%s: %v, want %s", d.what, m, d.want)
		}
	}
}

// A client takes no answer from another address than the one that it has asked.
func TestAnswersComeFromTheAddressThatWasAsked(t *testing.T) {
	if !ports.HasSecondLoopback() {
		t.Skip("needs 127.0.0.2")
	}
	s, c := serverOf(t, nil)
	offer(t, c, catalog.Service{Name: "web"})
	conn := dial(t, s.cfg, "0.0.0.0", "127.0.0.2")
	for range 2 { // the second is kept
		if err := conn.WriteMsg(new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA)); err != nil {
			t.Fatal(err)
		}
		if m, err := conn.ReadMsg(); err != nil || len(m.Answer) != 1 {
			t.Fatalf("%v, %v", m, err)
		}
	}
}

// The client's address decides what it may see, and whether it gets recursion.
func TestAWildcardSocketKnowsTheAddressOfItsClient(t *testing.T) {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	p, own := newPackets(conn), conn.LocalAddr().(*net.UDPAddr).AddrPort()
	p.wildcard = true // without listening on other addresses
	if _, err := conn.WriteToUDPAddrPort([]byte("query"), own); err != nil {
		t.Fatal(err)
	}
	if _, from, err := p.read(make([]byte, 16)); err != nil || from.addr != own {
		t.Errorf("the query is from %v, want %v; %v", from.addr, own, err)
	}
}
