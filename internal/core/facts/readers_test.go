package facts

import (
	"errors"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// partOf returns a range with one large value.
func partOf(r *rig, seq uint64, key string) *wire.Range {
	m := &wire.Range{Origin: r.nodes[0].peer.ID, Epoch: 1}
	it := wire.Item{Dot: wire.Dot{Origin: m.Origin, Epoch: 1, Seq: seq}, Time: 1, Key: []byte(key), Value: make([]byte, bulk)}
	m.SetItems(runs{{After: seq - 1, To: seq}}.encode(0), 1, m.AppendItem(nil, &it))
	return m
}

// An answer in several parts stays hidden from readers until all parts have arrived, the
// next part is late, or the whole answer takes too long. A writer sees its own writes.
func TestReadersWaitForTheRest(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	shows := func(when string, want int) {
		t.Helper()
		if got := n.Shown().Len(); got != want || n.Shown().Edition() != n.Edition() {
			t.Errorf("%s: readers see %d keys, want %d", when, got, want)
		}
	}
	r.say(0, 1, partOf(r, 1, "a"))
	shows("a part has come", 0)
	n.put(r.now, Change{Key: "own", Value: "v"})
	shows("the node has written", 2)
	r.say(0, 1, partOf(r, 2, "b"))
	shows("another part has come", 2)
	r.now = n.Deadline()
	n.Tick(r.now)
	shows("no other came in time", 3)

	end := r.now.Add(waitMax)
	for seq := uint64(3); r.now < end; seq++ {
		r.say(0, 1, partOf(r, seq, "c"))
		shows("parts come again and again", 3)
		r.now = r.now.Add(pauseMax / 2)
	}
	n.Tick(r.now)
	shows("that took too long", 4)
}

// When there is no more room, a value can still be replaced.
func TestAValueCanBeReplacedInAFullStore(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.cfg.Limits.Bytes, n.cfg.Limits.OriginBytes = 1000, 1000
	n.Store = New(1, n.cfg)
	put := func(key string, size int) error {
		_, err := n.Put(r.now, Change{Key: key, Value: strings.Repeat("x", size)})
		return err
	}
	if err := put("k", 900); err != nil {
		t.Fatal(err)
	}
	if full := n.Stats().PercentFull; full < 90 || full > 99 {
		t.Errorf("%d %% full", full)
	}
	if err := put("other", 200); !errors.Is(err, ErrFull) {
		t.Errorf("another value: %v", err)
	}
	for _, size := range []int{900, 990, 10} {
		if err := put("k", size); err != nil {
			t.Errorf("replacing the value with %d bytes: %v", size, err)
		}
	}
}
