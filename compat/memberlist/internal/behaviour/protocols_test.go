package behaviour

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

func withoutLegacy(_ *app, c *memberlist.Config) { c.DisableLegacyProtocol = true }

// apart makes a node that only memberlist's protocol reaches: hearsay's does not cross labels.
func apart(_ *app, c *memberlist.Config) { c.Label = "other" }

func anyLabel(_ *app, c *memberlist.Config) { c.SkipInboundLabelCheck = true }

func (w *world) speak(protocol string, all ...*app) {
	w.Helper()
	w.until("the change to "+protocol, 2*time.Minute, func() bool {
		return !slices.ContainsFunc(all, func(a *app) bool { return a.Protocol() != protocol })
	})
}

func TestTheProtocolFollowsTheMembersWithoutAnEvent(t *testing.T) {
	virtual(t, false, func(w *world) {
		var log journal
		all := w.cluster(3, anyLabel, func(a *app, c *memberlist.Config) {
			if a.name == "a" {
				c.LogOutput = &log
			}
		})
		w.speak(memberlist.ProtocolHearsay, all...)
		old := w.start("old", anyLabel, apart)
		old.join(all[1])
		w.speak(memberlist.ProtocolMemberlist, all...)
		w.wait(time.Minute)
		w.must(old.Leave(time.Minute))
		w.speak(memberlist.ProtocolHearsay, all...)
		w.wait(time.Minute)
		w.equal("events", all[0].events(), "[join old m leave old m]")
		var changes []string
		for _, line := range log.with("") {
			if _, rest, found := strings.Cut(line, "protocol="); found {
				changes = append(changes, strings.TrimSpace(rest))
			}
		}
		w.equal("log", changes, "[hearsay memberlist hearsay]")
	})
}

func toAll(_ *app, c *memberlist.Config) { c.BroadcastToAll = true }

func TestNodesMayDifferInHowTheyBroadcast(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(4, forwards, func(a *app, c *memberlist.Config) { c.BroadcastToAll = a.name < "c" })
		all[0].say("first")
		all[3].say("second")
		w.wait(2 * time.Second)
		for _, a := range all[1:3] {
			w.equal(a.name, []bool{a.has("msg first"), a.has("msg second")}, "[true true]")
		}
	})
}

func TestANewMessageDoesNotWaitForTheInterval(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(4)
		all[0].say("news")
		w.wait(time.Millisecond)
		for _, a := range all[1:] {
			w.equal(a.name, a.with("msg"), "[msg news]")
		}
	})
}

func TestOneNodeHoldsItsClusterOnTheLegacyProtocol(t *testing.T) {
	only := func(_ *app, c *memberlist.Config) { c.OnlyLegacyProtocol = true }
	virtual(t, false, func(w *world) {
		all := w.cluster(3, only)
		for _, step := range []struct {
			options []option
			after   string
		}{{nil, memberlist.ProtocolHearsay}, {[]option{only}, memberlist.ProtocolMemberlist}} {
			for i, a := range all {
				w.wait(time.Minute)
				if i > 0 || step.options == nil {
					w.speak(memberlist.ProtocolMemberlist, all...)
				}
				w.must(a.Leave(time.Minute))
				w.must(a.Shutdown())
				all[i] = w.start(a.name, step.options...)
				all[i].join(all[(i+1)%3])
				w.agree(all...)
				all[i].say("back")
				w.until("the message", 5*time.Second, func() bool { return all[(i+1)%3].has("msg back") })
			}
			w.speak(step.after, all...)
		}
	})
}

func TestWithBroadcastToAllAMessageGoesOnceToEachMemberAtOnce(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(6, forwards, toAll)
		all[0].say("news")
		for _, pause := range []time.Duration{10 * time.Millisecond, time.Minute} {
			w.wait(pause)
			for _, a := range all[1:] {
				w.equal(a.name, a.with("msg"), "[msg news]")
			}
		}
	})
}

func TestTheLegacyProtocolIsTurnedOffNodeByNode(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	for _, graceful := range []bool{true, false} {
		virtual(t, false, func(w *world) {
			all := w.cluster(4)
			for _, options := range [][]option{{withoutLegacy}, nil} {
				for i, a := range all {
					if graceful {
						w.must(a.Leave(time.Minute))
					}
					w.must(a.Shutdown())
					w.wait(time.Second)
					all[i] = w.start(a.name, options...)
					all[i].join(all[(i+1)%len(all)])
					w.equal("members when Join returns", all[i].names(), "[a b c d]")
					w.wait(time.Minute)
					w.speak(memberlist.ProtocolHearsay, all...)
					all[i].say("hello")
					w.wait(time.Second)
					for _, other := range slices.Delete(slices.Clone(all), i, i+1) {
						want := "[]"
						if graceful {
							want = fmt.Sprintf("[leave %s m join %[1]s m]", a.name)
						}
						w.equal("events of "+other.name, other.events(), want)
						w.equal("message", other.has("msg hello"), true)
						other.clear()
					}
					all[i].clear()
				}
			}
		})
	}
}

func TestAMessageAfterLeaveIsSentOrLogged(t *testing.T) {
	each(t, func(w *world) {
		var log journal
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.LogOutput = &log })
		w.must(all[0].Leave(time.Minute))
		all[0].say("late")
		w.wait(5 * time.Second)
		logged := strings.Contains(fmt.Sprint(log.with("")), "messages not sent")
		w.equal("sent, logged", []bool{all[1].has("msg late"), logged}, []bool{!w.off, w.off})
	})
}

func TestALateKeyKeepsNodesWithoutItOut(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a", func(_ *app, c *memberlist.Config) { c.Keyring = new(memberlist.Keyring) })
		w.must(a.config.Keyring.AddKey(key(1)))
		b := w.start("b", withoutLegacy)
		err := b.tryJoin(a)
		w.wait(time.Minute)
		w.equal("refused, members", []any{err != nil, a.names(), b.names()}, "[true [a] [b]]")
	})
}

func TestAWrongSettingIsRefused(t *testing.T) {
	t.Setenv(legacyVariable, "no")
	if _, err := memberlist.Create(memberlist.DefaultLANConfig()); err == nil || !strings.Contains(err.Error(), legacyVariable) {
		t.Error(err)
	}
}

func TestTheSidesOfALongPartitionFindEachOther(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	each(t, func(w *world) {
		all := w.cluster(4, func(_ *app, c *memberlist.Config) { c.PushPullInterval = time.Hour })
		w.partition(func(from, to string) bool { return (from < "c") != (to < "c") })
		w.agree(all[:2]...)
		w.agree(all[2:]...)
		w.wait(5 * time.Minute)
		w.partition(nil)
		w.agree(all...)
		w.wait(time.Minute)
		for _, a := range all {
			w.equal("events of "+a.name, len(a.events()), 4)
			w.equal("it has exchanged states", a.has("remote"), true)
		}
		if !w.off { // memberlist's protocol has healed, too
			old := w.start("old", apart, anyLabel)
			all[0].config.SkipInboundLabelCheck = true
			old.join(all[0])
			w.equal("members by memberlist's protocol", old.names(), "[a b c d old]")
		}
	})
}

func TestAStateOverTheLimitFailsTheJoin(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a", func(a *app, _ *memberlist.Config) { a.state = make([]byte, 1001) })
		err := w.start("b", func(_ *app, c *memberlist.Config) { c.StateLimit = 1000 }).tryJoin(a)
		w.equal("error names the limit", strings.Contains(fmt.Sprint(err), "StateLimit"), true)
	})
}

// zone prefers one member, and selects no other.
type zone string

func (z zone) SelectNodes(all []*memberlist.NodeState) (selected []*memberlist.NodeState, preferred *memberlist.NodeState) {
	if i := slices.IndexFunc(all, func(n *memberlist.NodeState) bool { return n.Name == string(z) }); i >= 0 {
		preferred = all[i]
	}
	return nil, preferred
}

func TestTheForksDelegateSelectsWhoGetsGossipAndStates(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(a *app, c *memberlist.Config) {
			if c.PushPullInterval = 0; a.name == "a" {
				c.NodeSelection, c.PushPullNodes, c.PushPullInterval = zone("b"), 2, 5*time.Second
			}
		})
		all[0].say("news")
		w.wait(time.Minute)
		w.equal("b, c", []bool{all[1].has("msg"), all[1].has("remote"), all[2].has("msg"), all[2].has("remote")}, "[true true false false]")
	})
}

// store is a program with a set of words that only grows.
type store struct {
	*app
	words *sync.Map
}

func (s store) NotifyMsg(b []byte) {
	if _, known := s.words.LoadOrStore(string(b), true); !known {
		s.say(string(b))
	}
}

func (s store) LocalState(bool) (state []byte) {
	for word := range s.words.Range {
		state = fmt.Append(state, word, " ")
	}
	return state
}

func (s store) MergeRemoteState(b []byte, _ bool) {
	for word := range strings.FieldsSeq(string(b)) {
		s.words.Store(word, true)
	}
}

func TestClustersRecoverFromLossPartitionsAndRestarts(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			virtual(t, false, func(w *world) { chaos(w, rand.New(rand.NewPCG(seed, 0)), [][]option{{apart}, {withoutLegacy}}[seed%2]) })
		})
	}
}

// chaos restarts nodes, with or without some options, and partitions the network. In the end all must
// agree on the members and the words, and each must have heard joins and leaves by turns.
func chaos(w *world, random *rand.Rand, other []option) {
	all, disks := make([]*app, 5), make([]sync.Map, 5)
	start := func(i int, options ...option) {
		all[i] = w.start(fmt.Sprint("n", i), append(options, anyLabel, func(a *app, c *memberlist.Config) { c.Delegate = store{a, &disks[i]} })...)
	}
	rejoin := func(i int) { all[i].tryJoin(all[(i+1)%len(all)]) } //nolint:errcheck // there may be a partition
	for i := range all {
		start(i)
	}
	for i := range all {
		rejoin(i)
	}
	w.mu.Lock()
	w.loss = 0.1
	w.mu.Unlock()
	const steps = 20
	for step := range steps {
		i := random.IntN(len(all))
		all[i].config.Delegate.NotifyMsg(fmt.Append(nil, "word", step))
		switch random.IntN(5) {
		case 0:
			w.isolate(all[i].name)
		case 1:
			w.partition(nil)
		case 2:
			w.must(all[i].Leave(time.Minute))
			fallthrough
		default:
			w.must(all[i].Shutdown())
			w.wait(time.Duration(random.IntN(8000)) * time.Millisecond)
			start(i, other[:random.IntN(2)]...)
			rejoin(i)
		}
		w.wait(time.Duration(random.IntN(10_000)) * time.Millisecond)
	}
	w.partition(nil)
	for range 2 { // memberlist's protocol needs that after a long partition
		for i := range all {
			rejoin(i)
		}
		w.wait(time.Minute)
	}
	w.agree(all...)
	for i := range all {
		w.until("all words", 5*time.Minute, func() bool {
			return len(strings.Fields(string(store{words: &disks[i]}.LocalState(false)))) == steps
		})
	}
	for _, a := range w.apps {
		present := make(map[string]bool)
		for _, line := range a.with("join", "leave") {
			event := strings.Fields(line)
			if present[event[1]] == (event[0] == "join") {
				w.Fatalf("%s hears %q", a.name, a.events())
			}
			present[event[1]] = event[0] == "join"
		}
	}
}

// The contact lists the member in its answer, and has heard its goodbye before hearsay's join.
func TestAJoinDoesNotWaitForAMemberThatLeavesMeanwhile(t *testing.T) {
	virtual(t, true, func(w *world) {
		all := w.cluster(3, withoutLegacy)
		late := w.start("late", withoutLegacy, func(_ *app, c *memberlist.Config) {
			c.Merge = onMerge(func() { w.must(all[2].Leave(time.Minute)) })
		})
		start := time.Now()
		late.join(all[0])
		w.equal("members, waited", []any{late.names(), time.Since(start) >= time.Second}, "[[a b late] false]")
	})
}

type onMerge func()

func (f onMerge) NotifyMerge([]*memberlist.Node) error {
	f()
	return nil
}

func TestALateRecordDoesNotUndoAnUpdate(t *testing.T) {
	virtual(t, false, func(w *world) {
		all := w.cluster(2, anyLabel)
		w.start("old", anyLabel, apart).join(all[0])
		w.speak(memberlist.ProtocolMemberlist, all...)
		w.wait(10 * time.Second)
		w.lag.Store(int64(900 * time.Millisecond)) // only hearsay's protocol uses streams for updates
		for _, meta := range []string{"first", "second"} {
			all[0].meta = []byte(meta)
			w.must(all[0].UpdateNode(time.Minute))
		}
		w.wait(5 * time.Second)
		w.lag.Store(0)
		w.equal("events", all[1].with("update"), "[update a first update a second]")
	})
}

// A restart may be a step of a rolling upgrade, or of a rollback.
func TestAFirstNodeIsTakenBackWithOtherProtocols(t *testing.T) {
	both := func(*app, *memberlist.Config) {}
	only := func(_ *app, c *memberlist.Config) { c.OnlyLegacyProtocol = true }
	for name, step := range map[string]struct{ before, after, others option }{
		"from memberlist's to both": {only, both, both},
		"from both to memberlist's": {both, only, both},
		"from both to hearsay's":    {both, withoutLegacy, both},
		"from hearsay's to both":    {withoutLegacy, both, withoutLegacy},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, false, func(w *world) {
				survivors := w.bereft(func(a *app, c *memberlist.Config) {
					if a.name == "a" {
						step.before(a, c)
					} else {
						step.others(a, c)
					}
				})
				w.wait(10 * time.Second)
				again := w.start("a", step.after)
				w.agree(again, survivors[0], survivors[1])
				w.wait(time.Minute)
				w.equal("events", heard("a", survivors), "subject:leave,join")
				w.equal("its own", heard("a", []*app{again}), "b:join c:join subject:join")
			})
		})
	}
}

func TestAFirstNodeIsNotTakenBackWithAStrangerThatLacksTheOldProtocol(t *testing.T) {
	each(t, func(w *world) {
		survivors := w.bereft()
		w.wait(3 * time.Second)
		first := w.start("a")
		w.start("x", withoutLegacy).join(first)
		w.wait(time.Minute)
		w.equal("members", []any{first.names(), survivors[0].names()}, "[[a x] [b c]]")
	})
}
