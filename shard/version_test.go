package shard_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard"
)

func (f *fleet) version(i int, key string) shard.Version {
	f.t.Helper()
	e, err := f.at(i).Entry(f.t.Context(), key)
	if err != nil || e.Found != (e.Version != "") {
		f.t.Fatalf("got %+v, %v", e, err)
	}
	return e.Version
}

func TestOnlyThePresentVersionLetsAWritePass(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		m, ctx := f.at(0), t.Context()
		if err := m.DeleteIf(ctx, "k", ""); err != nil {
			t.Fatal(err)
		}
		first, err := m.PutIf(ctx, "k", "1", "")
		if err != nil || first != f.version(1, "k") {
			t.Fatalf("got %q, %v", first, err)
		}
		second, err := m.PutIf(ctx, "k", "2", first)
		if err != nil || second == first {
			t.Fatalf("got %q, %v", second, err)
		}
		for _, wrong := range []shard.Version{"", first, "\n", "?", `"` + second + `"`, second + "\n"} {
			_, err := m.PutIf(ctx, "k", "3", wrong)
			wantError(t, err, shard.ErrChanged, false)
			wantError(t, m.DeleteIf(ctx, "k", wrong), shard.ErrChanged, false)
		}
		f.expect(2, "k", "2")
		if err := m.DeleteIf(ctx, "k", second); err != nil {
			t.Fatal(err)
		}
		wantError(t, m.DeleteIf(ctx, "k", second), shard.ErrChanged, false)
		wantError(t, m.DeleteIf(ctx, "k", "\n"), shard.ErrChanged, false)
		f.expect(1, "k", "")
	})
}

func TestAListingHasTheVersionOfAMergedValue(t *testing.T) {
	withFleet(t, 4, shard.Options[string]{Copies: 4, Merge: union}, func(t *testing.T, f *fleet) {
		f.Partition([]int{0, 1})
		synctest.Sleep(2 * time.Minute)
		f.put(0, "k", "a")
		f.put(2, "k", "b")
		f.Heal()
		f.settle()
		var listed shard.Entry[string]
		for e, err := range f.at(0).All(t.Context(), "") {
			if err != nil {
				t.Fatal(err)
			}
			listed = e
		}
		if listed.Value != "a b" || listed.Version != f.version(1, "k") {
			t.Fatalf("got %+v", listed)
		}
		if _, err := f.at(3).PutIf(t.Context(), "k", "c", listed.Version); err != nil {
			t.Fatal(err)
		}
	})
}

func TestExpiresTakesThePlaceOfATTL(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{TTL: time.Hour}, func(t *testing.T, f *fleet) {
		m, ctx, at := f.at(0), t.Context(), time.Now().Add(time.Minute).Truncate(time.Second)
		wantError(t, m.On(shard.Terms{TTL: time.Second, Expires: at}).Put(ctx, "k", "v"), hearsay.ErrTTL, false)
		if err := m.On(shard.Terms{Expires: at}).PutAll(ctx, numbered("k", 1, "v")); err != nil {
			t.Fatal(err)
		}
		if e, err := m.Entry(ctx, "k0"); !e.Expires.Equal(at) || err != nil {
			t.Errorf("got %+v, %v", e, err)
		}
		for _, past := range []time.Time{time.Now().Add(-time.Second), time.Unix(-1, 0)} {
			f.put(0, "k0", "v")
			if err := m.On(shard.Terms{Expires: past}).Put(ctx, "k0", "v"); err != nil {
				t.Fatal(err)
			}
			f.expect(1, "k0", "")
			if version, err := m.On(shard.Terms{Expires: past}).PutIf(ctx, "k0", "v", ""); version != "" || err != nil {
				t.Errorf("got %q, %v", version, err)
			}
		}
	})
}
