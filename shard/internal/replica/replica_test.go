package replica

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// write is a change of a copy at a time. It is the first write of its client session, and an empty value deletes the key. A value
// that begins with a space is appended by an operation.
type write struct {
	at, session uint64
	key, value  string
}

// after returns a copy that has also got some changes of a writer.
func (r *Replica) after(writer uint64, writes ...write) *Replica {
	r = r.Clone()
	for _, w := range writes {
		c := Change{Dedup: Dedup{Dot: Dot{writer, r.Seen[writer] + 1}, Seq: 1, Written: w.at}, Item: ItemOf(w.key, ""), Session: w.session}
		if word, isOperation := strings.CutPrefix(w.value, " "); isOperation {
			c.Result, w.value = ResultOf(r.Get(w.key), []byte(word)), r.values(w.key)+" "+word
		}
		if w.value != "" {
			c.Item = NewItem(w.key, Version{Dot: c.Dot, Written: w.at}, []byte(w.value))
		}
		r.Apply(c)
	}
	return r
}

func joined(copies ...*Replica) *Replica {
	r := New()
	for _, other := range copies {
		r.Join(other.Clone())
	}
	return r
}

func (r *Replica) values(key string) string {
	var values []string
	for v := range r.Get(key).All {
		values = append(values, v.Value)
	}
	return strings.Join(values, "+")
}

func TestAJoinIsTheSameInAnyOrder(t *testing.T) {
	base := New().after(1, write{1, 1, "idle", "i"}, write{2, 2, "k", "old"})
	first, retry := write{10, 9, "k", "v"}, write{20, 9, "k", "v"}
	for name, c := range map[string]struct {
		a, b []write
		want string
	}{
		"other keys":                 {[]write{{10, 3, "x", "x"}}, []write{{20, 4, "y", "y"}}, "old"},
		"concurrent writes":          {[]write{{20, 3, "k", "late"}}, []write{{10, 4, "k", "early"}}, "early+late"},
		"a write and a deletion":     {[]write{{10, 3, "k", "v"}}, []write{{20, 4, "k", ""}}, "v"},
		"a retry":                    {[]write{first}, []write{retry}, "v"},
		"a deletion after the first": {[]write{first, {30, 3, "k", ""}}, []write{retry}, ""},
		"a deletion after the retry": {[]write{first}, []write{retry, {30, 3, "k", ""}}, ""},
		"a write after the retry":    {[]write{first}, []write{retry, {30, 3, "k", "w"}}, "w"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := base.after(2, c.a...), base.after(3, c.b...)
			lagsA, lagsB := base.after(2, c.a[0]), base.after(3, c.b[0])
			want := joined(a, b)
			if want.values("k") != c.want || want.values("idle") != "i" {
				t.Fatalf("k is %q, and idle is %q; want %q and i", want.values("k"), want.values("idle"), c.want)
			}
			for i, got := range []*Replica{joined(b, a), joined(lagsA, lagsB, a, b), joined(lagsB, lagsA, b, a), joined(a, lagsB, b), joined(b, lagsA, a)} {
				if !got.equals(want) {
					t.Errorf("order %d gives %+v, want %+v", i, got, want)
				}
			}
		})
	}
}

func TestAJoinKeepsTheWritesThatARetriedOperationIncludes(t *testing.T) {
	base := New().after(1, write{1, 1, "k", "old"})
	first, retry, atA, atB := write{10, 9, "k", " x"}, write{20, 9, "k", " x"}, write{5, 3, "k", " a"}, write{15, 4, "k", " b"}
	for name, c := range map[string]struct {
		a, b []write
		want string
	}{
		"no other write":             {[]write{first}, []write{retry}, "old x"},
		"a write before the first":   {[]write{atA, first}, []write{retry}, "old a x"},
		"a write before the retry":   {[]write{first}, []write{atB, retry}, "old b x"},
		"writes before both":         {[]write{atA, first}, []write{atB, retry}, "old a x+old b x"},
		"a deletion after the retry": {[]write{first}, []write{atB, retry, {30, 5, "k", ""}}, ""},
	} {
		a, b := base.after(2, c.a...), base.after(3, c.b...)
		if ab, ba := joined(a, b), joined(b, a); ab.values("k") != c.want || !ab.equals(ba) {
			t.Errorf("%s: k is %q or %q, want %q", name, ab.values("k"), ba.values("k"), c.want)
		}
		aged := a.Clone()
		aged.DropAnswers(100)
		if got := joined(aged, b).values("k"); got != c.want {
			t.Errorf("%s: without the answers of one copy, k is %q, want %q", name, got, c.want)
		}
		got := joined(base.after(2, c.a[0]), b, a).values("k")
		if slices.Contains(c.a, atA) && !strings.Contains(got, " a") {
			t.Errorf("%s: with a copy that lags, k is %q", name, got)
		}
	}
}

// Each write has replaced the other at one owner. Which values stay may depend on the order of the joins, but some value must.
func TestAJoinKeepsTheKeyOfTwoRetriesThatCross(t *testing.T) {
	lagsA, lagsB := New().after(2, write{10, 9, "k", "v"}), New().after(3, write{19, 8, "k", "w"})
	a, b := lagsA.after(2, write{11, 8, "k", "w"}), lagsB.after(3, write{20, 9, "k", "v"})
	if ab, ba := joined(a, b).values("k"), joined(b, a).values("k"); ab != "w+v" || ba != ab {
		t.Errorf("k is %q or %q, want both values", ab, ba)
	}
	for i, got := range []*Replica{joined(lagsA, lagsB, a, b), joined(lagsB, lagsA, b, a), joined(a, lagsB, b), joined(b, lagsA, a)} {
		if got.values("k") == "" {
			t.Errorf("order %d loses the key", i)
		}
	}
}

func (r *Replica) equals(other *Replica) bool {
	return reflect.DeepEqual(r.Head(), other.Head()) && len(slices.Collect(r.Changes(other))) == 0
}

func TestASwapIsWithdrawnOnlyIfItsVersionsAreKnownAndGone(t *testing.T) {
	base, rival, unseen := Version{Dot: Dot{1, 1}}, Version{Dot: Dot{2, 1}}, Version{Dot: Dot{1, 2}}
	r := &Replica{Seen: Vector{1: 1, 2: 1}}
	for i, c := range []struct {
		swapped, now Record
		want         bool
	}{
		{RecordOf(base), RecordOf(rival), true},
		{RecordOf(base), "", true},
		{"", RecordOf(rival), true},
		{RecordOf(base), RecordOf(base, rival), false},
		{RecordOf(unseen), RecordOf(base), false},
	} {
		if got := r.HasReplaced(c.swapped.Tag(), c.now); got != c.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}

func TestACopyAgreesWithAGoMapAndExpiresItsKeysInOrder(t *testing.T) {
	random, r, expires := rand.New(rand.NewPCG(1, 2)), New(), map[string]uint64{}
	for range 5000 {
		key, at := fmt.Sprint(random.IntN(300)), random.Uint64N(1000)
		if random.IntN(3) == 0 {
			r.Set(ItemOf(key, ""))
			delete(expires, key)
		} else {
			r.Set(NewItem(key, Version{Expires: at + 1}, nil))
			expires[key] = at + 1
		}
	}
	for now := range uint64(1001) {
		for key, found := r.Expired(now); found; key, found = r.Expired(now) {
			if v, _ := r.Get(key).Cut(); expires[key] != now || v.Expires != now {
				t.Fatalf("%s expires at %d, want %d", key, now, expires[key])
			}
			r.Set(ItemOf(key, ""))
			delete(expires, key)
		}
	}
	if len(expires) > 0 || r.Bytes() != 0 {
		t.Errorf("%d keys have not expired, and the copy takes %d bytes", len(expires), r.Bytes())
	}
}

func TestAKeyCountsUntilAllItsVersionsHaveExpired(t *testing.T) {
	random, r := rand.New(rand.NewPCG(1, 2)), New()
	defer r.Free()
	for k := range 300 {
		versions := make([]Version, 1+random.IntN(3))
		for i := range versions {
			versions[i] = Version{Dot: Dot{1, random.Uint64()}, Expires: random.Uint64N(10), Value: strings.Repeat("v", random.IntN(300))}
		}
		r.Set(ItemOf(fmt.Sprint(k), RecordOf(versions...)))
	}
	for now := range uint64(11) {
		want := 0
		for item := range r.Items {
			if item.Record().Unexpired(now) != "" {
				want++
			}
		}
		if got := r.LenAt(now); got != want {
			t.Errorf("at %d, the copy counts %d keys, want %d", now, got, want)
		}
	}
}

func TestAFetchTransfersOnlyTheDifferences(t *testing.T) {
	base := New()
	for k := range 200 {
		base = base.after(1, write{key: fmt.Sprint(k), value: strings.Repeat("v", 1000)})
	}
	for name, c := range map[string]struct {
		theirs      *Replica
		asks, bytes int
	}{
		"a write":        {base.after(1, write{key: "7", value: "new"}), 1, 100},
		"a deletion":     {base.after(2, write{key: "7"}), 2, 400},
		"another branch": {New().after(2, write{key: "7", value: "new"}), 1, 100},
	} {
		asks, size := 0, 0
		got, err := Fetch(base.Clone(), func(q Query, read func(io.Reader) error) error {
			stream, _ := io.ReadAll(c.theirs.Export(q))
			asks, size = asks+1, size+len(stream)
			return read(bytes.NewReader(stream))
		})
		if err != nil || !got.equals(c.theirs) || asks != c.asks || size > c.bytes {
			t.Errorf("%s: %d queries for %d bytes, %v", name, asks, size, err)
		}
	}
}

// The stream is part of the protocol between releases.
func TestExportIsStable(t *testing.T) {
	const one, five = "0000000000000001", "0000000000000005"
	r := New()
	r.Apply(Change{Dedup{Dot{1, 2}, 6, 7, ""}, NewItem("k", Version{Dot{1, 2}, 3, 4, ""}, []byte("v")), 5})
	stream, _ := io.ReadAll(r.Export(Query{}))
	if got, want := hex.EncodeToString(stream), "00"+"010101"+one+"02"+five+one+"02060700"+"016b"+"0d"+one+"0203040176"; got != want {
		t.Errorf("the stream is %s, want %s", got, want)
	}
	for n := range stream {
		if _, err := Import(bytes.NewReader(stream[:n]), Query{}, nil); err == nil {
			t.Errorf("%d bytes decode", n)
		}
	}
}

func FuzzImport(f *testing.F) {
	stream, _ := io.ReadAll(New().after(1, write{1, 1, "k", "v"}).Export(Query{}))
	f.Add(stream)
	f.Fuzz(func(_ *testing.T, b []byte) { // must neither panic nor hang
		_, _ = Import(bytes.NewReader(b), Query{Since: Vector{1: 1}, Dots: true}, New())
	})
}
