package timeline

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestEachKeyOfAnImportIsCountedOnceInASummaryThatCoversIt(t *testing.T) {
	for _, format := range []string{"k%d", "dir/k%d", "dir/sub/k%d", "dir/%d/name", "%d/name"} {
		withRig(t, func(r *rig) {
			const count = 1000
			var writes []hearsay.FactWrite
			for i := range count {
				writes = append(writes, hearsay.FactWrite{Key: fmt.Sprintf(format, i)})
			}
			writes = append(writes, hearsay.FactWrite{Key: "other/key"}) // in the last snapshot of the import
			_, _, err := r.cluster.Node(1).Facts("").PutAll(r.t.Context(), writes)
			check(r.t, err)
			synctest.Sleep(time.Minute)
			total, isOtherNamed := 0, false
			for _, e := range read(r.t, r.Timeline, Query{}).Entries {
				if !IsAboutKeys(&e.TimelineEntry) {
					continue
				}
				total += max(e.Changes, 1)
				isOtherNamed = isOtherNamed || e.Key == "other/key"
				isRight := strings.HasPrefix(format, e.Key) && e.Member == r.cluster.Node(1).Self().Name && e.Detail == "" && !e.First.After(e.Time)
				if e.Kind == api.KindKeysChanged && !isRight {
					t.Errorf("%s: the summary %+v", format, e)
				}
			}
			if hasOneFolder := format != "%d/name"; total != count+1 || isOtherNamed != hasOneFolder {
				t.Errorf("%s: %d changes, and the other key has an entry: %t", format, total, isOtherNamed)
			}
		})
	}
}

func TestAnImportTakesNoAllocationForEachKey(t *testing.T) {
	tl := load(Config{})
	b, before := batch{now: time.Now()}, new(hearsay.Fact)
	c := &hearsay.Change{Kind: hearsay.ChangeSet, Fact: hearsay.Fact{Time: b.now}}
	for i := range folders.burst {
		c.Fact.Key = fmt.Sprint("dir/", i)
		tl.noteKey(&b, before, c)
	}
	if allocations := testing.AllocsPerRun(100, func() { tl.noteKey(&b, before, c) }); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
