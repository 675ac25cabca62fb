package dns

import (
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestHealthDatacenterAndAddressesDecideAnAnswer(t *testing.T) {
	s, c := serverOf(t, nil)
	dualStack := map[string]string{taggedV4: "10.0.1.4", taggedV6: "2001:db8::4"}
	for _, instance := range []struct {
		service string
		status  catalog.Status
		node    catalog.Node
	}{
		{"web", catalog.Passing, catalog.Node{Name: "a", Address: "10.0.0.1"}},
		{"web", catalog.Warning, catalog.Node{Name: "b", Address: "10.0.0.2", Meta: map[string]string{"zone": "west"}}},
		{"web", catalog.Critical, catalog.Node{Name: "c", Address: "10.0.0.3"}},
		{"web", catalog.Passing, catalog.Node{Name: "alias", Address: "www.example.net"}},
		{"dual", catalog.Passing, catalog.Node{Name: "d", Address: "10.0.0.4", Tagged: dualStack}},
	} {
		err := c.RegisterNode(t.Context(), catalog.External{
			Node:    instance.node,
			Service: &catalog.Service{Name: instance.service, Port: 80, Weights: catalog.Weights{Passing: 9, Warning: 2}},
			Checks:  []catalog.Check{{Name: "up", Status: instance.status}},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	offer(t, c, catalog.Service{Name: "self", Address: "self.service.consul"})
	want := func(name string, kind uint16, want string) {
		t.Helper()
		if got := told(s.ask(name, kind)); got != want {
			t.Errorf("%s %s: %s, want %s", name, miekg.TypeToString[kind], got, want)
		}
	}
	want("web.service.consul", miekg.TypeA, "NOERROR A 10.0.0.1, A 10.0.0.2")
	want("b.node.dc1.consul", miekg.TypeA, "NOERROR A 10.0.0.2")
	want("b.node.west.consul", miekg.TypeA, "NXDOMAIN  | SOA consul.")
	want("dual.service.consul", miekg.TypeANY, "NOERROR A 10.0.1.4, AAAA 2001:db8::4")
	want("self.service.consul", miekg.TypeA, "NOERROR A 127.0.0.1")
	want("1.0.0.10.in-addr.arpa", miekg.TypeA, "NOERROR  | SOA consul.")
	s.cfg.OnlyPassing = true
	want("web.service.consul", miekg.TypeA, "NOERROR A 10.0.0.1")
}

func TestUnsupportedQueriesAreRefusedEvenIfTheNameIsCached(t *testing.T) {
	s, c := serverOf(t, nil)
	s.turns.draw = func() uint64 { return 0 }
	offer(t, c, catalog.Service{Name: "web"})
	for _, tt := range []struct {
		change func(*miekg.Msg)
		want   int
	}{
		{func(*miekg.Msg) {}, miekg.RcodeSuccess},
		{func(m *miekg.Msg) { m.Opcode = miekg.OpcodeNotify }, miekg.RcodeNotImplemented},
		{func(m *miekg.Msg) { m.Question[0].Qtype = miekg.TypeIXFR }, miekg.RcodeNotImplemented},
		{func(m *miekg.Msg) { m.Question[0].Qclass = miekg.ClassCHAOS }, miekg.RcodeRefused},
		{func(m *miekg.Msg) { m.IsEdns0().SetVersion(1) }, miekg.RcodeBadVers},
	} {
		req := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA).SetEdns0(1232, false)
		tt.change(req)
		text, err := s.answer(s.newQuery(req, false, client))
		var m miekg.Msg
		if err != nil || m.Unpack(text) != nil || m.Rcode != tt.want {
			t.Errorf("%v\ngot code %d, want %d: %v", req, m.Rcode, tt.want, err)
		}
	}
}

func TestAFailingRecursorAffectsOnlyForwardedQueries(t *testing.T) {
	s, _ := serverOf(t, func(c *Config) { c.Recursors = []string{recursor(t, failing(miekg.RcodeRefused))} })
	for name, want := range map[string]string{"example.com": "SERVFAIL", "1.0.0.127.in-addr.arpa": "NOERROR PTR n.1.node.dc1.consul."} {
		if got := told(s.ask(name, miekg.TypePTR)); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	if n := len(s.recursors.asking); n != 0 {
		t.Errorf("%d queries still count as in flight", n)
	}
	req := new(miekg.Msg).SetQuestion("example.com.", miekg.TypeA)
	req.RecursionDesired = false
	if got := told(s.reply(req, false, client)); got != "REFUSED" {
		t.Errorf("without recursion desired: %s", got)
	}
}
