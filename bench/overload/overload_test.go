package overload

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

func TestOnlyTheFirstTimelyDeliveryAtAnotherNodeIsUseful(t *testing.T) {
	l, due := newLedger(time.Second), time.Now()
	payload := l.offer(0, 4, 16, due)
	l.deliver(0, payload, due)                    // at its origin
	l.deliver(1, payload, due.Add(time.Second))   // useful
	l.deliver(1, payload, due.Add(time.Second))   // a duplicate
	l.deliver(2, payload, due.Add(time.Second+1)) // late
	l.deliver(3, payload[:4], due)
	l.deliver(3, []byte("not of this run"), due)
	if got, want := l.read(), (counts{offered: 1, useful: 1, late: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAMessageIsWholeOnceAllOthersHaveItInTime(t *testing.T) {
	l, due := newLedger(time.Second), time.Now()
	payload := l.offer(0, 3, 16, due)
	for node, want := range []int{0, 0, 1} {
		if l.deliver(node, payload, due); l.read().whole != want {
			t.Errorf("after node %d: %+v", node, l.read())
		}
	}
}

// publisher is a node that only takes messages.
type publisher struct {
	node
	take func(context.Context) error
}

func (p publisher) publish(ctx context.Context, _ []byte) error { return p.take(ctx) }

func TestLoadKeepsItsRateWhateverTheNodesDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		l, begun := newLedger(time.Second), time.Now()
		g := newGenerator([]node{
			publisher{take: func(context.Context) error { return nil }},
			publisher{take: func(context.Context) error { return errors.New("refused") }},
			publisher{take: func(context.Context) error { <-release; return nil }},
		}, l, 16, 4)
		err := g.offer(t.Context(), 100, 3*time.Second)
		for range 12 { // spans that are shorter than the pause between two messages
			err = errors.Join(err, g.offer(t.Context(), 2, sampleEvery))
		}
		took := time.Since(begun)
		close(release)
		synctest.Wait()
		// The first node takes its third, and the last as many as it has clients.
		if got, want := l.read(), (counts{offered: 306, accepted: 102 + 4}); err != nil || got != want || took != 6*time.Second {
			t.Errorf("got %+v and %v after %v, want %+v after 6s", got, err, took, want)
		}
	})
}

// course returns the figures of a run whose steps deliver so much, and in which the seconds after the
// overload have so many times the normal traffic. The last of them goes on. They deliver nothing.
func course(useful []int, traffic ...float64) harness.Figures {
	const normal = 1000
	r, now := result{capacity: 10, nodes: 3}, sample{}
	pass := func(useful int, times float64) sample {
		now.at, now.useful, now.sent = now.at.Add(time.Second), now.useful+useful, now.sent+uint64(times*normal)
		return now
	}
	r.steps = []sample{now}
	for _, n := range useful {
		r.steps = append(r.steps, pass(n, 1))
	}
	r.after = []sample{now}
	for i := 0; !r.over(15 * time.Second); i++ {
		r.after = append(r.after, pass(0, traffic[min(i, len(traffic)-1)]))
	}
	var f harness.Figures
	r.report(&f)
	return f
}

var collapse = []int{2, 5, 10, 20, 15, 5}

func TestHighestLoadIsComparedWithThePeak(t *testing.T) {
	f := course(collapse, 1)
	if peak, share := f.Get("useful deliveries at load 1"), f.Get("at load 3: useful deliveries, of the peak"); peak != 20 || share != 25 {
		t.Errorf("got a peak of %v and %v %%, want 20 and 25", peak, share)
	}
}

func TestRecoveryBeginsWithFiveCalmSeconds(t *testing.T) {
	for _, c := range []struct {
		name    string
		traffic []float64
		want    float64
	}{
		{"at once", []float64{1.5}, 0},
		{"after a backlog", []float64{9, 9, 9, 1}, 3},
		{"a backoff is not calm", []float64{0, 0, 9, 9, 1}, 4},
		{"a lasting storm", []float64{1.6}, math.Inf(1)},
	} {
		f := course(collapse, c.traffic...)
		if got := f.Get("back to 1.5 times the normal traffic"); got != c.want {
			t.Errorf("%s: got %v s, want %v", c.name, got, c.want)
		}
	}
}

func TestSilenceIsNoRecovery(t *testing.T) {
	const name = "the same, with half the normal deliveries"
	silent, asBefore := course(collapse, 0), course([]int{0, 5, 10, 20, 15, 5}, 1)
	if got := silent.Get(name); !math.IsInf(got, 1) {
		t.Errorf("without its deliveries: got %v s, want never", got)
	}
	if got := asBefore.Get(name); got != 0 {
		t.Errorf("with as many deliveries as in the first step: got %v s, want 0", got)
	}
}

func TestCapacityOfALinkIsOneCopyForEachReceiver(t *testing.T) {
	s := settings{kbit: 32, size: 100}
	if got := s.capacity(harness.Job{Case: caseLink, Nodes: 5}); got != 50 { // 20,000 B/s for 4 copies of 100 B
		t.Errorf("got %v messages/s, want 50", got)
	}
}

func TestConsulsFailuresCountInOnePool(t *testing.T) {
	var a consulAgent
	a.logged("[INFO]  agent.server.serf.lan: serf: EventMemberFailed: n1 10.77.0.2")
	a.logged("[INFO]  agent.server.serf.wan: serf: EventMemberFailed: n1.dc1 10.77.0.2")
	a.logged("[INFO]  agent.server.serf.lan: serf: EventMemberJoin: n1 10.77.0.2")
	if got := a.failures.Load(); got != 1 {
		t.Errorf("got %d failures, want 1", got)
	}
}

func TestQuotaWithoutCgroupsSaysWhatItNeeds(t *testing.T) {
	root := t.TempDir()
	if _, err := newQuota(root, 0, 0.1); err == nil || !strings.Contains(err.Error(), "needs root and the cpu controller") {
		t.Errorf("got %v", err)
	}
	if left, err := os.ReadDir(root); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestWrongFlagsAreRefusedBeforeTheFirstJob(t *testing.T) {
	for flags, want := range map[string]string{
		"-systems memberlist,other":           "a program in -other",
		"-systems memberlist,consul -consul=": "a program in -consul",
		"-systems memberlist -size 400":       "a -size of 8 to 300",
		"-systems memberlist -step 0":         "times of 1ms or more",
	} {
		err := harness.Run(t.Context(), []harness.Workload{Workload()}, strings.Fields("overload "+flags), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}

func TestPlotHasTheMedianOfEachSystem(t *testing.T) {
	var results strings.Builder
	for _, last := range []int{0, 10, 20} {
		line := map[string]any{"case": caseLink, "nodes": 3, "system": "other", "figures": course([]int{0, 0, 0, 20, 20, last}, 1)}
		if err := json.NewEncoder(&results).Encode(line); err != nil {
			t.Fatal(err)
		}
	}
	svg, err := Plot(strings.NewReader(results.String()), "<old>")
	var picture struct {
		Texts []string `xml:"g>text"`
	}
	if err := errors.Join(err, xml.Unmarshal([]byte(svg), &picture)); err != nil {
		t.Fatal(err)
	}
	// The peak is at the top of the axes, and the last point halfway up at their right end.
	if !strings.Contains(svg, `303.3 40.0 420.0 150.0"`) || !slices.Contains(picture.Texts, "<old>") {
		t.Errorf("got\n%s", svg)
	}
	if _, err := Plot(strings.NewReader(`{"system": "hearsay", "figures": []}`), ""); err == nil {
		t.Error("results of another workload were plotted")
	}
}
