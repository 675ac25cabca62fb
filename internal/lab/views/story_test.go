package views

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var (
	first   = flag.Uint64("first", 1, "the random seed of the first story")
	stories = flag.Uint64("stories", 0, "how many stories to play; the default is a few")
	shrink  = flag.Bool("shrink", false, "shorten each story that breaks a rule")
)

func TestProgramsOnRealNodesSeeTheTruth(t *testing.T) {
	testsize.Medium(t)
	playAll(t, playReal)
}

func TestProgramsOnSimulatedNodesSeeTheTruth(t *testing.T) { playAll(t, playSimulated) }

// A player plays a story, and returns the first breach of each rule.
type player func(*testing.T, story) map[string]string

func playAll(t *testing.T, play player) {
	count := *stories
	if count == 0 {
		count = testsize.Pick[uint64](1, 3, 40)
	}
	for i := range count {
		s := draw(testseed.Shift(*first) + i)
		t.Run(fmt.Sprint(s.seed), func(t *testing.T) {
			t.Parallel()
			broken := play(t, s)
			for _, rule := range slices.Sorted(maps.Keys(broken)) {
				told, breach := s, broken[rule]
				if *shrink {
					told, breach = shorten(t, play, s, rule, breach)
				}
				t.Errorf("%s\n%s\n%v", rule, breach, told)
			}
		})
	}
}

// A story has steps that make sense in any order, so that each step can be left out.
type story struct {
	seed     uint64
	hosts    int
	restarts restart
	slow     bool          // handlers stall now and then
	far      bool          // a round trip takes 40 ms, and 5 % of the datagrams are lost
	bulky    bool          // the metadata does not fit into a datagram
	grace    time.Duration // of a second ring
	steps    []step
}

// restart is what a host has when it starts again.
type restart string

const (
	withDisk restart = "with disk"
	sameName restart = "same name"
	newName  restart = "new name"
)

type step struct {
	verb string // one of the constants below, or a key of deeds
	host int
	then time.Duration
}

const (
	start    = "start"
	leave    = "leave"
	closing  = "close"     // the node stops without a goodbye, but saves its data
	kill     = "kill"      // the process ends, and loses what it has not saved
	powerOff = "power off" // the same, but the host does not even refuse connections
	cut      = "cut"       // the hosts that are cut off reach only each other
	heal     = "heal"
)

func (s story) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "-first %d: %d hosts, restarts %s, slow %t, far %t, bulky %t, grace %v:", s.seed, s.hosts, s.restarts, s.slow, s.far, s.bulky, s.grace)
	for _, st := range s.steps {
		fmt.Fprintf(&text, " %s n%d, wait %v;", st.verb, st.host, st.then)
	}
	return text.String()
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func draw(seed uint64) story {
	r := rand.New(rand.NewPCG(seed, 0))
	s := story{seed: seed, hosts: 2 + r.IntN(7), restarts: pick(r, withDisk, sameName, newName)}
	s.slow, s.far, s.bulky = r.IntN(3) == 0, r.IntN(3) == 0, r.IntN(3) == 0
	s.grace = pick(r, 0, 20*time.Second, 100*time.Second, 5*time.Minute)
	pause := func() time.Duration {
		return time.Duration(pick(r, 0, 50, 1000, 3000, 5000, 12_000, 20_000, 45_000, 90_000)) * time.Millisecond
	}
	names := append(slices.Sorted(maps.Keys(deeds)), "request", "request", "overload") // a request matters most just before a fault
	for range 1 + r.IntN(5) {
		verbs := pick(r, []string{leave, start}, []string{closing, start}, []string{kill, start}, []string{powerOff, start},
			[]string{powerOff, start}, []string{cut, heal}, []string{cut, heal}, []string{kill, start, kill, start, kill, start})
		if verbs[1] == start && r.IntN(3) == 0 {
			verbs = verbs[:1] // the hosts stay away
		}
		from, count := r.IntN(s.hosts), pick(r, 1, 1, (s.hosts+2)/3)
		for _, verb := range verbs {
			for range r.IntN(4) {
				s.steps = append(s.steps, step{pick(r, names...), r.IntN(s.hosts), pause() / 10})
			}
			for i := range count {
				s.steps = append(s.steps, step{verb, (from + i) % s.hosts, 0})
			}
			isQuickRestart := verb == kill && len(verbs) > 1 && r.IntN(2) == 0 // as a supervisor does it
			if !isQuickRestart {
				s.steps[len(s.steps)-1].then = pause()
			}
		}
	}
	return s
}

// shorten leaves out steps while the rule still breaks. Goroutines run in any order, so each story gets two tries.
func shorten(t *testing.T, play player, s story, rule, breach string) (story, string) {
	try := func(simplify func(*story)) {
		shorter := s
		simplify(&shorter)
		for range 2 {
			if found := play(t, shorter)[rule]; found != "" {
				s, breach = shorter, found
				return
			}
		}
	}
	try(func(s *story) { s.slow = false })
	try(func(s *story) { s.far = false })
	try(func(s *story) { s.bulky = false })
	try(func(s *story) { s.grace = 0 })
	for i := len(s.steps) - 1; i >= 0; i-- {
		try(func(s *story) { s.steps = slices.Delete(slices.Clone(s.steps), i, i+1) })
	}
	return s, breach
}
