package memberlist

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestMessagesOfAnySizeArrive(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	b.join(a)
	to := a.list.LocalNode()
	for _, size := range []int{0, 1, 2000, 100_000, 3 << 20} {
		message := bytes.Repeat([]byte{'x'}, size)
		if err := b.list.SendReliable(to, message); err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		a.await("message", func() bool { return len(a.heard) == 1 })
		a.note(func() {
			if a.heard[0] != string(message) {
				t.Errorf("%d bytes arrived as %d", size, len(a.heard[0]))
			}
			a.heard = nil
		})
	}
}

func TestStatesAreExchangedInAJoin(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	a.state, b.state = []byte(strings.Repeat("state of a", 300_000)), []byte("state of b")
	b.join(a)
	if len(b.merged) != 1 || !bytes.Equal(b.merged[0], a.state) {
		t.Errorf("when Join returns, b has merged %d states", len(b.merged))
	}
	a.await("merge", func() bool { return len(a.merged) == 1 && bytes.Equal(a.merged[0], b.state) })
}

// After a cut, one side asks for a state exchange at once, without waiting for the periodic
// one.
func TestStatesAreExchangedWithAMemberThatIsBack(t *testing.T) {
	seldom := func(c *Config) { c.PushPullInterval = time.Hour }
	a, b := start(t, "a", seldom), start(t, "b", seldom)
	b.join(a)
	seen := map[*program]*peer{a: a.list.roster.holders["b"], b: b.list.roster.holders["a"]}
	for p, other := range seen {
		p.note(func() { p.state = []byte("news of " + p.name) })
		other.met.Store(false) // as if it was gone
	}
	a.list.gossiper.recent.add(appendMessage(nil, []byte("missed")), time.Now())
	a.list.exchanges.reunite(seen[a])
	b.await("what it has missed", func() bool { return slices.Equal(b.heard, []string{"missed"}) })
	for p, other := range seen {
		p.await("news", func() bool { return len(p.merged) > 0 })
		if !other.met.Load() {
			t.Errorf("%s has not recorded the exchange and would ask again", p.name)
		}
	}
}

// thorough is a delegate whose state is ready only when all members have its message. It
// expects the state of other members before their messages.
type thorough struct {
	*program
	sent chan struct{}
}

func (d thorough) LocalState(bool) []byte {
	<-d.sent
	return []byte("state")
}

func (d thorough) NotifyMsg(b []byte) {
	d.note(func() {
		if len(d.merged) == 0 {
			d.t.Errorf("%q came before the state", b)
		}
	})
	d.program.NotifyMsg(b)
}

// Messages that a lone node has queued are older than the state that a joiner gets.
func TestAJoinerGetsTheStateBeforeOlderMessages(t *testing.T) {
	sent := make(chan struct{})
	careful := func(c *Config) { c.Delegate = thorough{c.Delegate.(*program), sent} }
	a, b := start(t, "a", careful), start(t, "b", careful)
	a.queue.QueueBroadcast(&note{"old", func() { close(sent) }})
	b.join(a)
	b.await("message", func() bool { return len(b.heard) > 0 })
}

func TestAMemberAsksForWhatItHasMissed(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	b.join(a)
	a.list.gossiper.recent.add(appendMessage(nil, []byte("missed")), time.Now())
	b.list.askMissed(a.list.id)
	b.await("what it has missed", func() bool { return slices.Equal(b.heard, []string{"missed"}) })
}

func TestRecentMessagesAreBounded(t *testing.T) {
	var r recent
	now := time.Unix(1, 0)
	for i := range 100 {
		r.add(bytes.Repeat([]byte{byte(i)}, 1000), now)
	}
	if got := r.all(now); len(got) != 32_000 || got[0] != 68 {
		t.Errorf("%d bytes are kept", len(got))
	}
	if got := r.all(now.Add(recentFor + 1)); len(got) > 0 || r.size != 0 {
		t.Errorf("%d bytes are kept for too long", len(got))
	}
}
