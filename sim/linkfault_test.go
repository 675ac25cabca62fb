package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// wired is two nodes that do not know each other, so that only the packets of a test pass between them.
type wired struct {
	*Cluster
}

func newWired(t *testing.T) wired {
	t.Helper()
	c := newCluster(t, Options{Nodes: 2, Seed: 1})
	c.Start(0)
	c.Start(1)
	return wired{c}
}

// try sends a payload to the other node, and returns what follows from that.
func (w wired) try(from int, lane core.Lane, size int) string {
	outcome := "lost"
	queue := w.queue
	w.queue = (&Cluster{}).queue
	w.send(from, 1-from, &core.Packet{To: w.ID(1 - from), Lane: lane, Payload: make([]byte, size)})
	if w.queue.Until(w.now.Add(time.Hour)) {
		at, e := w.queue.Take()
		switch {
		case e.kind == eventDeliver:
			outcome = "arrives"
		case e.refused:
			outcome = "refused"
		default:
			outcome = "fails after " + at.Sub(w.now).String()
		}
	}
	w.queue = queue
	return outcome
}

func TestLinkFaultsActAsRealNetworksDo(t *testing.T) {
	t.Parallel()
	type step struct {
		after time.Duration
		from  int
		lane  core.Lane
		size  int
		want  string
	}
	const udp, tcp, s, timeout = core.Datagram, core.Stream, time.Second, "fails after 5s"
	for _, tt := range []struct {
		name  string
		fault LinkFault // from 0 to 1
		open  bool      // 0 has opened a connection before
		steps []step
	}{
		{"no UDP", LinkFault{NoUDP: true}, false, []step{{0, 0, udp, 9, "lost"}, {0, 1, udp, 9, "arrives"}, {0, 0, tcp, 9, "arrives"}}},
		{"refused", LinkFault{TCP: TCPRefused}, true, []step{{0, 0, tcp, 9, "refused"}, {0, 0, udp, 9, "arrives"}}},
		{"one dial for all frames", LinkFault{TCP: TCPDropped}, false, []step{
			{0, 0, tcp, 9, timeout}, {4 * s, 0, tcp, 9, "lost"}, {s, 0, tcp, 9, timeout},
		}},
		{"the other side's connection", LinkFault{TCP: TCPDropped}, false, []step{
			{0, 1, tcp, 9, "arrives"}, {2 * s, 0, tcp, 9, "arrives"}, {4 * s, 0, tcp, 9, timeout},
		}},
		{"writes keep a hung connection open", LinkFault{TCP: TCPDropped}, true, []step{
			{0, 0, tcp, 9, "lost"},
			{0, 1, tcp, 9, "lost"},
			{2 * s, 0, tcp, 9, "lost"},
			{2 * s, 0, tcp, 9, "lost"},
			{2 * s, 0, tcp, 9, "lost"},
			{2 * s, 0, tcp, 9, "lost"},
			{3 * s, 0, tcp, 9, timeout},
		}},
		{"proxy", LinkFault{TCP: TCPStalled}, true, []step{{0, 0, tcp, 9, "arrives"}, {4 * s, 0, tcp, 9, timeout}}},
		{"large datagrams", LinkFault{MTU: 576}, false, []step{{0, 0, udp, 508, "arrives"}, {0, 0, udp, 509, "lost"}, {0, 1, udp, 509, "arrives"}}},
		{"large segments", LinkFault{MTU: 1400}, true, []step{
			{0, 0, tcp, 1322, "arrives"},
			{0, 0, tcp, 1323, "lost"},
			{0, 0, tcp, 9, "lost"},
			{0, 1, tcp, 5000, "arrives"},
			{7 * s, 0, tcp, 9, timeout},
			{0, 1, tcp, 9, timeout},
		}},
		{"full segments fit", LinkFault{MTU: 1500}, false, []step{{0, 0, tcp, 5000, "arrives"}}},
		{"NAT", LinkFault{NAT: true}, false, []step{
			{0, 0, udp, 9, "lost"},
			{0, 0, tcp, 9, timeout},
			{0, 1, udp, 9, "arrives"},
			{0, 1, tcp, 9, "arrives"},
			{s, 0, tcp, 9, "arrives"},
			{28 * s, 0, udp, 9, "arrives"},
			{s, 0, udp, 9, "lost"},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWired(t)
			if tt.open {
				w.try(0, tcp, 9)
			}
			w.SetLinkFault([]int{0}, []int{1}, tt.fault)
			for i, step := range tt.steps {
				w.Run(step.after)
				if got := w.try(step.from, step.lane, step.size); got != step.want {
					t.Errorf("step %d: %s, want %s", i, got, step.want)
				}
			}
			w.Heal()
			got := []string{w.try(0, udp, 1000), w.try(0, tcp, 5000), w.try(1, tcp, 5000)}
			if !slices.Equal(got, []string{"arrives", "arrives", "arrives"}) {
				t.Errorf("after Heal: %q", got)
			}
		})
	}
}

func TestTheDumpNamesLinkFaults(t *testing.T) {
	t.Parallel()
	lab := Prepare(t, Options{Nodes: 3})
	lab.SetLinkFault(Span(0, 3), []int{0}, LinkFault{NoUDP: true, TCP: TCPStalled, MTU: 1280, NAT: true})
	const want = "link faults:\n\tn1, n2: no UDP, TCP stalled, MTU 1280, NAT to n0\n"
	if dump := lab.Dump(); !strings.Contains(dump, want) {
		t.Errorf("the dump lacks %q:\n%s", want, dump)
	}
}
