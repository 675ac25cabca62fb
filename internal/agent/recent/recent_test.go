package recent

import (
	"context"
	"iter"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// told is a source that delivers a fixed list of messages and then ends.
type told []hearsay.Message

func (t told) RecentMessages(context.Context, ...string) iter.Seq[hearsay.Message] {
	return func(yield func(hearsay.Message) bool) {
		for _, m := range t {
			if !yield(m) {
				return
			}
		}
	}
}

func logOf(t *testing.T, messages ...hearsay.Message) *Log {
	l, run := Keep(t.Context(), told(messages))
	run()
	return l
}

func numbered(topic string, seq uint64, size int) hearsay.Message {
	return hearsay.Message{Topic: topic, Seq: seq, Epoch: 1, Payload: make([]byte, size)}
}

func TestTheLast256AreListedOldestFirst(t *testing.T) {
	var all []hearsay.Message
	for seq := uint64(1); seq <= 300; seq++ {
		all = append(all, numbered([]string{"even", "odd"}[seq%2], seq, 1), hearsay.Message{Missed: 2})
	}
	l := logOf(t, all...)
	got, _ := l.List("")
	if len(got) != 256 || got[0].Seq != 45 || got[255].Seq != 300 {
		t.Errorf("%d messages, %d to %d", len(got), got[0].Seq, got[len(got)-1].Seq)
	}
	odd, _ := l.List("odd")
	if len(odd) != 128 || odd[0].Seq != 45 || odd[127].Seq != 299 {
		t.Errorf("%d odd messages from %d", len(odd), odd[0].Seq)
	}
	if none, _ := l.List("other"); len(none) != 0 || Index(none) != 1 {
		t.Errorf("%d messages on no topic, index %d", len(none), Index(none))
	}
}

func TestLargeMessagesPushOutOlderOnes(t *testing.T) {
	l := logOf(t, numbered("a", 1, 8<<20), numbered("a", 2, 8<<20), numbered("a", 3, 1))
	if got, _ := l.List(""); len(got) != 2 || got[0].Seq != 2 {
		t.Errorf("%d kept", len(got))
	}
	if got, _ := logOf(t, numbered("a", 1, bytesMax+1)).List(""); len(got) != 1 {
		t.Error("the newest message was dropped because of its size")
	}
}

func TestWaitersAreWoken(t *testing.T) {
	l := logOf(t)
	_, changed := l.List("a")
	select {
	case <-changed:
		t.Fatal("the waiter was woken without a change")
	default:
	}
	l.add(numbered("b", 1, 0))
	<-changed
}

func TestAFollowerMissesNothing(t *testing.T) {
	l, run := Keep(t.Context(), told{})
	const all = 2000
	followed := make(chan []uint64)
	for range 20 {
		go func() {
			var got []uint64
			before, after := l.Follow(t.Context(), 0, "a")
			for _, m := range before {
				got = append(got, m.Seq)
			}
			for m := range after {
				if m.Missed == 0 {
					got = append(got, m.Seq)
				}
			}
			followed <- got
		}()
	}
	for seq := uint64(1); seq <= all; seq++ {
		l.add(numbered("a", seq, 1))
		l.add(numbered("b", seq, 1))
	}
	run() // the source has ended
	for range 20 {
		got := <-followed
		for i, seq := range got {
			if seq != got[0]+uint64(i) {
				t.Fatalf("%d comes after %d", seq, got[i-1])
			}
		}
		if len(got) == 0 || got[len(got)-1] != all {
			t.Errorf("the last message is missing among %d messages", len(got))
		}
	}
}

// A follower learns how many messages never arrived, and how many it was too slow to get.
func TestAFollowerGetsMarkers(t *testing.T) {
	l, run := Keep(t.Context(), told{})
	_, after := l.Follow(t.Context(), 0, "a")
	l.add(hearsay.Message{Missed: 3})
	for seq := uint64(1); seq <= 9000; seq++ {
		l.add(numbered("a", seq, 1))
	}
	run()
	missed, lagged, count := 0, 0, 0
	for m := range after {
		missed += m.Missed
		lagged += m.Lagged
		if m.Seq > 0 {
			count++
		}
	}
	if missed != 3 || lagged == 0 || count+lagged != 9000 || l.Lost() != uint64(lagged) {
		t.Errorf("missed %d, lagged %d, got %d", missed, lagged, count)
	}
}

// A follower may be as far behind as four of the largest messages.
func TestAFollowerKeepsUpWithLargeMessages(t *testing.T) {
	l, run := Keep(t.Context(), told{})
	const size = 12 << 20
	_, after := l.Follow(t.Context(), size)
	for seq := range uint64(4) {
		l.add(numbered("a", seq+1, size))
	}
	run()
	count := 0
	for m := range after {
		if count++; m.Lagged > 0 {
			t.Errorf("%d messages are lost", m.Lagged)
		}
	}
	if count != 4 {
		t.Errorf("%d come, want 4", count)
	}
}

// Tools compute the index of the message at which they stopped from its UUID.
func TestTheIndexFollowsFromTheUUID(t *testing.T) {
	u := UUID{0, 1, 2, 3, 4, 5, 6, 7, 0x80, 9, 10, 11, 12, 13, 14, 15}
	if u.String() != "00010203-0405-0607-8009-0a0b0c0d0e0f" {
		t.Errorf("printed as %s", u)
	}
	if got, want := u.Index(), uint64(0x0001020304050607^0x80090a0b0c0d0e0f); got != want {
		t.Errorf("index %x, want %x", got, want)
	}
	a, b := UUIDOf(hearsay.MessageID{Epoch: 1, Seq: 1}), UUIDOf(hearsay.MessageID{Epoch: 1, Seq: 2})
	if a == b || a[6]>>4 != 8 || a[8]>>6 != 2 {
		t.Errorf("%s and %s", a, b)
	}
	m := numbered("a", 2, 0)
	if Index([]hearsay.Message{numbered("a", 1, 0), m}) != b.Index() {
		t.Error("the index is not that of the newest message")
	}
}

func TestTheLogKnowsWhichTopicsItHasDropped(t *testing.T) {
	began := time.Unix(1e9, 0)
	all := []hearsay.Message{{Topic: "rare", Time: began.Add(time.Second)}}
	for range 300 {
		all = append(all, hearsay.Message{Topic: "busy", Time: began.Add(time.Minute)})
	}
	l := logOf(t, all...)
	got := [...]bool{l.Lacks(began, "rare"), l.Lacks(all[0].Time, "rare"), l.Lacks(began, "quiet"), l.Lacks(all[0].Time)}
	if got != [...]bool{true, false, false, true} {
		t.Errorf("before the rare one, after it, another topic, all topics: %v", got)
	}
	if !logOf(t, hearsay.Message{Missed: 1}).Lacks(began, "quiet") {
		t.Error("a missed message may have had any topic")
	}
}
