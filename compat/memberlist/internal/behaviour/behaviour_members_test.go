package behaviour

import (
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

func named(name string) option { return func(_ *app, c *memberlist.Config) { c.Name = name } }

func TestCreateAsksForMetadataAndAnnouncesTheNodeItself(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a", func(a *app, c *memberlist.Config) {
			c.Alive, c.ProtocolVersion = a, 4
			c.DelegateProtocolMin, c.DelegateProtocolVersion, c.DelegateProtocolMax = 1, 2, 3
		})
		w.equal("calls", a.with(""), []string{"meta 512", "alive a", "join a m"})
		n := a.LocalNode()
		w.equal("node", []any{n.Name, n.Address(), n.PMin, n.PCur, n.PMax, n.DMin, n.DCur, n.DMax}, "[a 10.0.0.1:7946 1 4 5 1 2 3]")
		w.equal("members, version, health", []any{a.NumMembers(), a.ProtocolVersion(), a.GetHealthScore()}, "[1 4 0]")
		w.equal("versions", a.config.BuildVsnArray(), "[1 5 4 1 3 2]")
	})
}

func TestBothSidesOfAJoinCallTheirDelegatesInOrder(t *testing.T) {
	each(t, func(w *world) {
		merging := func(a *app, c *memberlist.Config) { c.Merge = a }
		a, c := w.cluster(2, merging)[0], w.start("c", merging)
		c.clear()
		c.join(a)
		calls := c.with("state", "merge", "join", "remote")
		slices.Sort(calls[min(2, len(calls)):min(4, len(calls))])
		w.equal("joiner", calls, []string{"state true", "merge [a b]", "join a m", "join b m", "remote of-a 4 true"})
		w.equal("members when Join returns", c.names(), "[a b c]")
		w.wait(100 * time.Millisecond)
		w.equal("seed", a.with("state", "merge", "join", "remote"), []string{"state true", "merge [c]", "join c m", "remote of-c 4 true"})
	})
}

func TestAProgramMayGreetNewcomersUnderTheLockOfItsState(t *testing.T) {
	each(t, func(w *world) {
		serving := make(chan struct{})
		seed := w.start("a", func(a *app, _ *memberlist.Config) {
			a.onEvent = func(_ string, n *memberlist.Node) {
				if n.Name != "a" {
					<-serving
				}
			}
		})
		w.start("b").join(seed)
		close(serving)
	})
}

func TestJoinCountsTheAddressesThatAnswer(t *testing.T) {
	each(t, func(w *world) {
		a, b, c := w.start("a"), w.start("b"), w.start("c")
		n, err := c.Join([]string{a.address(), "10.0.0.99", "10.0.0.2", c.address(), "10.0.0.1:port"})
		w.equal("result", []any{n, err}, "[3 <nil>]")
		w.agree(a, b, c)
		if n, err := c.Join([]string{"10.0.0.99"}); n != 0 || err == nil {
			w.Errorf("nobody answers: %d, %v", n, err)
		}
		n, err = c.Join(nil)
		w.equal("no addresses", []any{n, err}, "[0 <nil>]")
	})
}

func TestANameMayBeAnyText(t *testing.T) {
	each(t, func(w *world) {
		a, b := w.start("a"), w.start("b", named("b/with:signs é"))
		b.join(a)
		w.agree(a, b)
	})
}

func TestARefusedMergeFailsTheJoin(t *testing.T) {
	each(t, func(w *world) {
		closed := func(a *app, c *memberlist.Config) { c.Merge, a.veto = a, errors.New("no merges") }
		a, b := w.start("a", closed), w.start("b", closed)
		if err := b.tryJoin(a); err == nil || !strings.Contains(err.Error(), "no merges") {
			w.Errorf("join: %v", err)
		}
		w.wait(time.Minute)
		w.equal("seed", []any{a.names(), a.with("merge", "remote")}, "[[a] [merge [b]]]")
		w.equal("joiner", []any{b.names(), b.with("merge", "remote")}, "[[b] [merge [a]]]")
	})
}

func TestTheAliveDelegateKeepsNodesAndChangesOut(t *testing.T) {
	each(t, func(w *world) {
		picky := func(a *app, c *memberlist.Config) {
			c.Alive, a.refuse = a, func(n *memberlist.Node) error {
				if string(n.Meta) == "bad" {
					return errors.New("bad metadata")
				}
				return nil
			}
		}
		a, b := w.start("a", picky), w.start("b")
		b.join(a)
		err := w.start("c", func(a *app, _ *memberlist.Config) { a.meta = []byte("bad") }).tryJoin(a)
		w.equal("the refused node gets an error", err != nil, w.off)
		for _, meta := range []string{"bad", "good"} {
			b.meta = []byte(meta)
			w.must(b.UpdateNode(time.Minute))
			w.wait(5 * time.Second)
		}
		w.equal("events", a.events(), []string{"join a m", "join b m", "update b good"})
	})
}

func TestVersionsOfTheDelegatesMustOverlap(t *testing.T) {
	each(t, func(w *world) {
		versions := func(lowest, current, highest uint8) option {
			return func(_ *app, c *memberlist.Config) {
				c.DelegateProtocolMin, c.DelegateProtocolVersion, c.DelegateProtocolMax = lowest, current, highest
			}
		}
		a, b := w.start("a", versions(1, 2, 3)), w.start("b", versions(2, 3, 4))
		b.join(a)
		if err := w.start("c", versions(4, 4, 5)).tryJoin(a); err == nil {
			w.Error("a node with another version has joined")
		}
		w.wait(time.Minute)
		w.equal("members", a.names(), "[a b]")
		n := a.member("b")
		w.equal("versions of b", []any{n.PMin, n.PCur, n.PMax, n.DMin, n.DCur, n.DMax}, "[1 2 5 2 3 4]")
	})
}

func TestUpdateNodeChangesTheNodesThatProgramsHold(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		local, held := all[0].LocalNode(), all[1].member("a")
		for range 2 { // the second time nothing changes
			all[0].meta = []byte("new")
			w.must(all[0].UpdateNode(time.Minute))
			w.equal("local metadata", string(local.Meta), "new")
			w.wait(5 * time.Second)
		}
		w.equal("metadata of the held node", string(held.Meta), "new")
		for _, a := range all {
			w.equal("events of "+a.name, a.events(), []string{"update a new"})
		}
	})
}

func TestEventsOfAMemberHaveOnePointer(t *testing.T) {
	each(t, func(w *world) {
		var present sync.Map
		a := w.start("a", func(a *app, _ *memberlist.Config) {
			a.onEvent = func(what string, n *memberlist.Node) { present.Store(n, what) }
		})
		b := w.start("b")
		b.join(a)
		w.agree(a, b)
		held := a.member("b")
		w.must(b.Leave(time.Minute))
		w.agree(a)
		last, _ := present.Load(held)
		w.equal("last event of the pointer", last, "leave")
		w.equal("its state is left", held.State == memberlist.StateLeft, ours) // a documented difference
	})
}

func TestMetadataWrittenToTheLocalNodeTravelsWithAJoin(t *testing.T) {
	each(t, func(w *world) {
		a, b := w.start("a"), w.start("b")
		a.LocalNode().Meta, b.LocalNode().Meta = []byte("api-a"), []byte("api-b")
		b.join(a)
		w.wait(time.Minute)
		w.equal("a", a.events(), []string{"join a m", "join b api-b"})
		w.equal("b", b.events(), []string{"join b m", "join a api-a"})
	})
}

func TestDelegatesMayBeSetAfterCreate(t *testing.T) {
	each(t, func(w *world) {
		bare := func(_ *app, c *memberlist.Config) { c.Delegate, c.Events = nil, nil }
		a, b := w.start("a", bare), w.start("b", bare)
		w.wait(time.Second)
		for _, x := range []*app{a, b} {
			x.config.Delegate, x.config.Events, x.config.Merge, x.config.Alive, x.config.Ping = x, x, x, x, x
		}
		b.join(a)
		b.say("hello")
		w.wait(5 * time.Second)
		for _, call := range []string{"merge [b]", "alive b", "join b", "remote of-b", "msg hello", "ping b ack-of-b"} {
			w.equal(call, a.has(call), true)
		}
	})
}

func TestAllHearOfAGracefulLeaveAtOnce(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		w.must(all[0].Leave(time.Minute))
		w.must(all[0].Leave(time.Minute))
		w.wait(time.Second)
		for _, a := range all {
			w.equal(a.name, []any{a.events(), a.names()}, "[[leave a m] [b c]]")
		}
		w.must(all[0].Shutdown())
		w.wait(time.Minute)
		w.equal("later", all[1].events(), "[leave a m]")
		again := w.start("elsewhere", named("a"))
		again.join(all[1])
		if took := w.until("return", time.Minute, func() bool { return all[1].NumMembers() == 3 }); took > 2*time.Second {
			w.Errorf("the name was free after %v", took)
		}
	})
}

func TestLeaveSucceedsWithoutAnybodyToConfirmIt(t *testing.T) {
	each(t, func(w *world) {
		w.must(w.start("alone").Leave(time.Second))
		all := w.cluster(2)
		w.must(all[1].Shutdown())
		w.must(all[0].Leave(5 * time.Second))
	})
}

func TestACrashedMemberHasTheTimeOfASuspicion(t *testing.T) {
	for _, mult := range []int{4, 20} {
		each(t, func(w *world) {
			all := w.cluster(3, func(_ *app, c *memberlist.Config) { c.SuspicionMult, c.SuspicionMaxTimeoutMult = mult, 2 })
			w.must(all[2].Shutdown())
			took := w.until("leave", 2*time.Minute, func() bool { return all[0].has("leave c") })
			if least := time.Duration(mult) * time.Second; took < least || took > 2*least+5*time.Second {
				w.Errorf("with SuspicionMult %d it is gone after %v", mult, took)
			}
			w.wait(2 * time.Minute)
			w.equal("events", all[0].events(), "[leave c m]")
		})
	}
}

func TestASurvivorLosesAllOthers(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		w.must(all[1].Shutdown())
		w.must(all[2].Shutdown())
		w.until("loss of both", 40*time.Second, func() bool { return all[0].NumMembers() == 1 })
	})
}

func TestWithoutProbesNobodyIsFoundDead(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(_ *app, c *memberlist.Config) { c.ProbeInterval = 0 })
		w.must(all[2].Shutdown())
		w.wait(time.Minute)
		w.equal("members", all[0].names(), "[a b c]")
	})
}

func TestIndirectChecksKeepAMemberThatOneNodeCannotReach(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(4, func(_ *app, c *memberlist.Config) { c.DisableTcpPings = true })
		w.partition(func(from, to string) bool { return from+to == "ab" || from+to == "ba" })
		w.wait(time.Minute)
		w.equal("events", slices.Concat(all[0].events(), all[1].events(), all[2].events()), "[]")
	})
}

func TestMembersStayWhenAllPacketsAreLost(t *testing.T) {
	each(t, func(w *world) {
		var asked journal
		all := w.cluster(2, func(_ *app, c *memberlist.Config) {
			c.DisableTcpPingsForNode = func(name string) bool { asked.add("%s", name); return false }
		})
		w.mu.Lock()
		w.loss = 1
		w.mu.Unlock()
		w.wait(time.Minute)
		w.equal("events", all[0].events(), "[]")
		w.equal("DisableTcpPingsForNode is asked", asked.has("b"), !ours)
	})
}

func TestANodeThatNobodyAnswersIsUnhealthy(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(5, func(_ *app, c *memberlist.Config) { c.AwarenessMaxMultiplier = 3 })
		w.isolate("a")
		worst := 0
		for range 40 {
			w.wait(250 * time.Millisecond)
			worst = max(worst, all[0].GetHealthScore())
		}
		if worst < 1 || worst > 2 {
			w.Errorf("score %d, want 1 or 2", worst)
		}
	})
}

func TestAQuickRestartIsNoLeave(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		w.must(all[2].Shutdown())
		w.wait(500 * time.Millisecond)
		again := w.start("c", func(a *app, _ *memberlist.Config) { a.meta = []byte("new") })
		again.join(all[0])
		w.wait(2 * time.Minute)
		w.agree(all[0], all[1], again)
		for _, a := range all[:2] {
			w.equal(a.name, a.with("join", "leave", "update", "conflict"), "[update c new]")
		}
	})
}

func TestAFirstNodeThatRestartsWithoutSeedsIsTakenBack(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3, func(_ *app, c *memberlist.Config) { c.PushPullInterval = 3 * time.Second })
		w.must(all[0].Shutdown())
		w.wait(500 * time.Millisecond)
		again := w.start("a")
		w.agree(again, all[1], all[2])
		w.until("a state", time.Minute, func() bool { return again.has("remote") })
	})
}

func TestTheFirstNodeKeepsItsName(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2)
		w.start("rival", named("b")).join(all[0])
		w.wait(10 * time.Second)
		w.equal("conflicts", slices.Compact(all[0].with("conflict")), "[conflict b 10.0.0.2:7946 10.0.0.3:7946]")
		w.equal("holder", []any{all[0].member("b").Address(), all[0].events()}, "[10.0.0.2:7946 []]")
	})
}

func TestTheNameOfADeadNodeIsKeptForTheReclaimTime(t *testing.T) {
	for reclaim, free := range map[time.Duration]bool{0: false, time.Second: true, 20 * time.Second: false} {
		each(t, func(w *world) {
			all := w.cluster(3, func(_ *app, c *memberlist.Config) { c.DeadNodeReclaimTime = reclaim })
			w.must(all[2].Shutdown())
			w.agree(all[:2]...)
			w.wait(1100 * time.Millisecond) // just after the shorter reclaim time
			moved := w.start("elsewhere", named("c"))
			moved.join(all[0])
			w.wait(2 * time.Second)
			w.equal("listed, conflict", []bool{all[0].NumMembers() == 3, all[0].has("conflict c")}, []bool{free, !free})
			w.wait(time.Minute) // GossipToTheDeadTime
			moved.join(all[0])
			w.agree(all[0], all[1], moved)
			w.equal("address", all[0].member("c").Address(), moved.address())
		})
	}
}

func TestTheSidesOfAShortPartitionFindEachOther(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		w.isolate("c")
		w.agree(all[:2]...)
		w.partition(nil)
		w.agree(all...)
		w.wait(time.Minute)
		w.equal("events", all[0].with("join c", "leave c"), "[leave c m join c m]")
	})
}

func TestAChannelGetsTheEvents(t *testing.T) {
	each(t, func(w *world) {
		events := make(chan memberlist.NodeEvent, 8)
		a := w.start("a", func(_ *app, c *memberlist.Config) { c.Events = &memberlist.ChannelEventDelegate{Ch: events} })
		b := w.start("b")
		b.join(a)
		w.wait(time.Second)
		b.meta = nil
		w.must(b.UpdateNode(0))
		w.wait(time.Second)
		w.must(b.Leave(0))
		for _, want := range []memberlist.NodeEventType{memberlist.NodeJoin, memberlist.NodeJoin, memberlist.NodeUpdate, memberlist.NodeLeave} {
			w.equal("event", (<-events).Event, want)
		}
	})
}

func TestMembersHaveAnUpdateWhenUpdateNodeReturns(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		all[0].meta = []byte("new")
		w.must(all[0].UpdateNode(time.Minute))
		for _, a := range all[1:] {
			w.equal("the update is at "+a.name, a.has("update a new"), true)
		}
	})
}

func TestAWorkerThatAnEventWakesFindsTheChangeInMembers(t *testing.T) {
	each(t, func(w *world) {
		joined, found := make(chan struct{}), make(chan int)
		a := w.start("a", func(a *app, _ *memberlist.Config) {
			a.onEvent = func(kind string, n *memberlist.Node) {
				if kind != "join" || n.Name != "b" {
					return
				}
				close(joined)
				for range 1000 { // virtual time stands still while the worker waits for the original's mutex
					runtime.Gosched()
				}
			}
		})
		go func() {
			<-joined
			found <- a.NumMembers()
		}()
		w.start("b").join(a)
		w.equal("members", <-found, 2)
	})
}
