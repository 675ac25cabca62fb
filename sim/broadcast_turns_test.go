package sim_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// allTraffic also counts the bytes that all nodes send.
type allTraffic struct {
	traffic
	all int
}

func (c *allTraffic) Meddle(from, to int, p *core.Packet) sim.Fate {
	c.all += len(p.Payload) + len(p.Tail)
	return c.traffic.Meddle(from, to, p)
}

// takeTurns returns a function that publishes about one message a second, each from the next node, and returns the traffic meanwhile.
func takeTurns(t testing.TB, nodes int, seed uint64) func(messages int) allTraffic {
	var sent allTraffic
	lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed, Meddle: &sent})
	inZones(t, lab, 3)
	lab.Advance(time.Minute)
	turn := 0
	return func(messages int) allTraffic {
		sent = allTraffic{}
		for range messages {
			must(t, lab.Node(turn%nodes).Publish(t.Context(), sim.Message{Topic: "t", Payload: make([]byte, 64)}))
			lab.Advance(1037 * time.Millisecond)
			turn++
		}
		return sent
	}
}

// Messages are kept for a minute. After that, one origin leaves the roots every second.
func TestMessagesCostNoMoreWhileEarlierOnesExpire(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	publish := takeTurns(t, 72, 1)
	before := publish(50).all
	publish(10)
	if during := publish(50).all; during > before*11/10 {
		t.Errorf("50 messages take %d bytes while others expire, and took %d before", during, before)
	}
}

// BenchmarkTurns gives the bytes for each message, without headers, when the members of three zones take turns to publish.
func BenchmarkTurns(b *testing.B) {
	for _, nodes := range []int{9, 99} {
		b.Run(strconv.Itoa(nodes), func(b *testing.B) {
			const messages = 60
			publish := takeTurns(b, nodes, 1)
			sent := publish(messages) // until the first ones expire
			for b.Loop() {
				sent = publish(messages)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sent.all)/messages/1000, "kB")
			b.ReportMetric(float64(sent.crossing)/messages/1000, "kB-between-zones")
		})
	}
}
