package sim_test

import (
	"context"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// serveBytes makes a node answer each request on a topic with a number of bytes.
func serveBytes(t *testing.T, n *sim.Node, topic string, size int) {
	answer := make([]byte, size)
	n.HandleQueries(t.Context(), topic, func(context.Context, sim.Question) ([]byte, error) { return answer, nil })
}

// keepAsking keeps some requests open until the test ends, and counts their answers.
func keepAsking(t *testing.T, from, to *sim.Node, topic string, callers int) (answers *int) {
	answers = new(int)
	var ask func()
	ask = func() {
		from.RequestFunc(t.Context(), to.ID(), topic, nil, func(_ []byte, err error) {
			if err == nil {
				*answers++
			}
			ask()
		})
	}
	for range callers {
		ask()
	}
	return answers
}

// timeRequest returns how long a request of some size takes.
func timeRequest(t *testing.T, lab *sim.Lab, from, to int, topic string, size int) time.Duration {
	t.Helper()
	began := lab.Now()
	if _, err := lab.Node(from).Request(t.Context(), lab.Node(to).ID(), topic, make([]byte, size)); err != nil {
		t.Fatalf("a request of %d bytes: %v", size, err)
	}
	return lab.Now() - began
}

func TestManyLargeAnswersArriveAtTheSpeedOfTheLink(t *testing.T) {
	testsize.Medium(t)
	members := testsize.Pick(40, 40, 200)
	lab := sim.New(t, sim.Options{Nodes: members + 1, Seed: 1})
	lab.Advance(10 * time.Second)
	answers := 0
	for i := range members + 1 {
		lab.SetLink(i, sim.Link{Bandwidth: 125e6, Queue: 5 * time.Millisecond})
		serveBytes(t, lab.Node(i), "dump", 1e6)
	}
	for i := range members {
		lab.Node(0).RequestFunc(t.Context(), lab.Node(1+i).ID(), "dump", nil, func(_ []byte, err error) {
			if err != nil {
				t.Error(err)
			}
			answers++
		})
	}
	took := lab.AdvanceUntil(time.Minute, "all answers", func() bool { return answers == members })
	if needed := time.Duration(members) * 8 * time.Millisecond; took > 2*needed {
		t.Errorf("%d answers took %v, and the link needs %v", members, took, needed)
	}
}

func TestShortCallsPassLargeAnswers(t *testing.T) {
	testsize.Medium(t)
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1})
	lab.Advance(10 * time.Second)
	lab.SetLink(1, sim.Link{Bandwidth: 12.5e6, Queue: 10 * time.Millisecond})
	serveBytes(t, lab.Node(1), "blob", 1e6)
	keepAsking(t, lab.Node(0), lab.Node(1), "blob", 100)
	lab.Advance(time.Second)
	for topic, size := range map[string]int{"byte": 1, "page": 4 << 10, "chunk": 32 << 10} {
		serveBytes(t, lab.Node(1), topic, size)
		if took := timeRequest(t, lab, 0, 1, topic, 1); took > 300*time.Millisecond {
			t.Errorf("an answer of %d bytes took %v", size, took)
		}
	}
}

func TestMembersGetEqualSharesOfABusySender(t *testing.T) {
	testsize.Large(t)
	const askers = 12 // together they ask for more than a node may have in flight
	lab := sim.New(t, sim.Options{Nodes: askers + 1, Seed: 1})
	lab.Advance(10 * time.Second)
	lab.SetLink(0, sim.Link{Bandwidth: 125e6, Queue: 5 * time.Millisecond})
	serveBytes(t, lab.Node(0), "blob", 1e6)
	var answers []*int
	for i := range askers {
		answers = append(answers, keepAsking(t, lab.Node(1+i), lab.Node(0), "blob", 16))
	}
	lab.Advance(3 * time.Second)
	for i, n := range answers {
		if share := 3 * 125 / askers; *n < share*2/3 {
			t.Errorf("member %d got %d answers, and its share is %d", 1+i, *n, share)
		}
	}
}

func TestUnfinishedRequestsDoNotBlockAMember(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct {
		name    string
		senders int
		crash   bool
		after   time.Duration // from the start of the requests, which time out after 5 s
		limit   time.Duration
	}{
		{"slow senders", 5, false, 500 * time.Millisecond, time.Second},
		{"senders that crash", 5, true, 500 * time.Millisecond, time.Second},
		{"senders that have given up", 30, false, 6 * time.Second, 100 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			lab := sim.New(t, sim.Options{Nodes: c.senders + 2, Seed: 1})
			lab.Advance(10 * time.Second)
			serveBytes(t, lab.Node(0), "store", 0)
			payload := make([]byte, 4e6)
			for i := range c.senders {
				lab.SetLink(2+i, sim.Link{Bandwidth: 500e3, Queue: 50 * time.Millisecond})
				lab.Node(2+i).RequestFunc(t.Context(), lab.Node(0).ID(), "store", payload, func([]byte, error) {})
			}
			lab.Advance(c.after)
			for i := 0; c.crash && i < c.senders; i++ {
				lab.Kill(2 + i)
			}
			if took := timeRequest(t, lab, 1, 0, "store", 4e6); took > c.limit {
				t.Errorf("another member's request took %v", took)
			}
		})
	}
}
