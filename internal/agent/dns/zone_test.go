package dns

import (
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestThePreferredZoneAppliesAfterTagsHealthAndRecordType(t *testing.T) {
	zone := "a"
	s, c := serverOf(t, func(cfg *Config) { cfg.PreferredZone = func() string { return zone } })
	for i, n := range []struct {
		node   catalog.Node
		tag    string
		status catalog.Status
	}{
		{catalog.Node{Address: "10.0.0.0", Meta: map[string]string{"zone": "A"}}, "both", catalog.Passing},
		{catalog.Node{Address: "10.0.0.1", Meta: map[string]string{"zone": "a"}}, "slow", catalog.Warning},
		{catalog.Node{Address: "10.0.0.2", Meta: map[string]string{"zone": "a"}}, "far", catalog.Critical},
		{catalog.Node{Address: "10.0.0.3", Meta: map[string]string{"zone": "b"}}, "far", catalog.Passing},
		{catalog.Node{Address: "10.0.0.4", Meta: map[string]string{"zone": "b"}}, "both", catalog.Passing},
		{catalog.Node{Address: "2001:db8::5", Meta: map[string]string{"zone": "c"}}, "slow", catalog.Passing},
	} {
		n.node.Name = fmt.Sprint("x", i)
		err := c.RegisterNode(t.Context(), catalog.External{
			Node: n.node, Service: &catalog.Service{Name: "web", Port: 80 + i, Tags: []string{n.tag}},
			Checks: []catalog.Check{{ID: "up", Status: n.status}},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	want := func(name string, kind uint16, want string) {
		t.Helper()
		for range 20 { // later answers come from the cache
			text, err := s.answer(s.newQuery(new(miekg.Msg).SetQuestion(name+".consul.", kind), false, client))
			var m miekg.Msg
			if err != nil || m.Unpack(text) != nil || told(&m) != "NOERROR "+want {
				t.Fatalf("%s in zone %q: %s, %v; want %s", name, zone, told(&m), err, want)
			}
		}
	}
	const all = "A 10.0.0.0, A 10.0.0.1, A 10.0.0.3, A 10.0.0.4"
	want("web.service", miekg.TypeA, "A 10.0.0.0, A 10.0.0.1")
	want("_web._both.service", miekg.TypeSRV, "SRV 1 1 80 x0.node.dc1.consul. |  | A 10.0.0.0")
	want("far.web.service", miekg.TypeA, "A 10.0.0.3")
	want("web.service", miekg.TypeAAAA, "AAAA 2001:db8::5")
	want("web.service.dc1", miekg.TypeA, all)
	want("web.query", miekg.TypeA, all)
	zone = "b"
	want("web.service", miekg.TypeA, "A 10.0.0.3, A 10.0.0.4")
	for _, zone = range []string{"c", "unknown", ""} {
		want("web.service", miekg.TypeA, all)
	}
}

func TestLastResortsAreNotPreferred(t *testing.T) {
	s, _ := serverOf(t, nil)
	node := &catalog.Node{Meta: map[string]string{"zone": "a"}}
	usable := catalog.Instance{Node: node, Status: catalog.Passing, Service: &catalog.Service{Weights: catalog.Weights{Passing: 1}}}
	held := usable
	held.Held = true
	if near := s.records.usableIn("a", []catalog.Instance{held, usable}); len(near) != 1 || near[0].Held {
		t.Errorf("the zone has %+v", near)
	}
}

func TestNoZoneIsPreferredWithoutTheSettingOrInANamedDatacenter(t *testing.T) {
	zone := ""
	s, c := serverOf(t, func(cfg *Config) { cfg.PreferredZone = func() string { return zone } })
	for i, meta := range []map[string]string{{"zone": "a"}, nil} {
		node := catalog.Node{Name: fmt.Sprint("x", i), Address: fmt.Sprint("10.0.0.", i), Meta: meta}
		if err := c.RegisterNode(t.Context(), catalog.External{Node: node, Service: &catalog.Service{Name: "web"}}); err != nil {
			t.Fatal(err)
		}
	}
	wantBoth := func(name string) {
		t.Helper()
		text, err := s.answer(s.newQuery(new(miekg.Msg).SetQuestion(name+".consul.", miekg.TypeA), false, client))
		var m miekg.Msg
		if err != nil || m.Unpack(text) != nil || told(&m) != "NOERROR A 10.0.0.0, A 10.0.0.1" {
			t.Errorf("%s in zone %q: %s, %v", name, zone, told(&m), err)
		}
	}
	zone = "a"
	wantBoth("web.service.dc1")
	zone = "" // the second node is in no zone either
	wantBoth("web.service")
}
