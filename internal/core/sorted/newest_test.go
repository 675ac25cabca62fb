package sorted

import (
	"fmt"
	"testing"
)

func TestTheNewestEditionIsFoundWithoutAScan(t *testing.T) {
	const count = 30_000
	for _, stride := range []int{1, count - 1, 7919} { // ascending, descending and scattered
		var m Map[*item]
		for i := range count {
			Edit(&m).Set(&item{fmt.Sprintf("a/%05d", i*stride%count), i})
		}
		want := m.Edition()
		Edit(&m).Set(&item{"b", 0})
		seen := 0
		got := m.Snapshot().NewestBy("a/", func(_ *item, edition uint64) uint64 { seen++; return edition })
		if got != want || seen > count/50 {
			t.Errorf("stride %d: edition %d after a look at %d items, want %d", stride, got, seen, want)
		}
	}
}
