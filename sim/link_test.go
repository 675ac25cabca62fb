package sim_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

// slowLink is a link, and how much is to pass it.
type slowLink struct {
	mbit   int
	trip   time.Duration
	queue  time.Duration
	values int
	size   int // of one value
}

func (s slowLink) String() string {
	return fmt.Sprintf("%d x %d B over %d Mbit, round trip %v, queue %v", s.values, s.size, s.mbit, s.trip, s.queue)
}

// least returns how long the values alone take.
func (s slowLink) least() time.Duration {
	return time.Duration(s.values*s.size) * time.Second / time.Duration(s.mbit*125_000)
}

// slowLab has five nodes, of which the last has the link and is not running yet.
type slowLab struct {
	*sim.Lab
	t      *testing.T
	link   slowLink
	began  time.Duration
	before sim.Stats
}

const far = 4

func newSlowLab(t *testing.T, link slowLink) *slowLab {
	t.Helper()
	return seededSlowLab(t, link, 0)
}

func seededSlowLab(t *testing.T, link slowLink, seed uint64) *slowLab {
	t.Helper()
	// The simulator takes five times the latency for each frame, as if its stream had to be opened.
	lab := sim.Prepare(t, sim.Options{Nodes: far + 1, Seed: seed, Timing: core.WAN(), Network: sim.Network{Latency: link.trip / 10}, MaxMessageSize: 8 << 20})
	lab.Start(0)
	for i := 1; i < far; i++ {
		lab.Start(i, 0)
	}
	lab.AdvanceUntil(time.Minute, "a cluster", lab.Converged)
	lab.SetLink(far, sim.Link{Bandwidth: link.mbit * 125_000, Queue: link.queue})
	return &slowLab{Lab: lab, t: t, link: link}
}

func (l *slowLab) begin() { l.began, l.before = l.Now(), l.Stats() }

// measure waits for done, and returns the multiples of the time and the bytes of the values that it took. It fails
// if done never holds, or if a node was suspected.
func (l *slowLab) measure(done func() bool) (took, sent float64) {
	l.t.Helper()
	for l.Now()-l.began < 10*l.link.least() && !done() {
		l.Advance(50 * time.Millisecond)
	}
	after := l.Stats()
	took = float64(l.Now()-l.began) / float64(l.link.least())
	sent = float64(after.FrameBytes-l.before.FrameBytes) / float64(l.link.values*l.link.size)
	l.t.Logf("%.2f times the time, %.2f times the bytes", took, sent)
	if !done() || after.Suspicions > l.before.Suspicions {
		l.t.Errorf("complete: %v, with %d suspicions", done(), after.Suspicions-l.before.Suspicions)
	}
	return took, sent
}

// require is measure with upper bounds.
func (l *slowLab) require(times, bytes float64, done func() bool) {
	l.t.Helper()
	if took, sent := l.measure(done); took > times || sent > bytes {
		l.t.Errorf("want at most %v and %v", times, bytes)
	}
}

// write writes the values as facts, from two nodes.
func (l *slowLab) write() {
	value := strings.Repeat("x", l.link.size)
	for i := range l.link.values {
		must(l.t, done(l.Node(i%2).Facts("").Put(l.t.Context(), strconv.Itoa(i), value)))
		l.Advance(time.Duration(l.link.size) * time.Second / (4 << 20))
	}
}

func (l *slowLab) hasFacts() bool { return l.Node(far).Lag().Facts == l.link.values }

var slowLinks = []slowLink{
	{mbit: 10, trip: time.Millisecond, values: 40, size: 500_000},
	{mbit: 50, trip: 50 * time.Millisecond, values: 60, size: 500_000},
	{mbit: 1, trip: 20 * time.Millisecond, values: 12, size: 500_000},
	{mbit: 2, trip: 200 * time.Millisecond, queue: time.Second, values: 5000, size: 1000},
}

func TestFactsPassASlowLinkOnce(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, link := range slowLinks {
		t.Run(link.String(), func(t *testing.T) {
			lab := newSlowLab(t, link)
			lab.write()
			lab.Advance(20 * time.Second)
			lab.begin()
			loaded := new(error)
			lab.Start(far, 0).OnLoading(true, nil, func(err error) { *loaded = err })
			lab.Advance(link.least() / 2)
			lag := lab.Node(far).Lag()
			namesSource := slices.ContainsFunc(lag.Members, func(m view.MemberLag) bool { return m.Missing >= lag.Coming })
			if lag.Coming < link.values/4 || lag.Coming > link.values || !namesSource || *loaded == nil {
				t.Errorf("halfway, %d of %d writes are said to be coming, and loading says %v", lag.Coming, link.values, *loaded)
			}
			lab.require(1.5, 1.3, lab.hasFacts)
			lab.AdvanceUntil(10*time.Second, "the node is loaded", allNil(loaded))
			lab.Advance(link.trip) // the end of the batch follows its last write
			if lag := lab.Node(far).Lag(); lag.Coming != 0 {
				t.Errorf("%d writes are still said to be coming", lag.Coming)
			}
		})
	}
}

// The last writes are still kept as broadcasts, which the node could pull beside the transfer.
func TestANodeJoinsRightAfterLargeWrites(t *testing.T) {
	t.Parallel()
	lab := newSlowLab(t, slowLink{mbit: 10, trip: time.Millisecond, values: 8, size: 500_000})
	lab.write()
	lab.Advance(100 * time.Millisecond)
	lab.begin()
	lab.Start(far, 0)
	lab.After(200*time.Millisecond, func() { must(t, done(lab.Node(0).Facts("").Put(t.Context(), "0", "small"))) })
	lab.require(1.5, 1.3, lab.hasFacts)
	lab.Advance(10 * time.Second)
	lab.require(10, 1.3, lab.hasFacts) // nothing follows
}

func TestATransferResumesWhenItsSourceDies(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	link := slowLinks[0]
	lab := newSlowLab(t, link)
	lab.write()
	lab.Advance(20 * time.Second)
	lab.begin()
	lab.Start(far, 0)
	lab.Advance(link.least() / 2)
	lab.Kill(0)
	lab.AdvanceUntil(link.least()+10*time.Second, "the rest from another member", lab.hasFacts)
	if sent := lab.Stats().FrameBytes - lab.before.FrameBytes; sent > uint64(link.values*link.size)*13/10 {
		t.Errorf("%d bytes were sent", sent)
	}
}

func TestATransferResumesAfterAPartition(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	link := slowLinks[0]
	lab := newSlowLab(t, link)
	lab.write()
	lab.Advance(20 * time.Second)
	lab.begin()
	lab.Start(far, 0)
	lab.Advance(link.least() / 2)
	lab.Cut([]int{far}, sim.Span(0, far))
	lab.Advance(2 * time.Second)
	lab.Heal()
	lab.AdvanceUntil(link.least()+10*time.Second, "the rest", lab.hasFacts)
	if sent := lab.Stats().FrameBytes - lab.before.FrameBytes; sent > uint64(link.values*link.size)*13/10 {
		t.Errorf("%d bytes were sent", sent)
	}
}

func TestMetadataPassesASlowLinkOnce(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, link := range []slowLink{
		{mbit: 10, trip: time.Millisecond, values: 400, size: 50_000},
		{mbit: 1, trip: 100 * time.Millisecond, values: 2000, size: 2000},
	} {
		t.Run(link.String(), func(t *testing.T) {
			// In a rare run, the node fetches most of the metadata twice.
			cost := testseed.Median(3, func(seed uint64) float64 {
				lab := seededSlowLab(t, link, seed)
				for i := range link.values {
					must(t, lab.Node(i%far).Meta().Set(t.Context(), strconv.Itoa(i), make([]byte, link.size)))
					lab.Advance(10 * time.Millisecond)
				}
				lab.Advance(20 * time.Second)
				lab.begin()
				loaded := new(error)
				lab.Start(far, 0).OnLoading(true, nil, func(err error) {
					if *loaded = err; err == nil && len(lab.Node(far).MetaOf(lab.Node(far-1).ID())) < link.values/far {
						t.Error("the node is loaded, and lacks metadata")
					}
				})
				took, sent := lab.measure(func() bool { return lab.Converged() && *loaded == nil })
				return max(took/1.5, sent/1.3)
			})
			if cost > 1 {
				t.Error("the median run takes more than 1.5 times the time, or 1.3 times the bytes")
			}
		})
	}
}

func TestLargeMessagesPassASlowLinkOnce(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, link := range []slowLink{
		{mbit: 10, trip: time.Millisecond, values: 2, size: 4 << 20},
		{mbit: 1, trip: 100 * time.Millisecond, values: 1, size: 4 << 20},
	} {
		for _, direct := range []bool{true, false} {
			t.Run(fmt.Sprint(link, ", direct ", direct), func(t *testing.T) {
				lab := newSlowLab(t, link)
				got := 0
				lab.Start(far, 0).OnMessage(func(sim.Message) { got++ })
				lab.Advance(20 * time.Second)
				lab.begin()
				copies := 1.0
				for i := range link.values {
					var err error
					if direct {
						_, err = lab.Node(i).Send(t.Context(), lab.Node(far).ID(), "large", make([]byte, link.size))
					} else {
						_, err = lab.Node(i).Broadcast(t.Context(), sim.Message{Topic: "large", Payload: make([]byte, link.size)})
						copies = far
					}
					must(t, err)
				}
				lab.require(1.5, copies+0.3, func() bool { return got == link.values })
			})
		}
	}
}

// A burst of writes is broadcast to four members. The slow one is left to anti-entropy, and gets twice only what was
// under way by then. On the fastest link the writing itself takes 1.5 times the least time.
func TestWritesReachAMemberBehindASlowLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, link := range slowLinks {
		t.Run(link.String(), func(t *testing.T) {
			// The median run must keep both bounds.
			share := testseed.Median(3, func(seed uint64) float64 {
				lab := seededSlowLab(t, link, seed)
				lab.Start(far, 0)
				lab.Advance(20 * time.Second)
				lab.begin()
				lab.write()
				took, sent := lab.measure(lab.hasFacts)
				return max(took/1.9, sent/(1.2*far))
			})
			if share > 1 {
				t.Errorf("the median run takes %.2f times the allowed time or bytes", share)
			}
		})
	}
}

func TestWritesReachAMemberBehindASlowLinkWithoutTCP(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	link := slowLink{mbit: 1, queue: 300 * time.Millisecond, values: 30, size: 250_000}
	took := testseed.Median(3, func(seed uint64) time.Duration {
		lab := &slowLab{Lab: sim.New(t, sim.Options{Nodes: far + 1, Seed: seed}), t: t, link: link}
		lab.SetLink(far, sim.Link{Bandwidth: link.mbit * 125_000, Queue: link.queue})
		lab.SetLinkFault(sim.Span(0, far), []int{far}, sim.LinkFault{TCP: sim.TCPDropped})
		lab.SetLinkFault([]int{far}, sim.Span(0, far), sim.LinkFault{TCP: sim.TCPDropped})
		lab.write()
		return lab.AdvanceUntil(5*link.least(), "all facts", lab.hasFacts)
	})
	t.Log(took)
	if took > 7*link.least()/4 {
		t.Errorf("the writes take %v on a link that needs %v for them", took, link.least())
	}
}
