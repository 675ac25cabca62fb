package metadata

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestPutAndDelete(t *testing.T) {
	r := newRig(t, 1)
	value := []byte("1")
	if err := r.Put(0, "a", value); err != nil {
		t.Fatal(err)
	}
	value[0] = 'x' // the caller may reuse its buffer
	r.put("b", "2")
	r.put("a", "3")
	r.del("b")
	r.put("empty", "")
	if got := r.news(); got != "a=1 b=2 a=3 -b empty=" {
		t.Errorf("news %q", got)
	}
	r.wantHeld(r, "a=3 empty=")
	if g, v := r.Stamp(r.id); g != FirstGeneration(1) || v != 5 || r.Len(r.id) != 2 {
		t.Errorf("%d@%d, %d keys", g, v, r.Len(r.id))
	}
	if _, ok := r.Lookup(r.id, "b"); ok {
		t.Error("a deleted key is found")
	}
	if v, ok := r.Lookup(r.id, "a"); !ok || string(v) != "3" {
		t.Errorf("a = %q %v", v, ok)
	}
	if _, ok := r.Lookup(member.NodeID{9}, "a"); ok || r.Len(member.NodeID{9}) != 0 {
		t.Error("an unknown member has metadata")
	}
	checkInvariants(t, r.Store)
}

func TestWritingTheSameAgainIsNothing(t *testing.T) {
	r := newRig(t, 1)
	r.put("a", "1")
	hash := r.Hash()
	r.out.Reset()
	r.put("a", "1")
	if r.Hash() != hash || len(r.rumors()) != 0 || r.news() != "" {
		t.Error("writing the same value again changed the hash, or caused a rumor or an event")
	}
	r.del("a")
	r.put("a", "1") // after a deletion the same value is a change
	if _, v := r.Stamp(r.id); v != 3 {
		t.Errorf("version %d", v)
	}
}

func TestLimits(t *testing.T) {
	r := newRig(t, 1)
	for _, tt := range []struct {
		key, value string
		want       error
	}{
		{"", "", ErrKey},
		{strings.Repeat("k", wire.KeyMax+1), "", ErrKey},
		{strings.Repeat("k", wire.KeyMax), strings.Repeat("v", wire.ValueMax+1), ErrValue},
		{strings.Repeat("k", wire.KeyMax), strings.Repeat("v", wire.ValueMax), nil},
	} {
		if err := r.Put(0, tt.key, []byte(tt.value)); !errors.Is(err, tt.want) {
			t.Errorf("key of %d, value of %d: %v, want %v", len(tt.key), len(tt.value), err, tt.want)
		}
	}
	for i := 1; i < wire.KeysMax; i++ {
		r.put(fmt.Sprint(i), "v")
	}
	if err := r.Put(0, "one more", nil); !errors.Is(err, ErrKeys) {
		t.Errorf("one key too many: %v", err)
	}
	for i := range wire.ReservedKeysMax { // reserved keys have a limit of their own
		r.put(fmt.Sprint(wire.ReservedPrefix, i), "v")
		if err := r.Put(0, "one more", nil); !errors.Is(err, ErrKeys) {
			t.Errorf("one key too many, with %d agent keys present: %v", i+1, err)
		}
	}
	if err := r.Put(0, wire.ReservedPrefix+"more", nil); !errors.Is(err, ErrKeys) {
		t.Errorf("one key of the agent too many: %v", err)
	}
	r.put("1", "changed")
	r.del("2")
	if err := r.Delete(0, "2"); !errors.Is(err, ErrUnknown) {
		t.Errorf("deleted twice: %v", err)
	}
	if err := r.Delete(0, "never"); !errors.Is(err, ErrUnknown) {
		t.Errorf("never written: %v", err)
	}
	r.put("2", "back")
	if err := r.Put(0, "one more", nil); !errors.Is(err, ErrKeys) {
		t.Errorf("one key too many: %v", err)
	}
	checkInvariants(t, r.Store)
}

// A tombstone is kept until there are more than 64 of them and more than four
// for each live key; then a new generation holds the live keys alone.
func TestTombstonesAreBoundedByGenerations(t *testing.T) {
	for _, live := range []int{0, 1, 16, 40} {
		r := newRig(t, 1)
		for i := range live {
			r.put(fmt.Sprintf("live%d", i), "v")
		}
		bound := max(tombstonesMin, tombstonesRatio*live)
		for i := range bound + 1 {
			if g, _ := r.Stamp(r.id); i > 0 && g != FirstGeneration(1) {
				t.Fatalf("%d live: a new generation after %d deletions", live, i)
			}
			r.put(fmt.Sprint(i), "v")
			r.del(fmt.Sprint(i))
			checkInvariants(t, r.Store)
		}
		if g, v := r.Stamp(r.id); g != FirstGeneration(1)+1 || int(v) != live+1 {
			t.Errorf("%d live: %d@%d", live, g, v)
		}
		if held := len(r.own.current.log()); held != live+1 || r.Len(r.id) != live {
			t.Errorf("%d live: %d held, %d live", live, held, r.Len(r.id))
		}
	}
}

// The generations of one epoch must not reach those of the next, or a restarted
// owner could not void what it wrote before.
func TestGenerationsStayWithinTheirEpoch(t *testing.T) {
	r := newRig(t, 1)
	r.own.current.generation = FirstGeneration(2) - 2
	for range 3 {
		for i := range tombstonesMin + 1 {
			r.put(fmt.Sprint(i), "v")
			r.del(fmt.Sprint(i))
		}
	}
	if g, _ := r.Stamp(r.id); g != FirstGeneration(2)-1 {
		t.Errorf("generation %d, the next epoch begins at %d", g, FirstGeneration(2))
	}
	checkInvariants(t, r.Store)
}

func TestANewEpochOfOurOwnTakesTheMetadataAlong(t *testing.T) {
	a, b := newRig(t, 1), newRig(t, 2)
	a.put("k", "v")
	a.put("x", "1")
	a.del("x")
	b.pull(a, a, 1<<20)
	a.out.Reset()
	a.Advance(5)
	checkInvariants(t, a.Store)
	if g, v := a.Stamp(a.id); g != FirstGeneration(5) || v != 2 {
		t.Errorf("%d@%d", g, v)
	}
	b.Restart(a.id, 5)
	b.pull(a, a, 1<<20)
	b.wantHeld(a, "k=v")
	hash := a.Hash()
	a.Advance(5)
	a.Advance(4)
	if a.Hash() != hash || a.news() != "" {
		t.Error("an epoch that is not new changed something")
	}

	empty := newRig(t, 3)
	empty.Advance(7)
	empty.put("k", "v")
	if g, v := empty.Stamp(empty.id); g != FirstGeneration(7) || v != 1 {
		t.Errorf("%d@%d", g, v)
	}
}

func TestRestartVoidsTheFormerEpoch(t *testing.T) {
	a, b := newRig(t, 1), newRig(t, 2)
	a.put("k", "v")
	a.put("gone", "v")
	a.del("gone")
	b.pull(a, a, 1<<20)
	b.out.Reset()
	b.Restart(a.id, 1)
	b.wantHeld(a, "k=v")
	b.Restart(a.id, 2)
	if got := b.news(); got != "-k" || b.Hash() != 0 {
		t.Errorf("news %q, hash %x", got, b.Hash())
	}
	b.Restart(a.id, 3)
	if got := b.news(); got != "" {
		t.Errorf("news %q", got)
	}
	checkInvariants(t, b.Store)
}

func TestDropForgetsAnOwnerButNeverOurselves(t *testing.T) {
	a, b := newRig(t, 1), newRig(t, 2)
	a.put("k", "v")
	b.put("own", "v")
	hash := b.Hash()
	b.pull(a, a, 1<<20)
	b.Drop(a.id)
	b.Drop(b.id)
	b.wantHeld(a, "")
	b.wantHeld(b, "own=v")
	if b.Hash() != hash || b.HashOf(a.id) != 0 || b.HashOf(b.id) != hash {
		t.Error("the hashes are wrong after Drop")
	}
	checkInvariants(t, b.Store)
}

func TestGapsAreAskedForAtMostOnceAnInterval(t *testing.T) {
	r := newRig(t, 1)
	now := member.Time(time.Hour)
	other := member.NodeID{9}
	if !r.MayAsk(now, other) || r.MayAsk(now+1, other) || !r.MayAsk(now+1, member.NodeID{8}) {
		t.Error("asked for the first owner twice, or not for the second")
	}
	if r.MayAsk(now.Add(askInterval)-1, other) || !r.MayAsk(now.Add(askInterval), other) {
		t.Error("MayAsk does not wait exactly askInterval")
	}
}

func TestLargeWritesAreAnnounced(t *testing.T) {
	r := newRig(t, 1)
	r.put("k", strings.Repeat("v", effect.InlineMax-1))
	if _, ok := r.rumors()[0].(*wire.MetaWrite); !ok {
		t.Error("the largest inline write was not sent inline")
	}
	r.put("k", strings.Repeat("v", effect.InlineMax))
	if a, ok := r.rumors()[0].(*wire.Advert); !ok || a.Version != 2 || a.Owner != r.id {
		t.Error("a write over the inline limit was not sent as the expected advert")
	}
}

// TestSizeOfAnOwner keeps the metadata of a member small: each node has an owner for every member.
func TestSizeOfAnOwner(t *testing.T) {
	if size := reflect.TypeFor[owner]().Size(); size > 64 {
		t.Errorf("an owner takes %d bytes, want 64 at most; what most owners never need belongs in missing or keys", size)
	}
}

// HashOf returns the share of one owner in the root.
func (t *table) HashOf(id member.NodeID) uint64 {
	if o := t.find(id); o != nil {
		return o.hash()
	}
	return 0
}
