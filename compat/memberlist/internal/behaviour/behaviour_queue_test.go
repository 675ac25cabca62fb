package behaviour

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

// namedNote is a broadcast that replaces others with the same name.
type namedNote struct{ note }

func (n *namedNote) Name() string { return string(n.text[:1]) }

func texts(messages [][]byte) (all []string) {
	for _, m := range messages {
		all = append(all, string(m))
	}
	return all
}

func TestTheQueueReturnsTheLongestOfTheFreshestFirst(t *testing.T) {
	q := &memberlist.TransmitLimitedQueue{NumNodes: func() int { return 9 }, RetransmitMult: 2}
	ended := 0
	for _, text := range []string{"1", "22", "333", "4444"} {
		q.QueueBroadcast(&note{[]byte(text), func() { ended++ }})
	}
	for _, want := range [][]string{{"4444"}, {"333", "1"}, {"22", "1"}, {"4444"}, {"333"}, {"22"}, nil} {
		if got := texts(q.GetBroadcasts(1, 6)); !slices.Equal(got, want) {
			t.Errorf("returned %q, want %q", got, want)
		}
	}
	if ended != 4 || q.NumQueued() != 0 {
		t.Errorf("%d messages ended, %d are left", ended, q.NumQueued())
	}
}

func TestANamedBroadcastReplacesItsPredecessor(t *testing.T) {
	q := &memberlist.TransmitLimitedQueue{NumNodes: func() int { return 1 }, RetransmitMult: 1}
	ended := 0
	for _, text := range []string{"a1", "b1", "a2"} {
		q.QueueBroadcast(&namedNote{note{[]byte(text), func() { ended++ }}})
	}
	if got := texts(q.GetBroadcasts(0, 100)); !slices.Equal(got, []string{"a2", "b1"}) {
		t.Errorf("returned %q", got)
	}
	if ended != 3 {
		t.Errorf("%d messages ended", ended)
	}
}

func TestPruneKeepsTheFirstInTheOrderOfTheQueue(t *testing.T) {
	q := &memberlist.TransmitLimitedQueue{NumNodes: func() int { return 1 }, RetransmitMult: 1}
	for _, text := range []string{"1", "22", "333"} {
		q.QueueBroadcast(&note{[]byte(text), func() {}})
	}
	q.Prune(1)
	if got := texts(q.GetBroadcasts(0, 100)); !slices.Equal(got, []string{"333"}) {
		t.Errorf("returned %q", got)
	}
}
