package dns

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestAnswersThatRelyOnAStaleStoreAreMarkedOrFail(t *testing.T) {
	var age atomic.Int32
	s, c := serverOf(t, func(c *Config) { c.StoreAge = func() StoreAge { return StoreAge(age.Load()) } })
	offer(t, c, catalog.Service{Name: "web"})
	offer(t, c, catalog.Service{Name: "db"})
	stored := api.StoredQuery{Name: "print", Service: api.ServiceQuery{Service: "ipp"}}
	if _, err := s.cfg.Queries.Put(t.Context(), stored, func(string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	ask := func(name string, kind uint16) string {
		req := new(miekg.Msg).SetQuestion(name, kind).SetEdns0(1232, false)
		text, err := s.answer(s.newQuery(req, false, netip.MustParseAddrPort("127.0.0.1:1")))
		var m miekg.Msg
		if err != nil || m.Unpack(text) != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := miekg.RcodeToString[m.Rcode]
		for _, o := range m.IsEdns0().Option {
			got += fmt.Sprint(" ", o.(*miekg.EDNS0_EDE).InfoCode)
		}
		return got
	}
	type byAge = [3]string
	want := func(kind uint16, answers byAge, names ...string) {
		t.Helper()
		for _, a := range []StoreAge{StoreCurrent, StoreStale, StoreTooOld, StoreCurrent} { // the first round fills the cache
			age.Store(int32(a))
			for _, name := range names {
				if got := ask(name, kind); got != answers[a] {
					t.Errorf("%s at age %d: %s, want %s", name, a, got, answers[a])
				}
			}
		}
	}
	absent := []string{"new.service.consul.", "primary.web.service.consul.", "new.node.consul.", "new.query.consul.", "a.b.query.consul."}
	want(miekg.TypeA, byAge{"NXDOMAIN", "NXDOMAIN 19", "NXDOMAIN 19"}, append(absent, "print.query.consul.")...)

	for _, service := range []string{"ipp", "db"} {
		printer := catalog.External{Node: catalog.Node{Name: "printer", Address: "192.0.2.1"}, Service: &catalog.Service{Name: service}}
		if err := c.RegisterNode(t.Context(), printer); err != nil {
			t.Fatal(err)
		}
	}
	want(miekg.TypeA, byAge{"NXDOMAIN", "NXDOMAIN 19", "SERVFAIL"}, absent...)
	external := byAge{"NOERROR", "NOERROR 3", "SERVFAIL"}
	want(miekg.TypeA, external, "ipp.service.consul.", "printer.node.consul.", "ipp.query.consul.", "print.query.consul.")
	want(miekg.TypePTR, external, "1.2.0.192.in-addr.arpa.")
	for _, kind := range []uint16{miekg.TypeA, miekg.TypeAAAA} {
		want(kind, byAge{"NOERROR", "NOERROR 3", "NOERROR 3"}, "db.service.consul.")
		want(kind, byAge{"NOERROR", "NOERROR", "NOERROR"}, "web.service.consul.", "consul.service.consul.", "n.1.node.consul.", "1.node.consul.", "_tcp.service.consul.")
	}
}
