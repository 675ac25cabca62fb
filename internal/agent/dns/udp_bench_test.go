package dns

import (
	"strconv"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// BenchmarkQueriesInFlight keeps some queries for a cached answer in flight on loopback.
func BenchmarkQueriesInFlight(b *testing.B) {
	s, c := serverOf(b, nil)
	offer(b, c, catalog.Service{Name: "web"})
	query, err := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeA).Pack()
	if err != nil {
		b.Fatal(err)
	}
	for _, inFlight := range []int{5, 50} {
		b.Run(strconv.Itoa(inFlight), func(b *testing.B) {
			conn, answer := dial(b, s.cfg, "127.0.0.1", "127.0.0.1").Conn, make([]byte, miekg.MinMsgSize)
			b.ReportAllocs()
			for waiting := 0; b.Loop(); waiting-- {
				for ; waiting < inFlight; waiting++ {
					if _, err := conn.Write(query); err != nil {
						b.Fatal(err)
					}
				}
				if _, err := conn.Read(answer); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
