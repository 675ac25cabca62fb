package detector

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// joinPause lies between the joins of a cluster that is formed for a trial.
	joinPause = 5 * time.Millisecond
	// warmUp lets the rumors of the joins die out, and memberlist's timers spread.
	warmUp = time.Minute
	// formLimit bounds how long full views are waited for after that. memberlist
	// may need a push/pull of each node, every 180 s with 1,000 of them.
	formLimit = 15 * time.Minute
	// cooling is how long events are still watched after a fault that is over.
	cooling = 15 * time.Second
)

// errUnformed says that a cluster had no full views before the fault, which
// makes a trial void.
var errUnformed = errors.New("views did not become full before the fault")

// world is one trial: a cluster of one system, and the script that is played to
// it. Scripts draw from rand only, and never depend on what a system does, so
// that one random seed means one fault schedule for both.
type world struct {
	system
	net     *network
	journal *journal
	rand    *rand.Rand
	nodes   int
	faulty  map[int]bool
	down    []bool
	lacks   [2]int               // an observer and whom it did not list when last asked
	began   time.Duration        // of the fault
	before  benchcluster.Traffic // sent until then
	figures harness.Figures
	err     error // makes the trial void
}

func newWorld(s system, net *network, j *journal, random *rand.Rand) *world {
	return &world{
		system: s, net: net, journal: j, rand: random, nodes: net.nodes,
		faulty: make(map[int]bool), down: make([]bool, net.nodes),
	}
}

// start and stop run and end nodes; see [system].
func (w *world) start(i int, contacts ...int) {
	w.net.setDown(i, false)
	w.down[i] = false
	w.err = errors.Join(w.err, w.Start(i, contacts...))
}

func (w *world) stop(i int) {
	w.net.setDown(i, true)
	w.down[i] = true
	w.err = errors.Join(w.err, w.Stop(i))
}

// startAll starts one node after another. They join through the first.
func (w *world) startAll() {
	w.start(0)
	for i := 1; i < w.nodes; i++ {
		w.Run(joinPause)
		w.start(i, 0)
	}
}

// form starts all nodes, and returns at a random phase of their timers with full views
// everywhere. The fault begins then: what happened before does not count.
func (w *world) form() {
	phase := time.Duration(w.rand.Int64N(int64(time.Second)))
	w.startAll()
	w.Run(warmUp)
	if _, ok := w.steady(formLimit, 0); !ok {
		w.err = errors.Join(w.err, errUnformed)
	}
	w.Run(phase)
	w.began, w.before = w.Now(), w.Sent()
}

// pick draws k nodes that the fault is about.
func (w *world) pick(k int) []int {
	nodes := w.rand.Perm(w.nodes)[:min(k, w.nodes)]
	slices.Sort(nodes)
	for _, i := range nodes {
		w.faulty[i] = true
	}
	return nodes
}

// listed reports whether an observer lists a subject. It is true if one of the two is not running.
func (w *world) listed(observer, subject int) bool {
	return observer == subject || w.down[observer] || w.down[subject] || w.Holds(observer, subject)
}

// full reports whether every running node lists every other. The node that lacked another one last
// is looked at first: of a thousand nodes there are a million pairs.
func (w *world) full() bool {
	if !w.listed(w.lacks[0], w.lacks[1]) {
		return false
	}
	for observer := range w.nodes {
		for subject := range w.nodes {
			if !w.listed(observer, subject) {
				w.lacks = [2]int{observer, subject}
				return false
			}
		}
	}
	return true
}

// missing counts the pairs of running nodes of which one does not list the other.
func (w *world) missing() int {
	count := 0
	for observer := range w.nodes {
		for subject := range w.nodes {
			if !w.listed(observer, subject) {
				count++
			}
		}
	}
	return count
}

// steady lets time pass until all views have been full for a while, and returns
// how long after the call that while began; at most limit.
func (w *world) steady(limit, still time.Duration) (time.Duration, bool) {
	const (
		look  = 100 * time.Millisecond
		guard = time.Second // once they are full
	)
	called := w.Now()
	since := time.Duration(-1)
	for {
		now, wait := w.Now()-called, look
		if !w.full() {
			since = -1
		} else if wait = guard; since < 0 {
			since = now
		}
		switch {
		case since >= 0 && now-since >= still:
			return since, true
		case since < 0 && now >= limit:
			return 0, false
		}
		w.Run(wait)
	}
}

// addFalse adds the leave events since the fault began about nodes that it is
// not about: all of them, and those at observers that it is not about either.
func (w *world) addFalse() {
	all, healthy := 0, 0
	for _, s := range w.journal.since(w.began) {
		if w.faulty[s.subject] || w.down[s.subject] {
			continue
		}
		all++
		if !w.faulty[s.observer] {
			healthy++
		}
	}
	w.add(count, "FP", float64(all))
	w.add(count, "FP−", float64(healthy))
}

// addTraffic adds what nodes have sent since the fault began.
func (w *world) addTraffic() {
	w.add(rate, "packets/node/s", w.perNodeSecond(w.Sent().Sub(w.before).Packets))
}

func (w *world) perNodeSecond(amount uint64) float64 {
	return float64(amount) / float64(w.nodes) / (w.Now() - w.began).Seconds()
}

// addDetection adds when the first and the last of the healthy nodes told of the
// death of a node.
func (w *world) addDetection(subject int) {
	first, last, told := w.told(w.journal.since(w.began), subject)
	w.addTime("first knows", first, told > 0)
	w.addTime("everybody knows", last, told == w.nodes-len(w.faulty))
}

// told returns how many healthy nodes have told of a subject since the fault began, and how long the first
// and the last of them took.
func (w *world) told(events []sighting, subject int) (first, last time.Duration, nodes int) {
	observers := make(map[int]bool)
	for _, s := range events {
		if s.subject != subject || s.at < w.began || w.faulty[s.observer] || observers[s.observer] {
			continue
		}
		last = s.at - w.began
		if len(observers) == 0 {
			first = last
		}
		observers[s.observer] = true
	}
	return first, last, len(observers)
}

// addDegraded adds for each faulty node when the last healthy one had shown it as
// degraded, and how many nodes without a fault ever were.
func (w *world) addDegraded(faulty []int) {
	for _, subject := range faulty {
		_, last, told := w.told(w.journal.bad, subject)
		w.addTime("shown degraded everywhere", last, told == w.nodes-len(w.faulty))
	}
	wrong := make(map[int]bool)
	for _, s := range w.journal.bad {
		if !w.faulty[s.subject] {
			wrong[s.subject] = true
		}
	}
	w.add(count, "healthy nodes shown degraded", float64(len(wrong)))
}

// addFull adds how long it takes from now until views are full and stay so for
// a while.
func (w *world) addFull(limit, still time.Duration) {
	after, ok := w.steady(limit, still)
	w.addTime("full views", after, ok)
}

// How the trials of a figure that is no time become one.
const count, rate = harness.Sum, harness.Mean

func (w *world) add(k harness.Kind, name string, v float64) {
	w.figures = append(w.figures, harness.Figure{Kind: k, Name: name, Value: &v})
}

// addTime adds after how long something happened, or that it never did.
func (w *world) addTime(name string, after time.Duration, happened bool) {
	if happened {
		w.figures.Add(name, "s", after.Seconds())
	} else {
		w.figures.Never(name, "s")
	}
}

// moment is one step of a schedule that is drawn before it is played.
type moment struct {
	at time.Duration
	do func()
}

// play lets time pass and does what is scheduled, in order of time.
func (w *world) play(schedule []moment) {
	slices.SortStableFunc(schedule, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	start := w.Now()
	for _, m := range schedule {
		if wait := m.at - (w.Now() - start); wait > 0 {
			w.Run(wait)
		}
		m.do()
	}
}
