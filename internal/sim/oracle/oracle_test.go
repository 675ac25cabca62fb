package oracle

import (
	"fmt"
	"go/build"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// pageOnly has, for each guarantee, the exceptions on the page that have no row in [Exceptions]. The simulations
// either do not produce these situations, or treat them as a precondition of a rule or as a [Leniency].
var pageOnly = map[int][]string{
	1:  {"Too few members have a data directory", "The writer was resumed from a memory snapshot"},
	2:  {"A member starts from an old disk"},
	7:  {"The cluster holds more than twice the size limit"},
	9:  {"The network or the CPUs are overloaded"},
	10: {"A program that embeds a node stops"},
	11: {"A client keeps writing without waiting", "A member has less than the [minimum"},
}

// unlisted are the exceptions that have no list item on the page, because their effect is brief or the guarantee
// itself mentions them. The comments of their constants explain them.
var unlisted = []Exception{SlowSource, WriterRewound, ArrivesInPart, WrongClocks}

// Each exception is a list item below the heading of its guarantee, and begins with its name in bold.
func TestThePageStatesEachExceptionAndNoOther(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	for g := 1; g <= Guarantees; g++ {
		_, text, found := strings.Cut(string(page), fmt.Sprintf("\n### %d. ", g))
		if !found {
			t.Fatalf("the page lacks guarantee %d", g)
		}
		text, _, _ = strings.Cut(text, "\n#")
		names := slices.Clone(pageOnly[g])
		for i, e := range Exceptions {
			if e.Guarantee == g && !slices.Contains(unlisted, Exception(i)) {
				names = append(names, e.Words)
			}
		}
		for _, name := range names {
			if !strings.Contains(text, "\n* **"+name) {
				t.Errorf("guarantee %d lacks the exception %q", g, name)
			}
		}
		if stated := strings.Count(text, "\n* "); stated != len(names) {
			t.Errorf("guarantee %d has %d exceptions on the page, want only %q", g, stated, names)
		}
	}
}

func TestTheOracleImportsNothingOfHearsay(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil || slices.ContainsFunc(p.Imports, func(path string) bool { return strings.Contains(path, ".") }) {
		t.Error(p.Imports, err)
	}
}

// stage is a cluster that shows what a test tells it to. It begins whole.
type stage struct {
	*Oracle
	now     time.Duration
	facts   [size]map[string]string
	stale   [size]bool
	dead    [size]bool // in all lists
	offered []Instance
	refuses bool // lookups
	link    Link // between node 0 and the others
	slow    bool // node 0 itself has that link
	found   []Rule
	carried int64
}

const (
	size   = 4
	notice = 30 * time.Second
)

var everybody = []int{0, 1, 2, 3}

func newStage() *stage {
	s := &stage{link: Sound, now: 1}
	bounds := Bounds{Notice: notice, Meet: 10 * notice, Crash: 2 * time.Second, Silence: 8 * time.Second, Repair: 20 * time.Second, Forget: time.Hour}
	s.Oracle = New(s, size, bounds, func(rule Rule, _ int, _ string) { s.found = append(s.found, rule) })
	for i := range size {
		s.facts[i] = make(map[string]string)
		s.Started(i, nil)
		s.Look(i)
	}
	s.pass(2 * notice)
	return s
}

func (s *stage) Now() time.Duration { return s.now }

func (s *stage) Link(a, b int) Link {
	if (a == 0) != (b == 0) || (s.slow && a == 0) {
		return s.link
	}
	return Sound
}

func (s *stage) Fact(node int, key string) (string, bool) {
	value, exists := s.facts[node][key]
	return value, exists
}

func (s *stage) Meta(int, int, string) string { return "" }

func (s *stage) Lists(node, other int) State {
	if s.dead[other] && node != other {
		return Dead
	}
	return Alive
}

func (s *stage) Current(node int) bool { return !s.stale[node] }

func (s *stage) Offered(int) ([]Instance, bool) { return s.offered, !s.refuses }

func (s *stage) pass(d time.Duration) {
	for end := s.now + d; s.now < end; s.now += time.Second {
		s.Tick()
	}
}

// write makes node 1 write a key, or delete it with "", and some others show that.
func (s *stage) write(key, value string, others ...int) *Write {
	s.now += time.Second
	w := &Write{Key: key, Value: value, Deletes: value == "", Earliest: s.now, Latest: s.now}
	if s.facts[1][key] = value; w.Deletes {
		delete(s.facts[1], key)
	}
	s.Wrote(1, w)
	s.show(key, value, others...)
	return w
}

func (s *stage) show(key, value string, nodes ...int) {
	for _, i := range nodes {
		if s.facts[i][key] = value; value == "" {
			delete(s.facts[i], key)
		}
		s.Look(i)
	}
}

// isolate changes the links of node 0.
func (s *stage) isolate(link Link) {
	s.link = link
	s.Relinked()
}

// Each story breaks its rule if wrong is set, and no rule otherwise.
var stories = map[Rule]func(s *stage, wrong bool){
	BoundedWork: func(s *stage, wrong bool) {
		s.overload(Overload{Culprit: -1})
		s.carry(2*usualFor, choose[int64](wrong, 4, 3)*usualBytes)
	},
	Calms: func(s *stage, wrong bool) {
		s.overload(Overload{Culprit: -1})
		s.Fits()
		s.carry(calmAfter, 2*usualBytes)
		s.carry(2*usualFor, choose[int64](wrong, 2, 1)*usualBytes)
	},
	Spared: func(s *stage, wrong bool) {
		s.overload(Overload{Culprit: choose(wrong, 0, 3)})
		s.write("a", "1", 0, 2)
		s.carry(besideBusy, usualBytes)
	},
	NamesNobody: func(s *stage, wrong bool) {
		s.overload(Overload{Culprit: 0})
		s.Fits()
		s.carry(calmAfter, usualBytes)
		for i := range choose(wrong, namedMax+1, namedMax) {
			s.Answered(s.write("a", fmt.Sprint(i), everybody...), []int{0})
		}
	},
	Copies: func(s *stage, wrong bool) { s.Confirmed(s.write("a", "1", 2), choose(wrong, 3, 2)) },
	OnDisks: func(s *stage, wrong bool) {
		s.Flushed(2)
		w := s.write("a", "1", everybody...)
		s.Flushed(1)
		s.Saved(w, choose(wrong, 2, 1))
	},
	OnOwnDisk: func(s *stage, wrong bool) {
		s.Flushed(1)
		w := s.write("a", "1", everybody...)
		s.Flushed(choose(wrong, 2, w.by.node))
		s.Synced(w)
	},
	WriteStays: func(s *stage, wrong bool) {
		s.write("a", "1", 2)
		if !wrong {
			s.write("a", "")
		}
		s.show("a", "", 2)
	},
	DeletionStays: func(s *stage, wrong bool) {
		s.write("a", "1", 2)
		s.write("a", "", 2)
		s.show("a", "1", choose(wrong, 2, 3))
	},
	Flows: func(s *stage, wrong bool) {
		s.isolate(choose(wrong, Usable, Broken))
		s.write("a", "1", 2, 3)
		s.stale[0] = true
		s.pass(2 * notice)
	},
	Converges: func(s *stage, wrong bool) {
		s.write("a", "1", choose(wrong, []int{2}, everybody)...)
		s.Unsettled(everybody, s.fail)
	},
	Visible: func(s *stage, wrong bool) { s.Answered(s.write("a", "1", 2, 3), choose(wrong, nil, []int{0})) },
	Order: func(s *stage, wrong bool) {
		s.stale[2] = !wrong
		s.write("a", "1")
		s.write("b", "2", 2)
	},
	SaysBehind: func(s *stage, wrong bool) {
		s.isolate(Audible)
		s.write("a", "1", 2, 3)
		s.stale[0] = !wrong
		s.pass(2 * notice)
	},
	SaysMinority: func(s *stage, wrong bool) {
		s.isolate(Severed)
		s.Retired(1)
		s.Retired(2)
		if !wrong {
			s.Retired(3)
		}
		s.pass(2 * notice)
	},
	SaysHalfLost: func(s *stage, wrong bool) {
		s.Stopped(0, false)
		s.Stopped(1, false)
		s.dead[0], s.dead[1] = true, true
		s.stale[2], s.stale[3] = true, !wrong
		s.pass(2 * notice)
	},
	StaysCurrent: func(s *stage, wrong bool) {
		s.isolate(Broken)
		s.stale[choose(wrong, 1, 0)] = true
		s.pass(2 * notice)
	},
	NoGuess: func(s *stage, wrong bool) {
		s.Stopped(0, false)
		s.write("a", "1", 2, 3)
		s.now++
		s.Started(0, nil)
		s.Answers(0, !wrong)
	},
	KeepsData: func(s *stage, wrong bool) {
		s.write("a", "1", 2)
		s.Started(2, choose(wrong, s.Stopped(2, false), nil))
		s.show("a", "", 2)
	},
	Answers: func(s *stage, wrong bool) {
		s.offered, s.refuses = []Instance{{0, "web", 1}}, wrong
		s.Serves(0, s.offered)
		s.pass(2 * notice)
	},
	Offers: func(s *stage, wrong bool) {
		s.offered = []Instance{{0, "web", 1}, {1, "web", 2}}
		s.Serves(0, s.offered[:1])
		s.Serves(1, s.offered[1:])
		s.Serves(0, nil)
		s.offered = s.offered[choose(wrong, 0, 1):]
		s.pass(2 * notice)
	},
	Withdrawn: func(s *stage, wrong bool) {
		s.offered = []Instance{{0, "web", 1}, {1, "web", 2}}
		s.Serves(0, s.offered[:1])
		s.Serves(1, s.offered[1:])
		s.pass(notice)
		s.Stopped(0, true)
		s.dead[0], s.offered = true, s.offered[choose(wrong, 0, 1):]
		s.pass(5 * time.Second)
	},
	CrashKnown: func(s *stage, wrong bool) {
		s.Stopped(0, wrong)
		s.pass(5 * time.Second)
	},
	LossesKnown: func(s *stage, wrong bool) {
		s.Stopped(0, true)
		s.Stopped(1, true)
		s.dead[0], s.dead[1] = true, !wrong
		s.pass(2*notice + s.bounds.Meet)
	},
	Founding: func(s *stage, wrong bool) {
		s.Founds(0, nil)
		s.pass(time.Minute)
		if wrong {
			s.Meets(1, 0)
		}
		s.Stopped(0, false)
		s.dead[0] = true
		s.now += time.Minute
		s.Founds(1, []int{0})
	},
	StaysAlive: func(s *stage, wrong bool) {
		s.isolate(Broken)
		s.dead[choose(wrong, 1, 0)] = true
		s.pass(5 * time.Second)
	},
	Once: func(s *stage, wrong bool) {
		s.Sent(0, 7, false)
		s.Received(1, 7)
		s.Received(choose(wrong, 1, 2), 7)
	},
	OrReported: func(s *stage, wrong bool) {
		s.Sent(0, 7, false)
		s.Received(1, 7)
		s.Missed(2, 0, 1)
		s.Missed(3, choose(wrong, 1, 0), 1)
		s.End(everybody)
	},
	Repaired: func(s *stage, wrong bool) {
		s.isolate(Broken)
		s.Sent(0, 7, false)
		s.pass(choose(wrong, 15*time.Second, 25*time.Second))
		s.isolate(Sound)
		s.pass(2 * notice)
	},
}

func choose[T any](first bool, a, b T) T {
	if first {
		return a
	}
	return b
}

func TestEachRuleFindsItsFaultAndNoOther(t *testing.T) {
	for i, about := range Rules {
		for _, wrong := range []bool{false, true} {
			s := newStage()
			stories[Rule(i)](s, wrong)
			if found := slices.Compact(s.found); !slices.Equal(found, choose(wrong, []Rule{Rule(i)}, nil)) {
				t.Errorf("%s, broken: %t; found the rules %v", about.Claim, wrong, found)
			}
		}
	}
}

func TestAWarningIsRightOnlyIfAFullWaitFoundTheWriteLate(t *testing.T) {
	for _, c := range []struct {
		arrives, answered time.Duration
		size              int
		right             bool
	}{
		{fullWait, fullWait, 1200, true},
		{fullWait, fullWait, 100, false},
		{fullWait / 4, fullWait, 1200, false},
		{fullWait * 3 / 4, fullWait * 3 / 4, 1200, false},
	} {
		s := newStage()
		s.overload(Overload{Culprit: 0})
		s.Fits()
		s.carry(calmAfter, usualBytes)
		for i := range namedMax + 1 {
			w := s.write("a", fmt.Sprintf("%0*d", c.size, i), 2, 3)
			s.now += c.arrives
			s.show("a", w.Value, 0)
			s.now += c.answered - c.arrives
			s.Answered(w, []int{0})
		}
		if slices.Contains(s.found, NamesNobody) == c.right {
			t.Errorf("%+v: found %v", c, s.found)
		}
	}
}

func TestNoAnswerOfANodeSuspendsTheRules(t *testing.T) {
	for _, rule := range []Rule{StaysCurrent, StaysAlive} {
		s := newStage()
		s.Disturbed(time.Second)
		s.stale[0], s.dead[0] = rule == StaysCurrent, rule == StaysAlive
		s.pass(choose(rule == StaysAlive, s.bounds.Meet, 0) + notice + 4*pairsEvery)
		if !slices.Contains(s.found, rule) {
			t.Errorf("%s: broken after a fault, and found %v", Rules[rule].Claim, s.found)
		}
	}
}

func TestADeletionExcusesALossOnlyIfItCanHaveLeftItsWriter(t *testing.T) {
	for link, excused := range map[Link]bool{Severed: false, Broken: true} {
		s := newStage()
		s.Confirmed(s.write("a", "1", everybody...), size)
		s.isolate(link)
		delete(s.facts[0], "a")
		s.Wrote(0, &Write{Key: "a", Deletes: true, Earliest: s.now, Latest: s.now})
		s.Stopped(0, false)
		s.isolate(Sound)
		s.show("a", "", 1, 2, 3)
		s.End(everybody[1:])
		counted := s.Tally.Exceptions[ReplacedByUnseen] == 1
		if !counted || slices.Contains(s.found, WriteStays) == excused {
			t.Errorf("link %d: counted as an exception: %t; found %v", link, counted, s.found)
		}
	}
}

func TestAConfirmedWriteIsLostOnlyWithAllItsCopies(t *testing.T) {
	for copies, want := range map[int]bool{1: false, 2: true} {
		s := newStage()
		s.write("a", "1", 2, 3)
		s.Confirmed(s.write("a", "", 2), copies)
		s.Stopped(1, false)
		s.facts[2]["a"] = "1"
		s.Started(2, s.Stopped(2, false))
		s.End([]int{3, 0, 2})
		if found := slices.Contains(s.found, DeletionStays); found != want {
			t.Errorf("a deletion with %d copies is gone with its writer; found: %t", copies, found)
		}
	}
}

func TestOnlyASlowNodeThatWritesExcusesAStaleMember(t *testing.T) {
	for _, wrote := range []bool{false, true} {
		s := newStage()
		s.slow = true
		s.isolate(Broken)
		if wrote {
			s.facts[0]["a"] = "1"
			s.Wrote(0, &Write{Key: "a", Value: "1", Earliest: s.now, Latest: s.now})
		}
		s.pass(2 * notice)
		s.stale[1] = true
		s.pass(2 * pairsEvery)
		s.isolate(Sound)
		if slices.Contains(s.found, StaysCurrent) == wrote {
			t.Errorf("the slow node wrote: %t; found %v", wrote, s.found)
		}
	}
}

func TestASuspensionBeforeTheJoinExcusesNothing(t *testing.T) {
	s := newStage()
	s.Started(0, s.Stopped(0, false))
	s.Suspended(0, time.Minute)
	s.pass(time.Minute)
	if s.nodes[0].run.isNew(&message{at: s.now}) {
		t.Error("it is new a minute after it has joined")
	}
}

func TestAMemberThatOneListsAsDeadCountsUntilItIsForgotten(t *testing.T) {
	for down, counts := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		s := newStage()
		s.Stopped(3, false)
		s.nodes[3].counts = false // most have retired it
		s.dead[3], s.stale[1] = true, true
		s.now += down
		s.isolate(Severed)
		s.stayCurrent([]int{1, 2})
		if slices.Contains(s.found, StaysCurrent) == counts {
			t.Errorf("down for %v: found %v", down, s.found)
		}
	}
}

func TestAnAgentIsNoFounderOnlyIfItHasAllFactsOfItsSource(t *testing.T) {
	for _, c := range []struct {
		written, copied []string
		founds          bool
	}{
		{[]string{"a", "b"}, []string{"a", "b"}, false},
		{[]string{"a", "b"}, []string{"a"}, true},
		{nil, nil, true},
	} {
		s := newStage()
		s.Founds(1, nil)
		s.Stopped(0, false)
		for _, key := range c.written {
			s.write(key, "1")
		}
		s.now += time.Minute
		s.Started(0, nil)
		s.Meets(0, 1)
		for _, key := range c.copied {
			s.show(key, "1", 0)
		}
		s.Stopped(1, false)
		s.now += patience
		s.Founds(0, []int{1})
		if slices.Contains(s.found, Founding) != c.founds {
			t.Errorf("%+v: found %v", c, s.found)
		}
	}
}

func TestOnlyASkippedWriteExcusesAStaleMemberAndOnlyBriefly(t *testing.T) {
	for _, c := range []struct {
		fewRecords bool
		sawFirst   bool
		secondKey  string
		later      time.Duration
		excused    bool
	}{
		{true, false, "a", 0, true},
		{false, false, "a", 0, false},
		{true, true, "a", 0, false},
		{true, false, "b", 0, false},
		{true, false, "a", notice / 4, false},
	} {
		s := newStage()
		s.FewRecords = c.fewRecords
		s.write("a", "1", choose(c.sawFirst, everybody, []int{0, 3})...)
		s.stale[2] = true
		s.write(c.secondKey, "2", everybody...)
		s.now += c.later
		s.stayCurrent(everybody)
		if slices.Contains(s.found, StaysCurrent) == c.excused {
			t.Errorf("%+v: found %v", c, s.found)
		}
	}
}

func TestRepublishedMetadataMustArriveWithinTheBound(t *testing.T) {
	for later, isLate := range map[time.Duration]bool{notice - 1: false, notice: true} {
		s := newStage()
		s.Put(1, "a", "1")
		s.now += time.Hour
		s.Republished(1)
		s.now += later
		s.flow(everybody)
		if slices.Contains(s.found, Flows) != isLate {
			t.Errorf("missing after %v: found %v", later, s.found)
		}
	}
}
