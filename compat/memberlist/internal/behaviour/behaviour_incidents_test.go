package behaviour

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

var (
	histories = flag.Int("histories", 1, "how many histories of 5 nodes TestGeneratedHistoriesHaveMemberlistsEvents runs")
	large     = flag.Int("large", 0, "and how many of 50 nodes")
)

// history is a cluster to which incidents happen, one after the other. Its draws do not depend on what the library does.
type history struct {
	*world
	random   *rand.Rand
	settings option
	all      []*app // the last one is the subject of the present incident
	least    time.Duration
	hosts    int // that were added
}

// incident is something that happens to a member. Its times keep clear of those at which memberlist decides
// by chance. Afterwards the cluster has as many members as before.
type incident struct {
	name string
	play func(h *history, subject *app)
	// want has what the members that were there all the time hear of the subject, and of the node "new".
	want string
}

var incidents = []incident{
	{"short-stall", func(h *history, subject *app) {
		h.stallFor(subject, h.between(h.least-time.Second, h.least+500*time.Millisecond))
	}, ""},
	{"long-stall", func(h *history, subject *app) {
		h.stallFor(subject, h.between(h.least+10*time.Second, h.least+13*time.Second))
	}, "subject:leave,join"},
	{"quick-restart", func(h *history, subject *app) {
		h.must(subject.Shutdown())
		h.wait(h.between(0, h.least-time.Second))
		h.replace(subject.name, subject.config.Name).join(h.all[0])
	}, ""},
	{"quick-restart-with-new-metadata", func(h *history, subject *app) {
		h.must(subject.Shutdown())
		h.wait(h.between(0, h.least-time.Second))
		again := h.start(subject.name, h.settings, named(subject.config.Name), func(a *app, _ *memberlist.Config) { a.meta = []byte("new") })
		h.all[len(h.all)-1] = again
		again.join(h.all[0])
		h.wait(2 * time.Minute) // for a push/pull, if gossip has missed a member
		again.meta = subject.meta
		h.must(again.UpdateNode(time.Minute))
		h.wait(2 * time.Minute)
	}, "subject:update,update"},
	{"quick-restart-without-seeds", func(h *history, subject *app) {
		h.must(subject.Shutdown())
		h.wait(h.between(0, h.least-2*time.Second))
		again := h.replace(subject.name, subject.config.Name)
		h.until("a push/pull", time.Hour, func() bool { return again.NumMembers() == len(h.all) })
	}, ""},
	{"restart-without-seeds-after-the-death", func(h *history, subject *app) {
		h.must(subject.Shutdown())
		h.agree(h.others()...)
		h.wait(h.between(3*time.Second, 15*time.Second))
		h.replace(subject.name, subject.config.Name)
		h.all[0].gossipFor(10 * time.Second)
	}, "subject:leave,join"},
	{"late-restart", func(h *history, subject *app) {
		h.crash(subject)
		h.replace(subject.name, subject.config.Name).join(h.all[0])
	}, "subject:leave,join"},
	{"restart-after-a-leave", func(h *history, subject *app) {
		h.must(subject.Leave(time.Minute))
		h.must(subject.Shutdown())
		h.agree(h.others()...)
		h.wait(h.between(0, h.least))
		h.replace(subject.name, subject.config.Name).join(h.all[0])
	}, "subject:leave subject:leave,join"},
	{"move-after-a-leave", func(h *history, subject *app) {
		h.must(subject.Leave(time.Minute))
		h.must(subject.Shutdown())
		h.agree(h.others()...)
		h.wait(5 * time.Second) // or gossip about the leave would hit the successor
		h.replace(h.newHost(), subject.config.Name).join(h.all[0])
	}, "subject:leave subject:leave,join"}, // the subject hears its own leave
	{"move-after-a-crash", func(h *history, subject *app) { h.move(subject, h.between(0, 2*h.least)) }, "subject:leave,join"},
	{"move-before-the-death", func(h *history, subject *app) { h.move(subject, h.between(0, h.least-time.Second)) }, "subject:leave,join"},
	{"address-reused", func(h *history, subject *app) {
		h.must(subject.Shutdown())
		h.wait(h.between(0, 2*h.least))
		h.replace(subject.name, h.newHost()).join(h.all[0])
	}, "new:join subject:leave"},
	{"address-reused-by-another-cluster", func(h *history, subject *app) {
		h.crash(subject)
		h.coexist(h.start(subject.name, h.settings, named("stranger")))
		h.replace(subject.name, subject.config.Name).join(h.all[0])
	}, "subject:leave,join"},
	{"name-and-address-reused-by-another-cluster", func(h *history, subject *app) {
		h.crash(subject)
		h.coexist(h.start(subject.name, h.settings, named(subject.config.Name)))
		h.replace(subject.name, subject.config.Name).join(h.all[0])
	}, "subject:leave,join"},
}

func (h *history) between(least, most time.Duration) time.Duration {
	return least + time.Duration(h.random.Int64N(int64(most-least)))
}

func (h *history) others() []*app { return h.all[:len(h.all)-1] }

func (h *history) newHost() string {
	h.hosts++
	return fmt.Sprint("new", h.hosts)
}

func (h *history) stallFor(subject *app, d time.Duration) {
	subject.host.stall(d)
	h.wait(d)
}

// crash ends a process, and waits until memberlist no longer gossips to it.
func (h *history) crash(subject *app) {
	h.must(subject.Shutdown())
	h.agree(h.others()...)
	h.wait(subject.config.GossipToTheDeadTime + time.Second)
}

// move crashes a process, and starts it on another host after some time.
func (h *history) move(subject *app, down time.Duration) {
	h.must(subject.Shutdown())
	h.wait(down)
	moved := h.replace(h.newHost(), subject.config.Name)
	moved.join(h.all[0])
	h.until("the new address", time.Hour, func() bool {
		return !slices.ContainsFunc(h.others(), func(a *app) bool { return !a.lists(moved) })
	})
}

// replace starts a process in the place of the subject.
func (h *history) replace(host, name string) *app {
	h.all[len(h.all)-1] = h.start(host, h.settings, named(name))
	return h.all[len(h.all)-1]
}

// coexist makes a node part of another cluster for some time.
func (h *history) coexist(stranger *app) {
	friend := h.start("friend", h.settings)
	stranger.join(friend)
	h.wait(40 * time.Second)
	h.equal("the other cluster", friend.NumMembers(), 2)
	h.must(stranger.Shutdown())
	h.must(friend.Shutdown())
}

func (a *app) lists(other *app) bool {
	return slices.ContainsFunc(a.Members(), func(n *memberlist.Node) bool {
		return n.Name == other.config.Name && n.Address() == other.address()
	})
}

// heard returns the different things that some nodes have heard of each member, such as "subject:leave,join".
func heard(subject string, nodes []*app) string {
	stories := make(map[string]bool)
	for _, a := range nodes {
		events := make(map[string][]string)
		for _, line := range a.events() {
			words := strings.Fields(line)
			events[words[1]] = append(events[words[1]], words[0])
		}
		for name, kinds := range events {
			if name == subject {
				name = "subject"
			}
			stories[strings.TrimRight(name, "0123456789")+":"+strings.Join(kinds, ",")] = true
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(stories)), " ")
}

// gapsAndConflicts returns what heard leaves out: whether a witness has heard nothing of the subject, and
// whether any node was told of a conflict.
func gapsAndConflicts(subject *app, nodes []*app) (stories string) {
	name := subject.config.Name
	silent := func(a *app) bool {
		return a != subject && len(a.with("join "+name+" ", "leave "+name+" ", "update "+name+" ")) == 0
	}
	if slices.ContainsFunc(nodes, silent) {
		stories += " subject:nothing"
	}
	if slices.ContainsFunc(nodes, func(a *app) bool { return a.has("conflict") }) {
		stories += " conflict"
	}
	return stories
}

// play plays an incident, and returns what was heard, and its gaps and conflicts.
func (h *history) play(i incident) (events, more string) {
	h.random.Shuffle(len(h.all), func(a, b int) { h.all[a], h.all[b] = h.all[b], h.all[a] })
	before, subject := slices.Clone(h.all), h.all[len(h.all)-1]
	h.mu.Lock()
	h.refuses = h.random.IntN(2) == 0
	h.mu.Unlock()
	for _, a := range before {
		a.clear()
	}
	i.play(h, subject)
	h.wait(2 * h.least)
	h.agree(h.all...)
	h.wait(10 * time.Second)
	return heard(subject.config.Name, before), gapsAndConflicts(subject, before)
}

func playHistory(w *world, seed uint64, nodes int) {
	h := &history{world: w, random: rand.New(rand.NewPCG(seed, uint64(nodes)))}
	mult, reclaim := 4+h.random.IntN(3), time.Duration(h.random.IntN(2))*time.Second
	mult = min(mult, nodes) // above that no confirmations are awaited, and a stalled node loses members by chance
	h.settings = func(_ *app, c *memberlist.Config) {
		c.SuspicionMult, c.DeadNodeReclaimTime, c.EnableCompression = mult, reclaim, false
	}
	h.least = time.Duration(float64(mult) * max(1, math.Log10(float64(nodes))) * float64(time.Second))
	h.all = w.cluster(nodes, h.settings)
	w.wait(30 * time.Second)
	for _, n := range h.random.Perm(len(incidents)) {
		i := incidents[n]
		got, more := h.play(i)
		w.Logf("heard %d/%d/%s %s%s", nodes, seed, i.name, got, more)
		if ours { // memberlist has more events now and then
			w.equal(i.name, got, i.want)
		}
	}
}

// tools/compat compares the lines that this test prints with those of the original.
func TestGeneratedHistoriesHaveMemberlistsEvents(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	for _, size := range []struct{ nodes, count int }{{5, *histories}, {50, *large}} {
		for seed := range uint64(size.count) {
			each(t, func(w *world) { playHistory(w, seed, size.nodes) })
		}
	}
}

func TestASuspicionGrowsWithTheCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	each(t, func(w *world) {
		all := w.cluster(20, func(_ *app, c *memberlist.Config) { c.SuspicionMult = 12 }) // 12 s times 1.3
		w.wait(10 * time.Second)
		all[1].host.stall(15 * time.Second)
		w.wait(20 * time.Second)
		w.equal("events", heard("b", all), "")
	})
}

func TestASuspicionThatFewConfirmTakesLonger(t *testing.T) {
	for smaller, least := range map[string]time.Duration{"a": 24 * time.Second, "b": 11 * time.Second} {
		each(t, func(w *world) {
			all := w.cluster(5)
			w.partition(func(from, to string) bool { return (from <= smaller) != (to <= smaller) })
			took := w.until("a leave", time.Minute, func() bool { return all[0].has("leave") })
			if took < least {
				w.Errorf("the side up to %s loses a member after %v", smaller, took)
			}
		})
	}
}

func TestANewNodeDoesNotHearOfASuspect(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(5, func(_ *app, c *memberlist.Config) { c.SuspicionMult = 20 })
		w.must(all[4].Shutdown())
		w.wait(15 * time.Second)
		late := w.start("late")
		late.join(all[0])
		w.wait(time.Minute)
		w.equal("events", late.with("join e", "leave e"), "[]")
	})
}

func TestHealingDoesNotGoAroundTheMergeDelegate(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(a *app, c *memberlist.Config) { c.Merge = a })
		w.isolate("c")
		w.wait(3 * time.Minute)
		w.partition(nil)
		w.wait(time.Minute)
		w.equal("members", []any{all[0].names(), all[2].names()}, "[[a b] [c]]")
		all[2].join(all[0])
		w.agree(all...)
	})
}

func TestOnlyNewMetadataIsAnUpdate(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.DelegateProtocolMax = 1 })
		all[0].config.DelegateProtocolVersion = 1
		w.must(all[0].UpdateNode(time.Minute))
		w.wait(time.Second)
		w.equal("version, events", []any{all[1].member("a").DCur, all[0].events(), all[1].events()}, "[1 [] []]")
	})
}

func TestWithoutAwarenessANodeStaysHealthy(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(_ *app, c *memberlist.Config) { c.AwarenessMaxMultiplier = 1 })
		w.isolate("a")
		w.wait(3 * time.Second)
		w.equal("score", all[0].GetHealthScore(), 0)
	})
}

func TestOneJoinReunitesTwoSidesWithMergeDelegates(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(6, func(a *app, c *memberlist.Config) { c.Merge = a })
		w.partition(func(from, to string) bool { return (from <= "c") != (to <= "c") })
		w.wait(3 * time.Minute)
		w.partition(nil)
		w.wait(20 * time.Second)
		w.equal("members", []any{all[0].names(), all[3].names()}, "[[a b c] [d e f]]")
		all[3].join(all[0])
		w.agree(all...)
	})
}

func TestANodeWithoutProbesHearsOfASuspectThatAnswers(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(4, func(_ *app, c *memberlist.Config) { c.SuspicionMult = 20 })
		w.isolate("d")
		w.wait(8 * time.Second)
		late := w.start("late", func(_ *app, c *memberlist.Config) { c.ProbeInterval = 0 })
		late.join(all[0])
		w.partition(nil)
		w.agree(append(all, late)...)
	})
}
