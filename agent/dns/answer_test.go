package dns

import (
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

func TestWithoutTruncationEachClientKeepsItsPartAndSeesNoFlag(t *testing.T) {
	s, c := serverOf(t, func(cfg *Config) { cfg.NoTruncate = true })
	for i := range 60 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Address: fmt.Sprint("10.0.0.", i+1)})
	}
	const rounds = 100 // so that most answers come from the cache
	parts := make(map[byte]string)
	for range rounds {
		for _, host := range []byte{1, 2} {
			text, err := s.answer(s.newQuery(new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA), false, clientAt(host)))
			var m miekg.Msg
			if err != nil || m.Unpack(text) != nil || m.Truncated || len(m.Answer) != 29 {
				t.Fatalf("%d records, truncated is %t: %v", len(m.Answer), m.Truncated, err)
			}
			if former, asked := parts[host]; asked && former != told(&m) {
				t.Fatalf("client %d got\n%s\nand then\n%s", host, former, told(&m))
			}
			parts[host] = told(&m)
		}
	}
	if _, _, truncated, _ := s.Counts(); parts[1] == parts[2] || truncated != 2*rounds {
		t.Errorf("%d answers count as truncated; the clients get %v", truncated, parts)
	}
}
