package dns

import (
	"strconv"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestQuestionsAndAnswersAreCounted(t *testing.T) {
	s, c := serverOf(t, nil)
	for port := range 60 {
		offer(t, c, catalog.Service{ID: strconv.Itoa(port), Name: "web", Port: 1 + port})
	}
	send := func(req *miekg.Msg) {
		if _, err := s.answer(s.newQuery(req, false, client)); err != nil {
			t.Fatal(err)
		}
	}
	for name, kind := range map[string]uint16{"web.service.consul": miekg.TypeSRV, "none.service.consul": miekg.TypeA, "example.com": miekg.TypeMX} {
		send(new(miekg.Msg).SetQuestion(miekg.Fqdn(name), kind))
	}
	send(new(miekg.Msg)) // without a question
	queries, answers, truncated, refusedConns := s.Counts()
	for name, got := range map[string]uint64{
		"SRV": queries["SRV"], "A": queries["A"], "other type": queries["other"], "noerror": answers["noerror"], "nxdomain": answers["nxdomain"],
		"refused": answers["refused"], "formerr": answers["formerr"], "truncated": truncated,
	} {
		if got != 1 {
			t.Errorf("%s: %d, want 1", name, got)
		}
	}
	if len(queries) != 9 || len(answers) != 7 || refusedConns != 0 {
		t.Errorf("counts are %v, %v, %d", queries, answers, refusedConns)
	}
}
