package api

import (
	"iter"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// some returns the first values of a sequence.
func some[T any](from iter.Seq[T], most int, text func(T) string) (got []string) {
	for v := range from {
		if got = append(got, text(v)); len(got) == most {
			break
		}
	}
	return got
}

// resumes checks that a second loop over a sequence continues where the first one stopped, also
// if it has to wait, and that the sequence ends when the node is closed.
func resumes[T any](t *testing.T, name string, n *Node, from iter.Seq[T], text func(T) string, more func(int)) {
	t.Helper()
	for i := range 3 {
		more(i)
	}
	synctest.Wait()
	got := some(from, 1, text)
	got = append(got, some(from, 2, text)...)
	time.AfterFunc(time.Second, func() { more(3) })
	got = append(got, some(from, 1, text)...)
	more(4)
	synctest.Wait()
	closeNode(t, n)
	got = append(got, some(from, 0, text)...)
	got = append(got, some(from, 0, text)...)
	if want := []string{"0", "1", "2", "3", "4"}; !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", name, got, want)
	}
}

func TestASecondRangeGoesOnWhereTheFirstStopped(t *testing.T) {
	topic := func(m Message) string { return m.Topic }
	for name, try := range map[string]func(*testing.T, string, *Node){
		"events": func(t *testing.T, name string, n *Node) {
			resumes(t, name, n, n.Events(t.Context()), func(e Event) string { return e.Key }, func(i int) {
				if err := n.Meta().Set(t.Context(), strconv.Itoa(i), nil); err != nil {
					t.Error(err)
				}
			})
		},
		"messages": func(t *testing.T, name string, n *Node) {
			resumes(t, name, n, n.Messages(t.Context()), topic, func(i int) { tell(t, n, i) })
		},
		"recent messages": func(t *testing.T, name string, n *Node) {
			resumes(t, name, n, n.RecentMessages(t.Context()), topic, func(i int) { tell(t, n, i) })
		},
		"questions": func(t *testing.T, name string, n *Node) {
			resumes(t, name, n, n.Questions(t.Context()), func(q Question) string { return q.Topic }, func(i int) {
				if _, err := n.Query(t.Context(), Query{Topic: strconv.Itoa(i)}); err != nil {
					t.Error(err)
				}
			})
		},
		"answers": func(t *testing.T, name string, n *Node) {
			questions := n.Questions(t.Context())
			answers, err := n.Query(t.Context(), Query{Topic: "t", Timeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			var asked Question
			for asked = range questions {
				break
			}
			resumes(t, name, n, answers.All(), func(a Answer) string { return string(a.Payload) }, func(i int) {
				if err := n.Answer(t.Context(), asked, []byte(strconv.Itoa(i))); err != nil {
					t.Error(err)
				}
			})
		},
		"watch": func(t *testing.T, name string, n *Node) {
			watch := n.Facts("").Watch(t.Context(), "")
			some(watch, 2, func(c Change) string { return c.Kind.String() }) // resync, current
			resumes(t, name, n, watch, func(c Change) string { return c.Fact.Key }, func(i int) { put(t, n, strconv.Itoa(i), "") })
		},
		"watch from the middle": func(t *testing.T, name string, n *Node) {
			for i := range 3 {
				put(t, n, strconv.Itoa(i), "")
			}
			watch := n.Facts("").Watch(t.Context(), "")
			some(watch, 1, func(c Change) string { return c.Kind.String() })
			key := func(c Change) string { return c.Fact.Key }
			if got := append(some(watch, 1, key), some(watch, 3, key)...); !slices.Equal(got, []string{"0", "1", "2", ""}) {
				t.Errorf("%s: %q", name, got)
			}
		},
		"watch of a key": func(t *testing.T, name string, n *Node) {
			watch := n.Facts("").WatchKey(t.Context(), "k")
			some(watch, 2, func(c Change) string { return c.Kind.String() })
			for i := range 3 {
				put(t, n, "k", strconv.Itoa(i))
				put(t, n, "k2", "")
				if got := some(watch, 1, func(c Change) string { return c.Fact.Value }); !slices.Equal(got, []string{strconv.Itoa(i)}) {
					t.Errorf("%s: %q, want %d", name, got, i)
				}
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) { try(t, name, newVirtual(t).start(1)) })
	}
}

func tell(t *testing.T, n *Node, i int) {
	if _, err := n.Broadcast(t.Context(), Message{Topic: strconv.Itoa(i)}); err != nil {
		t.Error(err)
	}
}

func put(t *testing.T, n *Node, key, value string) {
	if _, err := n.Facts("").Put(t.Context(), key, value); err != nil {
		t.Error(err)
	}
}
