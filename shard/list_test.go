package shard_test

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func keysOf(t *testing.T, listing iter.Seq2[shard.Entry[string], error]) (keys []string) {
	t.Helper()
	for e, err := range listing {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, e.Key)
	}
	return keys
}

func TestAfterContinuesBehindAnyKey(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		longest := strings.Repeat("b", shard.KeyMax)
		keys := []string{"", "a", "a/", "a/\x00", "a/1", "a/10", "a/2", "a/\xff", "a0", longest, "c"}
		for _, key := range keys {
			f.put(0, key, strings.Repeat("v", 10_000)) // so that the first pages have one key
		}
		for _, m := range []*shard.Map[string]{f.at(1), f.connect(shard.Options[string]{})} {
			if got := keysOf(t, m.All(t.Context(), "")); !slices.Equal(got, keys) {
				t.Errorf("All yields %.8q", got)
			}
			for _, prefix := range []string{"", "a/", "d"} {
				for _, after := range append([]string{"a/11", "z", longest + "b", longest[1:] + "ab"}, keys...) {
					want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key <= after || !strings.HasPrefix(key, prefix) })
					if got := keysOf(t, m.After(t.Context(), prefix, after)); !slices.Equal(got, want) {
						t.Errorf("After(%q, %.8q) yields %.8q, want %.8q", prefix, after, got, want)
					}
				}
			}
		}
	})
}

func TestListingGoesOnWhileItsShardsMove(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		const keys = 400
		f.fill(keys, strings.Repeat("v", 2000))
		m := f.connect(shard.Options[string]{})
		var got []string
		for e, err := range m.All(t.Context(), "") {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, e.Key)
			switch len(got) {
			case 1, 2, 15:
				f.Add()
				time.Sleep(10 * time.Second)
			case 60:
				f.Crash(1)
			}
		}
		if !slices.IsSorted(got) || len(got) != keys || len(slices.Compact(got)) != keys {
			t.Errorf("All yields %q", got)
		}
	})
}

func TestListingGoesOnBehindPagesOfExpiredKeys(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for k := range 20 {
			if err := f.at(0).On(shard.Terms{TTL: time.Microsecond}).Put(t.Context(), fmt.Sprint(k), strings.Repeat("v", 10_000)); err != nil {
				t.Fatal(err)
			}
		}
		f.put(0, "last", "v")
		time.Sleep(time.Microsecond)
		if got := keysOf(t, f.at(0).All(t.Context(), "")); !slices.Equal(got, []string{"last"}) {
			t.Errorf("All yields %q", got)
		}
	})
}

func TestShortListingTakesOneRoundTrip(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(300, strings.Repeat("v", 100))
		time.Sleep(2 * time.Second) // until all members have sessions
		synctest.Wait()
		if took := elapsed(func() { keysOf(t, f.at(0).All(t.Context(), "29")) }); took != 2*time.Millisecond {
			t.Errorf("the listing takes %v", took)
		}
	})
}
