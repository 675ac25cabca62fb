package sorted

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

type item struct {
	key   string
	value int
}

func (i *item) Key() string { return i.key }

// Visible hides most items of the first thousand steps of a test, few of the next thousand, and so on.
func (i *item) Visible() bool { return (i.value%50 == 0) == (i.value/1000%2 == 0) }

// check compares a view with a plain map, and checks the invariants of its tree.
func check(t *testing.T, v View[*item], want map[string]int) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(want))
	i := 0
	for got := range v.From("") {
		if i == len(keys) || got.key != keys[i] || got.value != want[got.key] {
			t.Fatalf("item %d of %d is %+v", i, len(keys), got)
		}
		i++
	}
	if i != len(keys) || v.Len() != len(keys) {
		t.Fatalf("%d items and length %d, want %d", i, v.Len(), len(keys))
	}
	if v.root != nil {
		height(t, v.root)
	}
	for _, prefix := range []string{"", "1", "20", "aaa", "config/", "config/services/1", "config/services/77", "z"} {
		for _, longest := range []int{2, len(prefix), len(prefix) + 1, AnyLength} {
			checkVisible(t, v, prefix, longest)
		}
	}
}

func checkVisible(t *testing.T, v View[*item], prefix string, longest int) {
	t.Helper()
	var got, want []*item
	for i := range v.Visible(prefix, longest) {
		got = append(got, i)
	}
	for i := range v.Below(prefix) {
		if i.Visible() && len(i.key) <= longest {
			want = append(want, i)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%d visible items of up to %d bytes below %q, want %d", len(got), longest, prefix, len(want))
	}
}

// height returns the height of a tree. It checks that all leaves are equally deep, no
// node is empty or too large, and each head matches its key.
func height(t *testing.T, n *node[*item]) int {
	t.Helper()
	size := len(n.slots) + len(n.bounds)
	if n.empty() || size > nodeMax || size != n.size || !n.leaf() && len(n.children) != size+1 {
		t.Fatalf("node with %d items, %d bounds, %d children, %d heads", len(n.slots), len(n.bounds), len(n.children), n.size)
	}
	for i, h := range n.heads[:size] {
		if !strings.HasPrefix(n.key(i), n.prefix) || head(n.key(i), len(n.prefix)) != h {
			t.Fatalf("%q has head %x behind %q", n.key(i), h, n.prefix)
		}
	}
	exact := *n
	if measure(&exact, 0); exact.shortest != n.shortest {
		t.Fatalf("the shortest visible key has %d bytes, and the node says %d", exact.shortest, n.shortest)
	}
	if n.leaf() {
		return 1
	}
	high := height(t, n.children[0])
	for _, child := range n.children[1:] {
		if h := height(t, child); h != high {
			t.Fatalf("leaves at %d and %d", h, high)
		}
	}
	return high + 1
}

// keyOf returns keys of many shapes: short, long with much in common, some of
// which are the beginning of others, and with zeros at the end.
func keyOf(n int) string {
	switch n % 4 {
	case 0:
		return strconv.Itoa(n)
	case 1:
		return "config/services/" + strconv.Itoa(n/4)
	case 2:
		return "config/services/" + strconv.Itoa(n/4) + strings.Repeat("\x00", n%3)
	}
	return strings.Repeat("a", n/4%40)
}

// After any sequence of writes the map equals a built-in Go map, and no view ever
// changes.
func TestMapAndViewsAreThoseOfAModel(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for seed := range uint64(80) {
		r := rand.New(rand.NewPCG(seed, 1))
		keys, deletes := 1<<r.IntN(14), r.IntN(90)
		var m Map[*item]
		model := map[string]int{}
		var views []View[*item]
		var models []map[string]int
		for i := range 5000 {
			key := keyOf(r.IntN(keys))
			_, had := model[key]
			if r.IntN(100) < deletes {
				if Edit(&m).Delete(key) != had {
					t.Fatalf("seed %d: delete of %q returns %v", seed, key, !had)
				}
				delete(model, key)
			} else {
				Edit(&m).Set(&item{key, i})
				model[key] = i
			}
			key = keyOf(r.IntN(keys))
			want, has := model[key]
			if got, found := m.Get(key); found != has || found && got.value != want {
				t.Fatalf("seed %d: %q is %+v, want %d %v", seed, key, got, want, has)
			}
			if r.IntN(500) == 0 {
				views, models = append(views, m.Snapshot()), append(models, maps.Clone(model))
			}
		}
		check(t, m.view, model)
		for i, v := range views {
			check(t, v, models[i])
		}
		for key := range model {
			Edit(&m).Delete(key)
		}
		check(t, m.view, nil)
	}
}

// A watcher that reads only the new items of some views still learns every item.
func TestNewsAreEnough(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	prefixes := []string{"", "config/", "config/services/1", "a", "zzz"}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 2))
		keys := 1 << r.IntN(13)
		var m Map[*item]
		m.Skip(seed << 20)
		prefix := prefixes[r.IntN(len(prefixes))]
		seen, newest := m.Snapshot().Edition(), uint64(0)
		known := map[string]int{}
		for i := range 2000 {
			for range r.IntN(3) {
				if key := keyOf(r.IntN(keys)); r.IntN(100) > 0 {
					Edit(&m).Set(&item{key, i})
				} else {
					Edit(&m).Delete(key)
				}
			}
			if r.IntN(8) > 0 {
				continue
			}
			v := m.Snapshot()
			news := v.Lost() > seen
			if news {
				clear(known)
				seen = 0
			}
			for item := range v.Since(seen, prefix) {
				known[item.key] = item.value
				news = true
			}
			if now := v.Newest(prefix); now < newest || news && now == newest || now > v.Edition() {
				t.Fatalf("seed %d: newest below %q is %d after %d, at %d, with news %v", seed, prefix, now, newest, v.Edition(), news)
			}
			seen, newest = v.Edition(), v.Newest(prefix)
			want := map[string]int{}
			for i := range v.Below(prefix) {
				want[i.key] = i.value
			}
			for key := range known { // deletions after the item was seen are not shown
				if _, ok := v.Get(key); !ok {
					delete(known, key)
				}
			}
			if !maps.Equal(known, want) {
				t.Fatalf("seed %d: %d known below %q, want %d", seed, len(known), prefix, len(want))
			}
		}
	}
}

func TestAnUnchangedMapHasOneView(t *testing.T) {
	var m Map[*item]
	empty := m.Snapshot()
	Edit(&m).Set(&item{"a", 1})
	first := m.Snapshot()
	Edit(&m).Delete("b")
	if empty.Edition() >= first.Edition() || m.Snapshot() != first {
		t.Errorf("editions %d, %d, %d", empty.Edition(), first.Edition(), m.Snapshot().Edition())
	}
}

func TestSequencesBeginAndEndWhereTheyAreAsked(t *testing.T) {
	var m Map[*item]
	for i := range 1000 {
		Edit(&m).Set(&item{fmt.Sprintf("%03d", i), i})
	}
	v := m.Snapshot()
	for call, want := range map[string]string{
		"below 99": "990 991 992 993 994 995 996 997 998 999", "below 5000": "", "below 123": "123",
		"from 9975": "998 999", "from 999": "999", "from a": "",
	} {
		which, key, _ := strings.Cut(call, " ")
		var got []string
		for i := range v.Below(key) {
			got = append(got, i.key)
		}
		if which == "from" {
			got = nil
			for i := range m.From(key) {
				got = append(got, i.key)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", call, got, want)
		}
	}
	for range (View[*item]{}).From("") {
		t.Error("an empty view has an item")
	}
}

func filled(n int) (m Map[*item], items []item) {
	items = make([]item, n)
	for i := range items {
		items[i] = item{key: fmt.Sprintf("config/service-%06d/flag", i*7919%n)}
		Edit(&m).Set(&items[i])
	}
	return m, items
}

// The memory that the tree needs beside the items, written in random order.
func TestTreeIsSmall(t *testing.T) {
	const n, most = 100_000, 48
	_, items := filled(n)
	before := heap.Held()
	var m Map[*item]
	for i := range items {
		Edit(&m).Set(&items[i])
	}
	each := int(heap.Held()-before) / n
	if t.Logf("%d bytes an item", each); each > most {
		t.Errorf("%d bytes an item, want up to %d", each, most)
	}
	runtime.KeepAlive(items)
	runtime.KeepAlive(m)
}

func BenchmarkGet(b *testing.B) {
	for _, n := range []int{1000, 100_000, 1_000_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			m, items := filled(n)
			v, i := m.Snapshot(), 0
			for b.Loop() {
				if _, found := v.Get(items[i].key); !found {
					b.Fatal("key not found")
				}
				if i += 31; i >= n {
					i -= n
				}
			}
		})
	}
}

func BenchmarkSet(b *testing.B) {
	m, items := filled(100_000)
	for _, snapshots := range []bool{false, true} {
		b.Run(fmt.Sprintf("snapshots=%v", snapshots), func(b *testing.B) {
			i := 0
			b.ReportAllocs()
			for b.Loop() {
				if snapshots {
					m.Snapshot()
				}
				Edit(&m).Set(&items[i%len(items)])
				i++
			}
		})
	}
}

func TestASwappedItemKeepsItsEdition(t *testing.T) {
	var m Map[*item]
	want := make(map[string]int)
	for i := range 2000 {
		Edit(&m).Set(&item{strconv.Itoa(i), 0})
		want[strconv.Itoa(i)] = 0
	}
	before, wantBefore := m.Snapshot(), maps.Clone(want)
	for key := range want {
		Edit(&m).Swap(&item{key, 1})
		want[key] = 1
	}
	after := m.Snapshot()
	check(t, before, wantBefore)
	check(t, after, want)
	for i := range after.Since(before.Edition(), "") {
		t.Fatalf("%+v counts as new", i)
	}
	if after.Edition() == before.Edition() {
		t.Error("two different views have one edition")
	}
}

// counted is an item that counts how often a reader looks at it.
type counted struct {
	key     string
	visible bool
	looks   *int
}

func (c counted) Key() string   { *c.looks++; return c.key }
func (c counted) Visible() bool { return c.visible }

func TestAReaderLooksAtFewOfTheItemsThatItSkips(t *testing.T) {
	for name, visible := range map[string]bool{"hidden": false, "too long": true} {
		var m Map[counted]
		looks := 0
		for i := range 20_000 {
			Edit(&m).Set(counted{fmt.Sprintf("k/%05d/long", i), visible, &looks})
		}
		Edit(&m).Set(counted{"k/10000", true, &looks})
		longest := AnyLength
		if visible {
			longest = len("k/10000")
		}
		looks = 0
		var found []string
		for c := range m.Visible("k/", longest) {
			found = append(found, c.key)
		}
		if !slices.Equal(found, []string{"k/10000"}) || looks > 2*nodeMax {
			t.Errorf("among items that are %s: found %q after %d looks", name, found, looks)
		}
	}
}
