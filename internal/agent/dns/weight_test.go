package dns

import (
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestAnInstanceWithoutWeightHidesNoOtherZone(t *testing.T) {
	const near, both = "NOERROR A 10.0.0.0", "NOERROR A 10.0.0.0, A 10.0.0.1"
	for _, c := range []struct {
		weights catalog.Weights
		status  catalog.Status
		want    string
	}{
		{catalog.Weights{Passing: 10}, catalog.Passing, near},
		{catalog.Weights{Passing: 10}, catalog.Warning, both},
		{catalog.Weights{Passing: 10, Warning: 1}, catalog.Warning, near},
	} {
		s, all := serverOf(t, func(cfg *Config) { cfg.PreferredZone = func() string { return "zone0" } })
		for i, status := range []catalog.Status{c.status, catalog.Passing} {
			err := all.RegisterNode(t.Context(), catalog.External{
				Node:    catalog.Node{Name: fmt.Sprint("x", i), Address: fmt.Sprint("10.0.0.", i), Meta: map[string]string{"zone": fmt.Sprint("zone", i)}},
				Service: &catalog.Service{Name: "web", Weights: c.weights},
				Checks:  []catalog.Check{{ID: "up", Status: status}},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		text, err := s.answer(s.newQuery(new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA), false, client))
		var m miekg.Msg
		if err != nil || m.Unpack(text) != nil || told(&m) != c.want {
			t.Errorf("%+v while %s: %s, %v; want %s", c.weights, c.status, told(&m), err, c.want)
		}
	}
}
