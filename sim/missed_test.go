package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Members keep a message for a minute. A node that was away for longer is told how many it
// missed, also if their sender is silent since, or has restarted.
func TestNodesThatWereAwayLearnHowMuchTheyMissed(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		away func(l *Lab) (back func())
		// restarted is when the sender of the messages is started again, or 0 for never. Both times count from when
		// the nodes go away.
		restarted, back time.Duration
	}{
		{"cut off, silent sender", cutOff, 0, 2 * time.Minute},
		{"cut off, restart before the heal", cutOff, 115 * time.Second, 2 * time.Minute},
		{"cut off, restart long before the heal", cutOff, time.Minute, 10 * time.Minute},
		{"paused", frozen, 0, 2 * time.Minute},
		{"paused, restart", frozen, time.Minute, 5 * time.Minute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := New(t, Options{Nodes: 6, Seed: 1})
			l.Advance(10 * time.Second)
			send(t, l.Node(0), Message{Topic: "t"})
			l.Advance(time.Minute)
			back := tt.away(l)
			// A paused node would find the messages in its socket if they were sent to it.
			passed := l.AdvanceUntil(30*time.Second, "both are dead", func() bool {
				for i := range 4 {
					if l.cluster.StateOf(i, 4) != member.Dead || l.cluster.StateOf(i, 5) != member.Dead {
						return false
					}
				}
				return true
			})
			for range 3 {
				send(t, l.Node(0), Message{Topic: "t"})
			}
			if tt.restarted > 0 {
				l.Advance(tt.restarted - passed)
				passed = tt.restarted
				l.Kill(0)
				l.Restart(0, 1)
			}
			l.Advance(tt.back - passed)
			back()
			l.AdvanceUntil(30*time.Second, "full views", l.cluster.Full)
			l.Advance(5 * time.Second)
			for i := 1; i < l.Len(); i++ {
				got, missed := 0, 0
				for _, m := range l.Node(i).Messages() {
					if m.Missed > 0 {
						missed += m.Missed
					} else {
						got++
					}
				}
				wantMissed := 0
				if i >= 4 {
					wantMissed = 3
				}
				if got != 4-wantMissed || missed != wantMissed {
					t.Errorf("node %d got %d messages and was told of %d missed, want %d and %d", i, got, missed, 4-wantMissed, wantMissed)
				}
			}
		})
	}
}

func cutOff(l *Lab) (heal func()) {
	l.Cut([]int{4, 5}, []int{0, 1, 2, 3})
	return l.Heal
}

func frozen(l *Lab) (resume func()) {
	l.Pause(4)
	l.Pause(5)
	return func() {
		l.Resume(4)
		l.Resume(5)
	}
}

// A node that starts on one side of a cut was never declared dead by the other side. It still
// learns how many messages it missed from that side.
func TestNodesThatStartDuringACutLearnHowMuchTheyMissed(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 6, Seed: 1})
	l.Advance(10 * time.Second)
	if err := l.Node(4).Leave(); err != nil {
		t.Fatal(err)
	}
	l.Advance(time.Second)
	l.Kill(4)
	l.Cut([]int{0, 1}, []int{2, 3, 4, 5})
	l.Advance(10 * time.Second)
	l.Restart(4, 5)
	l.Advance(5 * time.Second)
	for range 3 {
		send(t, l.Node(0), Message{Topic: "t"})
	}
	l.Advance(10 * time.Second)
	l.Kill(0)
	l.Restart(0, 1)
	l.Advance(90 * time.Second)
	l.Heal()
	l.Advance(10 * time.Second)
	for _, i := range []int{2, 3, 4, 5} {
		missed := 0
		for _, m := range l.Node(i).Messages() {
			missed += m.Missed
		}
		if missed != 3 {
			t.Errorf("node %d was told of %d missed messages, want 3", i, missed)
		}
	}
}

// All members on the other side of a cut restart before it heals. When they return in later epochs,
// a node concludes that it was cut off itself, as it would if they had denied their death.
func TestNodesLearnWhatTheyMissedFromMembersThatRestarted(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 4, Seed: 1})
	l.Advance(10 * time.Second)
	send(t, l.Node(0), Message{Topic: "t", Ordered: true})
	l.Advance(time.Second)
	l.Cut([]int{0, 1}, []int{2, 3})
	l.Advance(10 * time.Second)
	for range 3 {
		send(t, l.Node(0), Message{Topic: "t", Ordered: true}) // these expire before the cut heals
	}
	l.Advance(70 * time.Second)
	l.Kill(1)
	l.Restart(1, 0)
	l.Advance(5 * time.Second)
	send(t, l.Node(0), Message{Topic: "t", Ordered: true}) // node 1 keeps it
	l.Advance(5 * time.Second)
	l.Kill(0)
	l.Restart(0, 1)
	l.Advance(2 * time.Second)
	l.Heal()
	l.AdvanceUntil(30*time.Second, "full views", l.cluster.Full)
	l.Advance(5 * time.Second)
	for _, i := range []int{2, 3} {
		got, missed := 0, 0
		for _, m := range l.Node(i).Messages() {
			if missed += m.Missed; m.Missed == 0 {
				got++
			}
		}
		if got != 2 || missed != 3 {
			t.Errorf("node %d got %d messages and was told of %d missed, want 2 and 3", i, got, missed)
		}
	}
}
