package shard

import (
	"reflect"
	"strings"
	"testing"
)

// write is a change of a copy at a time. It is the first write of its lane, and an empty value deletes the key.
type write struct {
	at, lane   uint64
	key, value string
}

// after returns a copy that has also got some changes of a writer.
func (r *replica) after(writer uint64, writes ...write) *replica {
	r = r.clone()
	for _, w := range writes {
		c := change{receipt: receipt{dot{writer, r.seen[writer] + 1}, 1, w.at}, key: w.key, lane: w.lane}
		if w.value != "" {
			c.record = recordOf(version{dot: c.dot, written: w.at, value: w.value})
		}
		r.apply(c)
	}
	return r
}

func joined(copies ...*replica) *replica {
	r := newReplica()
	for _, other := range copies {
		r.join(other.clone())
	}
	return r
}

func (r *replica) values(key string) string {
	var values []string
	for _, v := range r.records[key].versions(nil) {
		values = append(values, v.value)
	}
	return strings.Join(values, "+")
}

func TestAJoinIsTheSameInAnyOrder(t *testing.T) {
	base := newReplica().after(1, write{1, 1, "idle", "i"}, write{2, 2, "k", "old"})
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
			for i, got := range []*replica{joined(b, a), joined(lagsA, lagsB, a, b), joined(lagsB, lagsA, b, a), joined(a, lagsB, b), joined(b, lagsA, a)} {
				if !reflect.DeepEqual(got, want) {
					t.Errorf("order %d gives %+v, want %+v", i, got, want)
				}
			}
			size := int64(0)
			for key, r := range want.records {
				size += int64(len(key) + len(r) + keyOverhead)
			}
			if want.bytes != size {
				t.Errorf("the copy counts %d bytes, and has %d", want.bytes, size)
			}
		})
	}
}

// Each write has replaced the other at one owner. Which values stay may depend on the order of the joins, but some value must.
func TestAJoinKeepsTheKeyOfTwoRetriesThatCross(t *testing.T) {
	lagsA, lagsB := newReplica().after(2, write{10, 9, "k", "v"}), newReplica().after(3, write{19, 8, "k", "w"})
	a, b := lagsA.after(2, write{11, 8, "k", "w"}), lagsB.after(3, write{20, 9, "k", "v"})
	if ab, ba := joined(a, b).values("k"), joined(b, a).values("k"); ab != "w+v" || ba != ab {
		t.Errorf("k is %q or %q, want both values", ab, ba)
	}
	for i, got := range []*replica{joined(lagsA, lagsB, a, b), joined(lagsB, lagsA, b, a), joined(a, lagsB, b), joined(b, lagsA, a)} {
		if got.values("k") == "" {
			t.Errorf("order %d loses the key", i)
		}
	}
}

func TestACopyKnowsItsEarliestExpiry(t *testing.T) {
	r := newReplica()
	for key, expires := range map[string]uint64{"a": 30, "b": 10, "c": 0, "d": 20} {
		r.set(key, recordOf(version{expires: expires}))
	}
	r.set("e", recordOf(version{expires: 40}))
	if r.expiry != 10 {
		t.Errorf("expiry = %d, want 10", r.expiry)
	}
}

func TestASwapIsWithdrawnOnlyIfItsVersionsAreKnownAndGone(t *testing.T) {
	base, rival, unseen := version{dot: dot{1, 1}}, version{dot: dot{2, 1}}, version{dot: dot{1, 2}}
	r := &replica{seen: vector{1: 1, 2: 1}}
	for i, c := range []struct {
		swapped, now record
		want         bool
	}{
		{recordOf(base), recordOf(rival), true},
		{recordOf(base), "", true},
		{"", recordOf(rival), true},
		{recordOf(base), recordOf(base, rival), false},
		{recordOf(unseen), recordOf(base), false},
	} {
		if got := r.hasReplaced(c.swapped.tag(), c.now); got != c.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}
