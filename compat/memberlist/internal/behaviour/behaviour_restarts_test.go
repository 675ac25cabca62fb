package behaviour

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

// bereft returns the survivors of a cluster of three whose first node, a, has just been reported as gone.
func (w *world) bereft(options ...option) []*app {
	w.Helper()
	all := w.cluster(3, options...)
	w.must(all[0].Shutdown())
	w.agree(all[1:]...)
	return all[1:]
}

// gossipFor makes a node gossip about itself for some time. Its metadata stays, so that is no event.
func (a *app) gossipFor(d time.Duration) {
	a.w.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); a.w.wait(time.Second) {
		a.w.must(a.UpdateNode(time.Minute))
	}
}

func TestAFirstNodeThatRestartsAfterItsDeathIsTakenBack(t *testing.T) {
	for _, down := range []time.Duration{3 * time.Second, 22 * time.Second} {
		each(t, func(w *world) {
			survivors := w.bereft(func(a *app, c *memberlist.Config) { c.Merge = a })
			w.wait(down)
			again := w.start("a")
			survivors[0].gossipFor(5 * time.Second)
			w.agree(again, survivors[0], survivors[1])
			w.until("a state", time.Minute, func() bool { return again.has("remote") })
			w.wait(time.Minute)
			w.equal("events", heard("a", survivors), "subject:leave,join")
			w.equal("merges", survivors[0].with("merge"), "[]")
		})
	}
}

func TestAFirstNodeWhoseSeedIsItselfIsTakenBack(t *testing.T) {
	each(t, func(w *world) {
		survivors := w.bereft()
		w.wait(3 * time.Second)
		again := w.start("a")
		again.join(again)
		survivors[0].gossipFor(5 * time.Second)
		w.agree(again, survivors[0], survivors[1])
	})
}

func TestAFirstNodeIsTakenBackWithAMemberThatRestartsBesideIt(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(5)
		w.must(all[0].Shutdown())
		w.must(all[1].Shutdown())
		w.agree(all[2:]...)
		w.wait(3 * time.Second)
		first, second := w.start("a"), w.start("b")
		second.join(first)
		all[2].gossipFor(time.Minute)
		w.agree(first, second, all[2], all[3], all[4])
	})
}

func TestAFirstNodeStaysAloneOnceGossipToItHasEnded(t *testing.T) {
	each(t, func(w *world) {
		survivors := w.bereft()
		w.wait(survivors[0].config.GossipToTheDeadTime + time.Second)
		again := w.start("a")
		survivors[0].gossipFor(time.Minute)
		w.equal("members", []any{again.names(), survivors[0].names()}, "[[a] [b c]]")
	})
}

func TestAFirstNodeThatHasLeftStaysAlone(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(3)
		w.must(all[0].Leave(time.Minute))
		w.must(all[0].Shutdown())
		w.wait(3 * time.Second)
		again := w.start("a")
		all[1].gossipFor(time.Minute)
		w.equal("members", []any{again.names(), all[1].names()}, "[[a] [b c]]")
	})
}

func TestAMemberThatHasLeftIsNotTakenBackWithAFirstNode(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(5)
		w.must(all[1].Leave(time.Minute))
		w.must(all[1].Shutdown())
		w.must(all[0].Shutdown())
		w.agree(all[2:]...)
		w.wait(3 * time.Second)
		first := w.start("a")
		w.start("b").join(first)
		w.wait(time.Minute)
		w.equal("members", []any{first.names(), all[2].names()}, "[[a b] [c d e]]")
	})
}

// The survivors are quiet. memberlist's gossip to the dead would unite the clusters.
func TestAnotherClusterAtTheAddressOfADeadNodeIsNotMerged(t *testing.T) {
	for name, play := range map[string]func(w *world) (stranger *app, members string){
		"it has another name": func(w *world) (*app, string) { return w.start("a", named("x")), "[x]" },
		"it joins soon after its start": func(w *world) (*app, string) {
			stranger := w.start("a")
			w.wait(900 * time.Millisecond)
			stranger.join(w.start("x"))
			return stranger, "[a x]"
		},
		"a stranger joins it": func(w *world) (*app, string) {
			stranger := w.start("a")
			w.start("x").join(stranger)
			return stranger, "[a x]"
		},
		"a namesake of a member joins it": func(w *world) (*app, string) {
			stranger := w.start("a")
			w.start("x", named("b")).join(stranger)
			return stranger, "[a b]"
		},
		"it has lost a stranger that joined it": func(w *world) (*app, string) {
			stranger := w.start("a")
			w.start("x").join(stranger)
			w.wait(100 * time.Millisecond)
			w.isolate("x")
			return stranger, "[a]"
		},
		"its join is slow": func(w *world) (*app, string) {
			stranger, friend := w.start("a"), w.start("x")
			w.wait(900 * time.Millisecond)
			friend.host.stall(1500 * time.Millisecond)
			stranger.join(friend)
			return stranger, "[a x]"
		},
		"its join is very slow": func(w *world) (*app, string) {
			stranger, friend := w.start("a"), w.start("x")
			friend.host.stall(4500 * time.Millisecond)
			stranger.join(friend)
			return stranger, "[a x]"
		},
		"its seed is out of reach": func(w *world) (*app, string) {
			stranger, friend := w.start("a"), w.start("x")
			w.isolate("x")
			if stranger.tryJoin(friend) == nil {
				w.Error("the join succeeds")
			}
			return stranger, "[a]"
		},
		"its cluster has crashed": func(w *world) (*app, string) {
			stranger, friend := w.start("a"), w.start("x")
			stranger.join(friend)
			w.mu.Lock()
			w.refuses = true
			w.mu.Unlock()
			w.must(friend.Shutdown())
			return stranger, "[a]"
		},
		"it has lost its cluster for a while": func(w *world) (*app, string) {
			stranger := w.start("a")
			stranger.join(w.start("x"))
			w.isolate("x")
			w.agree(stranger)
			return stranger, "[a]"
		},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, func(w *world) {
				survivors := w.bereft()
				w.wait(3 * time.Second)
				stranger, members := play(w)
				w.wait(time.Minute)
				w.equal("the stranger's members", stranger.names(), members)
				w.equal("events", heard("a", survivors), "subject:leave")
			})
		})
	}
}
