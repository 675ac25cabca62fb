package behaviour

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

// slowProbes lets a process that has ended go unnoticed for long, as the settings for a WAN do.
func slowProbes(_ *app, c *memberlist.Config) {
	c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 5*time.Second, 3*time.Second, 6
}

// restartAndLeave returns the rest of a cluster whose member d has crashed and restarted some times, and then left.
func (w *world) restartAndLeave(restarts int, options ...option) []*app {
	w.Helper()
	all := w.cluster(4, options...)
	pod := all[3]
	for range restarts {
		w.must(pod.Shutdown())
		pod = w.start("d", options...)
		pod.join(all[0])
		w.wait(2 * time.Second)
	}
	w.must(pod.Leave(time.Minute))
	w.must(pod.Shutdown())
	w.agree(all[:3]...)
	return all[:3]
}

func TestAJoinerHearsNothingOfAMemberThatRestartedAndLeft(t *testing.T) {
	forgetful := func(_ *app, c *memberlist.Config) { c.GossipToTheDeadTime = time.Second }
	for _, c := range []struct {
		restarts int
		after    time.Duration
	}{{1, 3 * time.Second}, {3, 3 * time.Second}, {1, 20 * time.Second}} {
		t.Run(fmt.Sprint(c.restarts, " restarts, after ", c.after), func(t *testing.T) {
			each(t, func(w *world) {
				contact := w.restartAndLeave(c.restarts, slowProbes, forgetful)[0]
				w.wait(c.after)
				for _, name := range []string{"e", "f"} { // the second one asks a member that has never known d
					joiner := w.start(name, slowProbes, forgetful)
					joiner.join(contact)
					w.wait(3 * time.Second)
					w.equal("events of "+name, joiner.with("join d", "leave d"), "[]")
					contact = joiner
				}
				w.equal("members", contact.names(), "[a b c e f]")
			})
		})
	}
}

func TestAJoinerListsTheProcessThatFollowsOneThatRestartedAndLeft(t *testing.T) {
	for _, place := range []int{4, 40} { // the same address, and another
		each(t, func(w *world) {
			rest := w.restartAndLeave(1, slowProbes)
			w.wait(3 * time.Second)
			w.places["d"] = place
			next := w.start("d", slowProbes, func(a *app, _ *memberlist.Config) { a.meta = []byte("next") })
			next.join(rest[0])
			w.agree(append(rest, next)...)
			w.wait(3 * time.Second)
			joiner := w.start("e", slowProbes)
			joiner.join(rest[1])
			w.wait(3 * time.Second)
			if events := joiner.with("join d", "leave d", "update d", "conflict"); len(events) != 1 {
				w.Fatalf("the events about d are %q, want one join", events)
			}
			w.equal("address", joiner.member("d").Address(), next.address())
		})
	}
}
