package dns

import (
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestWithoutTruncationSmallResponsesVaryAndLargeOnesAreStable(t *testing.T) {
	s, c := serverOf(t, func(cfg *Config) { cfg.NoTruncate = true })
	for i := range 100 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Address: fmt.Sprint("10.0.0.", i+1)})
	}
	const rounds = 100 // so that a cache would repeat some responses
	for size, want := range map[uint16]struct{ records, subsets int }{0: {29, 2 * rounds}, 1232: {74, 2 * rounds}, 1400: {84, 2}} {
		req := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA)
		if size > 0 {
			req.SetEdns0(size, false)
		}
		subsets := make(map[string]bool)
		for range rounds {
			for _, host := range []byte{1, 2} {
				text, err := s.answer(s.newQuery(req, false, clientAt(host)))
				var m miekg.Msg
				if err != nil || m.Unpack(text) != nil || m.Truncated || len(m.Answer) != want.records {
					t.Fatalf("%d records, truncated is %t: %v", len(m.Answer), m.Truncated, err)
				}
				subsets[told(&m)] = true
			}
		}
		if len(subsets) != want.subsets {
			t.Errorf("EDNS size %d: two clients got %d different subsets, want %d", size, len(subsets), want.subsets)
		}
	}
	if _, _, truncated, _ := s.Counts(); truncated != 6*rounds {
		t.Errorf("%d answers count as truncated", truncated)
	}
}
