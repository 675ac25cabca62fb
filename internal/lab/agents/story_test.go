package agents

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var (
	first   = flag.Uint64("first", 1, "the random seed of the first story")
	stories = flag.Uint64("stories", 0, "how many stories to play; the default is a few")
	given   = flag.String("story", "", "play this story instead, as often as -stories says")
	shrink  = flag.Bool("shrink", false, "shorten each story that breaks a rule")
	logs    = flag.Bool("log", false, "print the steps and the logs of the agents")
)

// These stories are short, so that each run of the tests has two datacenters, and each way of losing a message, and restarts an
// agent while the others have instances.
var fixedStories = []string{
	"seed 1, hosts 3+0, disk true, acl false, far false; kill 2 0 20s; start 2 0 20s; leave 1 0 1s; start 1 0 0s",
	"seed 2, hosts 2+2, disk true, acl true, far false; put 2 0 1s; put 3 1 1s; leave 0 0 3s; start 0 0 0s",
	"seed 3, hosts 3+0, disk false, acl false, far false; kill 1 0 20s; start 1 0 20s; cut 2 0 1m30s; heal 2 0 0s",
	// The two exceptions in the rules: a short partition heals, and agents without a disk restart together with a sender.
	"seed 1, hosts 5+0, disk true, acl false, far true; kill 2 0 12s; cut 3 0 0s; cut 4 0 2s; heal 3 0 0s; heal 4 0 5s",
	"seed 1, hosts 4+0, disk false, acl false, far false; send 2 0 2s; send 1 0 2s; leave 0 0 0s; leave 2 0 0s; leave 3 0 2s; start 2 0 0s; start 3 0 0s; start 0 0 3s",
}

func TestClientsOfAgentsSeeTheTruth(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	var mu sync.Mutex
	judged := make(map[string]int)
	t.Cleanup(func() {
		for _, rule := range slices.Sorted(maps.Keys(judged)) {
			t.Logf("judged %d times: %s", judged[rule], rule)
		}
	})
	for _, s := range chosenStories() {
		t.Run(fmt.Sprint(s.seed), func(t *testing.T) {
			t.Parallel()
			w := play(t, s)
			for _, rule := range slices.Sorted(maps.Keys(w.broken)) {
				told, breach := s, w.broken[rule]
				if *shrink {
					told, breach = shorten(t, s, rule, breach)
				}
				t.Errorf("broken: %s\n%s\n%v", rule, breach, told)
			}
			mu.Lock()
			defer mu.Unlock()
			for rule, count := range w.judged {
				judged[rule] += count
			}
		})
	}
}

func chosenStories() (all []story) {
	count := *stories
	switch {
	case *given != "":
		return slices.Repeat([]story{parse(*given)}, int(max(count, 1)))
	case count == 0:
		count = testsize.Pick[uint64](0, 1, 10)
		for _, text := range fixedStories {
			all = append(all, parse(text))
		}
	}
	for i := range count {
		all = append(all, draw(testseed.Shift(*first)+i))
	}
	return all
}

// A story has steps that make sense in any order, so that each step can be left out.
type story struct {
	seed        uint64
	here, there int  // hosts in each datacenter; the first two of each are gateways
	disk        bool // agents have a data directory
	acl         bool
	far         bool // a round trip takes 20 ms, and 2 % of the datagrams are lost
	steps       []step
}

type step struct {
	verb      string // one of the constants below, or a key of deeds
	host, arg int
	then      time.Duration
}

const (
	leave    = "leave"
	kill     = "kill"
	powerOff = "power-off"
	start    = "start"
	rebuild  = "rebuild" // a new host has the same name and address
	replace  = "replace" // a new host has another name and address
	cut      = "cut"     // the hosts that are cut off reach only each other
	heal     = "heal"
	unlink   = "unlink" // the datacenters do not reach each other
	link     = "link"
)

const heading = "seed %d, hosts %d+%d, disk %t, acl %t, far %t"

func (s story) String() string {
	text := fmt.Sprintf(heading, s.seed, s.here, s.there, s.disk, s.acl, s.far)
	for _, st := range s.steps {
		text += fmt.Sprintf("; %s %d %d %v", st.verb, st.host, st.arg, st.then)
	}
	return text
}

func parse(text string) (s story) {
	parts := strings.Split(text, ";")
	must(fmt.Sscanf(parts[0], heading, &s.seed, &s.here, &s.there, &s.disk, &s.acl, &s.far))
	for _, part := range parts[1:] {
		var st step
		var then string
		must(fmt.Sscan(part, &st.verb, &st.host, &st.arg, &then))
		st.then = must(time.ParseDuration(then))
		s.steps = append(s.steps, st)
	}
	return s
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// draw returns a story with up to four faults, and some work before and after each.
func draw(seed uint64) story {
	r := rand.New(rand.NewPCG(seed, 0))
	s := story{seed: seed, here: 2 + r.IntN(5), disk: r.IntN(4) > 0, acl: r.IntN(3) == 0, far: r.IntN(4) == 0}
	if r.IntN(3) == 0 {
		s.here, s.there = 3, 2+r.IntN(2)
	} else if r.IntN(10) == 0 {
		s.here = 9
	}
	hosts, names := s.here+s.there, slices.Sorted(maps.Keys(deeds))
	pause := func() time.Duration {
		return time.Duration(pick(r, 0, 50, 1000, 3000, 5000, 12_000, 20_000, 45_000, 90_000)) * time.Millisecond
	}
	work := func() {
		for range r.IntN(5) {
			s.steps = append(s.steps, step{pick(r, names...), r.IntN(hosts), r.IntN(12), pause() / 10})
		}
	}
	for range 1 + r.IntN(4) {
		verbs := []string{pick(r, leave, kill, powerOff), pick(r, start, start, start, start, rebuild, replace, "")}
		from, count := r.IntN(hosts), pick(r, 1, 1, 1, 2, 2, (hosts+1)/2, hosts)
		switch kind := r.IntN(12); {
		case kind < 3:
			verbs, count = []string{cut, heal}, min(count, max(2, s.here/2))
		case kind < 5 && s.there > 0:
			verbs, count = []string{unlink, link}, 1
		case kind == 5: // a rolling restart
			gap := pause() / 4
			for i := range hosts {
				s.steps = append(s.steps, step{leave, i, 0, gap / 10}, step{start, i, 0, gap})
			}
			continue
		}
		if count == hosts {
			verbs[1] = start
		}
		for _, verb := range slices.DeleteFunc(verbs, func(verb string) bool { return verb == "" }) {
			work()
			for i := range count {
				s.steps = append(s.steps, step{verb, (from + i) % hosts, 0, 0})
			}
			if isQuickRestart := verb == kill && r.IntN(2) == 0; !isQuickRestart {
				s.steps[len(s.steps)-1].then = pause()
			}
			if verb == verbs[0] && r.IntN(25) == 0 { // beyond last resorts, cached responses and blocking queries
				s.steps[len(s.steps)-1].then = 11 * time.Minute
			}
		}
	}
	work()
	return s
}

// shorten leaves out steps while the rule still breaks. Goroutines run in any order, so each story gets two tries.
func shorten(t *testing.T, s story, rule, breach string) (story, string) {
	try := func(simplify func(*story)) bool {
		shorter := s
		simplify(&shorter)
		for range 2 {
			if found := play(t, shorter).broken[rule]; found != "" {
				s, breach = shorter, found
				return true
			}
		}
		return false
	}
	try(func(s *story) { s.far, s.acl = false, false })
	for size := (len(s.steps) + 1) / 2; size > 0; size /= 2 {
		for end := len(s.steps); end > 0; end -= size {
			try(func(s *story) { s.steps = slices.Delete(slices.Clone(s.steps), max(0, end-size), end) })
		}
	}
	return s, breach
}
