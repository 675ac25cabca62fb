package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// gotAndMissed returns how many messages a node got, and how many it was told that it missed,
// since the last call.
func gotAndMissed(n *Node) (got, missed int) {
	for _, m := range n.Messages() {
		if missed += m.Missed; m.Missed == 0 {
			got++
		}
	}
	return got, missed
}

func expectTally(t *testing.T, l *Lab, node, wantGot, wantMissed int) {
	t.Helper()
	if got, missed := gotAndMissed(l.Node(node)); got != wantGot || missed != wantMissed {
		t.Errorf("node %d got %d messages and was told of %d missed, want %d and %d", node, got, missed, wantGot, wantMissed)
	}
}

// A node starts during a partition, sends three messages, and restarts or ends. The other side has
// never seen it in that epoch. It gets the messages if they are still kept, or else their number.
func TestMessagesOfASenderThatWasNeverMet(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const sender = 5
	restart := func(l *Lab) {
		l.Kill(sender)
		l.Restart(sender, 0)
		l.Advance(time.Second)
	}
	for _, fate := range []struct {
		name string
		do   func(l *Lab)
	}{
		{"restarts", restart},
		{"restarts twelve times", func(l *Lab) {
			for range 12 {
				restart(l)
			}
		}},
		{"crashes", func(l *Lab) { l.Kill(sender) }},
		{"leaves", func(l *Lab) {
			if err := l.Node(sender).Leave(); err != nil {
				t.Error(err)
			}
			l.Advance(time.Second)
			l.Kill(sender)
		}},
		{"restarts, and so do all that got the messages", func(l *Lab) {
			restart(l)
			for i := range 3 {
				l.Advance(70 * time.Second)
				l.Kill(i)
				l.Restart(i, sender)
			}
		}},
	} {
		for _, rest := range []time.Duration{5 * time.Second, 90 * time.Second, 20 * time.Minute} {
			t.Run(fmt.Sprint(fate.name, ", heals after ", rest), func(t *testing.T) {
				l := New(t, Options{Nodes: 6, Seed: 1})
				l.Advance(5 * time.Second)
				l.Kill(sender)
				l.Advance(20 * time.Second)
				l.Cut([]int{3, 4}, []int{0, 1, 2, sender})
				l.Restart(sender, 0)
				l.Advance(2 * time.Second)
				for range 3 {
					send(t, l.Node(sender), Message{Topic: "t", Ordered: true})
				}
				sent := l.Now()
				l.Advance(time.Second)
				fate.do(l)
				l.Advance(rest)
				got, missed := 3, 0
				if l.Now()-sent > time.Minute {
					got, missed = 0, 3
				}
				l.Heal()
				l.Advance(15 * time.Second)
				expectTally(t, l, 3, got, missed)
				expectTally(t, l, 4, got, missed)
				l.Cut([]int{3, 4}, []int{0, 1, 2, sender}) // they are not told again
				l.Advance(3 * time.Minute)
				l.Heal()
				l.Advance(90 * time.Second)
				expectTally(t, l, 3, 0, 0)
				expectTally(t, l, 4, 0, 0)
			})
		}
	}
}

// Both sides restart during a partition, so no member has ever lost one of the other side.
func TestSidesThatNeverMetLearnHowMuchTheyMissed(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		l := New(t, Options{Nodes: 6, Seed: seed})
		l.Cut([]int{0, 1, 2}, []int{3, 4, 5})
		for i := range 6 {
			l.Kill(i)
		}
		for i := range 6 {
			l.Restart(i, i/3*3)
		}
		l.Advance(15 * time.Second)
		send(t, l.Node(1), Message{Topic: "t"})
		send(t, l.Node(4), Message{Topic: "t"})
		l.Advance(2 * time.Minute)
		l.Heal()
		l.Kill(1)
		l.Kill(5)
		l.Restart(5, 0, 3)
		l.Advance(30 * time.Second)
		expectTally(t, l, 0, 1, 1)
		expectTally(t, l, 2, 1, 1)
		expectTally(t, l, 3, 1, 1)
		expectTally(t, l, 5, 0, 0) // both were sent before it started
	}
}

// One member alone knows of a message, and is back for a moment only. All others hear of it.
func TestNewsOfAMissedMessageReachesAll(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes = 40
	l := New(t, Options{Nodes: nodes, Seed: 1})
	l.Advance(15 * time.Second)
	l.Cut([]int{0, 1}, span(2, nodes))
	send(t, l.Node(0), Message{Topic: "t"})
	l.Advance(30 * time.Second)
	expectTally(t, l, 1, 1, 0)
	l.Kill(0)
	l.Advance(3 * time.Minute)
	l.Heal()
	l.AdvanceUntil(time.Minute, "the heal", l.Full)
	l.Advance(3 * time.Second)
	l.Kill(1)
	l.Advance(30 * time.Second)
	for i := 2; i < nodes; i++ {
		expectTally(t, l, i, 0, 1)
	}
}

// A node is not told of messages from before it joined, whatever became of their sender.
func TestMessagesFromBeforeAJoinAreNotMissed(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 5, Seed: 1})
	l.Advance(15 * time.Second)
	l.Kill(4)
	for _, wait := range []time.Duration{5 * time.Minute, time.Second} {
		send(t, l.Node(0), Message{Topic: "t"})
		l.Advance(time.Second)
		l.Kill(0)
		l.Restart(0, 1)
		l.Advance(wait)
	}
	l.Restart(4, 0)
	l.Advance(20 * time.Second)
	l.Cut([]int{4}, []int{0, 1, 2, 3})
	l.Advance(20 * time.Second)
	l.Heal()
	l.Advance(3 * time.Minute)
	expectTally(t, l, 4, 0, 0)
}
