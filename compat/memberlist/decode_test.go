package memberlist

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func FuzzParcel(f *testing.F) {
	for part := range split(kindAsk, 7, bytes.Repeat([]byte("state"), 1000), true) {
		f.Add(part)
	}
	f.Add([]byte{1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 3, 0, 'a', 'b', 'c'})
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := decodeParcel(b)
		if err != nil {
			return
		}
		again, err := decodeParcel(p.encode())
		if err != nil || !bytes.Equal(again.data, p.data) || again.total != p.total {
			t.Errorf("%v becomes %v: %v", p, again, err)
		}
	})
}

func FuzzRecord(f *testing.F) {
	f.Add(encodeRecord(&Node{Name: "a", Meta: []byte("meta"), PMax: 5}))
	f.Fuzz(func(t *testing.T, b []byte) {
		n, err := decodeRecord(b)
		if err != nil {
			return
		}
		if again, err := decodeRecord(encodeRecord(n)); err != nil || again.Name != n.Name || !bytes.Equal(again.Meta, n.Meta) {
			t.Errorf("%v becomes %v: %v", n, again, err)
		}
	})
}

func TestStatesOverTheLimitAreRefused(t *testing.T) {
	state := bytes.Repeat([]byte{1, 2, 3}, parcelSize)
	for limit, want := range map[int]bool{len(state): true, len(state) - 1: false} {
		a := assembler{limit: limit}
		var got []byte
		for part := range split(kindAsk, 1, state, false) {
			p, err := decodeParcel(part)
			if err != nil {
				t.Fatal(err)
			}
			if whole, complete, _ := a.add(member.NodeID{}, p, time.Time{}, time.Second); complete {
				got = whole
			}
		}
		if bytes.Equal(got, state) != want {
			t.Errorf("limit %d: got %d bytes", limit, len(got))
		}
	}
}

func TestMessagesOfABatchSurviveDamageBehindThem(t *testing.T) {
	batch := appendMessage(appendMessage(nil, []byte("a")), nil)
	for damage, want := range map[string][]string{"": {"a", ""}, "\x05abc": {"a", ""}, "\xff": {"a", ""}} {
		if got := texts(messagesOf(append(slices.Clone(batch), damage...))); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", damage, got, want)
		}
	}
}

func texts(messages [][]byte) (all []string) {
	for _, m := range messages {
		all = append(all, string(m))
	}
	return all
}
