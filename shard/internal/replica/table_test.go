package replica

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/base/offheap"
)

// modeled is a copy with Go maps of the same items and uses.
type modeled struct {
	*Replica
	items map[string]Item
	uses  map[string]use
}

// use says how often a key was used, and when last.
type use struct{ times, last uint64 }

const lastUse = 100

func (m modeled) set(item Item) {
	m.Set(item)
	key, record := item.Split()
	m.items[key] = item
	if record == "" {
		delete(m.items, key)
		delete(m.uses, key)
	}
}

func (m modeled) check(t *rapid.T, probe string) {
	sorted := slices.Sorted(maps.Keys(m.items))
	var want []Item
	fresh, earliest := New(), uint64(math.MaxUint64)
	defer fresh.Free()
	for _, key := range sorted {
		item := m.items[key]
		want = append(want, item)
		fresh.Set(item)
		if at := item.Record().expiry(); at != 0 {
			earliest = min(earliest, at)
		}
	}
	if got := slices.Collect(m.Items); !slices.Equal(got, want) || m.Len() != len(want) {
		t.Fatalf("the copy yields %d items and counts %d, which are not the %d of the map", len(got), m.Len(), len(want))
	}
	if m.Bytes() != fresh.Bytes() {
		t.Fatalf("the copy counts %d bytes, and an equal one %d", m.Bytes(), fresh.Bytes())
	}
	if taken := int64(m.table.cells.memory.Len()); taken > m.Bytes()*9/8+holesMin {
		t.Fatalf("the copy counts %d bytes, and takes %d", m.Bytes(), taken)
	}
	_, isEarly := m.Expired(earliest - 1)
	key, isDue := m.Expired(earliest)
	if isEarly || isDue != (earliest < math.MaxUint64) || (isDue && m.Get(key).expiry() != earliest) {
		t.Fatalf("at %d, the expired key is %q; early: %t, due: %t", earliest, key, isEarly, isDue)
	}
	if len(sorted) > 0 {
		key, idleness, _ := m.Sample(uint(len(probe))*7919, lastUse, -1)
		want := int64(lastUse - m.uses[key].last)
		if m.uses[key].times < provenUses {
			want *= provenLife
		}
		if m.items[key] == "" || idleness != want {
			t.Fatalf("the sample is %q with idleness %d, want %d", key, idleness, want)
		}
	}

	at, exists := slices.BinarySearch(sorted, probe)
	if key, found := m.Seek(probe); found != (at < len(sorted)) || (found && key != sorted[at]) {
		t.Fatalf("Seek(%q) = %q, %t", probe, key, found)
	}
	if exists {
		at++
	}
	item, next, hasNext := m.Step(probe)
	if item != m.items[probe] || m.Get(probe) != item.Record() || hasNext != (at < len(sorted)) || (hasNext && next != sorted[at]) {
		t.Fatalf("Step(%q) = %.40q, %q, %t", probe, item, next, hasNext)
	}
}

func TestTablesAndTheirClonesAgreeWithGoMapsAndSortedSlices(t *testing.T) {
	offheap.Trim()
	before := offheap.Bytes()
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		drawKey := func() string {
			stem := []string{"", "\x00", "\xff", strings.Repeat("long", 40)}[random.IntN(4)]
			return stem + strings.TrimPrefix(fmt.Sprint(random.IntN(200)), "0")
		}
		m := modeled{New(), map[string]Item{}, map[string]use{}}
		other := modeled{New(), map[string]Item{}, map[string]use{}}
		for range 5 {
			deletions := rapid.SampledFrom([]int{0, 30, 100}).Draw(t, "percent of deletions")
			size := rapid.SampledFrom([]int{1, 20, 300, 6000}).Draw(t, "size")
			for range random.IntN(400) {
				key := drawKey()
				if random.IntN(100) < deletions {
					key, _ = m.Seek(key)
					m.set(ItemOf(key, ""))
					continue
				}
				v := Version{Dot: Dot{1, random.Uint64()}, Expires: random.Uint64N(2) * random.Uint64N(1000)}
				m.set(NewItem(key, v, make([]byte, random.IntN(size))))
				times, now := 1+random.Uint64N(2), random.Uint64N(lastUse+1)
				m.Use(key, times, now)
				m.uses[key] = use{m.uses[key].times + times, now}
			}
			m.check(t, drawKey())
			if rapid.Bool().Draw(t, "clone") {
				other.check(t, drawKey())
				other.Free()
				m, other = modeled{m.Clone(), maps.Clone(m.items), maps.Clone(m.uses)}, m
			}
			if rapid.Bool().Draw(t, "swap") {
				m, other = other, m
			}
		}
		m.Free()
		other.Free()
	})
	if offheap.Trim(); offheap.Bytes() > before {
		t.Errorf("%d bytes were not freed", offheap.Bytes()-before)
	}
}

func TestAKeyWith116BytesOfDataCountsAsAtMost190(t *testing.T) {
	const now = 1_800_000_000_000_000
	r := New()
	r.Set(NewItem("0123456789abcdef", Version{Dot: Dot{1, 1 << 21}, Written: now, Expires: now}, make([]byte, 100)))
	if r.Bytes() > 190 {
		t.Errorf("the key counts as %d bytes", r.Bytes())
	}
}

// Leaves come and go between neighbors with other common beginnings, which changes the bytes that their summaries have.
func TestKeysAreFoundWhileLeavesSplitAndJoin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		m := modeled{New(), map[string]Item{}, map[string]use{}}
		defer m.Free()
		drawKey := func() string {
			return []string{"a", "a/long/stem/", "a/long/\x00\x00\x00", "b"}[random.IntN(4)] + fmt.Sprint(random.IntN(3000))
		}
		for range 3 {
			for range 400 {
				m.set(NewItem(drawKey(), Version{Dot: Dot{1, 1}}, nil))
			}
			from := drawKey()
			for range random.IntN(300) {
				key, _ := m.Seek(from)
				m.set(ItemOf(key, ""))
			}
			for key, item := range m.items {
				if m.Get(key) != item.Record() {
					t.Fatalf("%q is not found", key)
				}
			}
			m.check(t, drawKey())
		}
	})
}

func TestABareItemHasOnlyTheDotsAndExpiriesOfItsVersions(t *testing.T) {
	var whole, bare []Version
	for i, size := range []int{0, 100_000, 1, versionHeadMax, 0} {
		v := Version{Dot: Dot{uint64(i), math.MaxUint64 >> (15 * i)}, Expires: math.MaxUint64 >> (16 * i)}
		bare = append(bare, v)
		v.Written, v.Value = math.MaxUint64-9+uint64(i), strings.Repeat("v", size)
		whole = append(whole, v)
		r := New()
		r.Set(ItemOf("key", RecordOf(whole...)))
		if item, _, _ := r.StepBare("key"); item != ItemOf("key", RecordOf(bare...)) {
			t.Errorf("the item has %.20v, want %v", item.Record().Versions(), bare)
		}
	}
}
