package apitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// closeAfterWrites lets one of some nodes write values of the given sizes, and closes it after a pause. It returns the
// fewest and the most of them that another member has in the end.
func closeAfterWrites(t *testing.T, nodes int, sizes []int, pause time.Duration) (fewest, most int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		all := newVirtual(t).cluster(nodes)
		time.Sleep(10 * time.Second) // the streams of the joins are closed
		for i, size := range sizes {
			if _, err := all[0].Facts("").Put(t.Context(), fmt.Sprint(i), strings.Repeat("v", size)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the node sends what it may
		}
		time.Sleep(pause)
		closeNode(t, all[0])
		time.Sleep(20 * time.Second)
		var counts []int
		for _, n := range all[1:] {
			counts = append(counts, len(slices.Collect(n.Facts("").All())))
		}
		fewest, most = slices.Min(counts), slices.Max(counts)
	})
	return fewest, most
}

// The writes wait for the pace of batches, for the window, or, after a round trip, for a stream.
func TestSmallWritesGetOutBeforeAClose(t *testing.T) {
	for _, c := range []struct{ nodes, writes, size int }{{2, 60, 10}, {2, 20, 900}, {4, 500, 10}} {
		for _, pause := range []time.Duration{0, 2500 * time.Microsecond, 4500 * time.Microsecond} {
			if got, _ := closeAfterWrites(t, c.nodes, slices.Repeat([]int{c.size}, c.writes), pause); got != c.writes {
				t.Errorf("%+v, closed after %v: a member has %d", c, pause, got)
			}
		}
	}
}

func TestCloseSendsNoWriteThatFollowsALostOne(t *testing.T) {
	small := slices.Repeat([]int{10}, 30)
	if fewest, most := closeAfterWrites(t, 3, slices.Concat(small, []int{5000}, small), 0); fewest != len(small) || most != fewest {
		t.Errorf("the members have %d to %d writes, want the %d before the large one", fewest, most, len(small))
	}
}
