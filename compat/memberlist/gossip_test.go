package memberlist

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// note is a broadcast that only counts the calls of Finished.
type note struct {
	text     string
	finished func()
}

func (n *note) Invalidates(Broadcast) bool { return false }
func (n *note) Message() []byte            { return []byte(n.text) }
func (n *note) Finished()                  { n.finished() }

func TestAQueuedMessageReachesAllMembersBeforeItIsFinished(t *testing.T) {
	a, b, c := start(t, "a"), start(t, "b"), start(t, "c")
	b.join(a)
	c.join(a)
	finished := false
	a.queue.QueueBroadcast(&note{"news", func() { a.note(func() { finished = true }) }})
	a.await("end of the message", func() bool { return finished })
	for _, p := range []*program{b, c} {
		p.await("news", func() bool { return slices.Equal(p.heard, []string{"news"}) })
	}
}

func TestEchoesAreNotSentToAllAgain(t *testing.T) {
	var e echoes
	now := time.Unix(1, 0)
	step := func(what string, got, want route) {
		t.Helper()
		if got != want {
			t.Errorf("%s: route %d, want %d", what, got, want)
		}
	}
	step("a new message", e.sort([]byte("mine"), now), routeAll)
	step("the same again", e.sort([]byte("mine"), now), routeNone)
	e.came([]byte("theirs"), true, now)
	step("what everybody has", e.sort([]byte("theirs"), now), routeNone)
	e.came([]byte("theirs 2"), true, now)
	step("other bytes after a message", e.sort([]byte("derived"), now), routeSome)
	step("these once more", e.sort([]byte("derived"), now), routeSome)
	step("the next one", e.sort([]byte("mine 2"), now), routeAll)
	e.came([]byte("theirs 3"), true, now)
	step("after a silence", e.sort([]byte("mine 3"), now.Add(2*owedFor)), routeAll)
	step("after a long time", e.sort([]byte("mine"), now.Add(2*sentFor)), routeAll)
	for i := range 2 * sentMax {
		e.sort(fmt.Appendf(nil, "flood %d", i), now)
	}
	if len(e.sent) > sentMax {
		t.Errorf("%d messages are remembered", len(e.sent))
	}
}
