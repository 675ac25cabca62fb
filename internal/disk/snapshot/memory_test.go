package snapshot_test

import (
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
)

func TestARecordDoesNotKeepItsFileInMemory(t *testing.T) {
	const count, size = 100, 40_000
	path := t.TempDir()
	open := func() (*snapshot.Log, []snapshot.Record) {
		l, records, _, err := snapshot.OpenLog(snapshot.OS(), path, identity)
		if err != nil {
			t.Fatal(err)
		}
		return l, records
	}
	l, _ := open()
	some := slices.Values(slices.Repeat([]snapshot.Record{{Type: 1, Payload: make([]byte, size)}}, count))
	if err := errors.Join(l.Save(some), l.Append(some), l.Close()); err != nil {
		t.Fatal(err)
	}
	before := heap.Held()
	l, records := open()
	defer l.Close()
	clear(records[1 : 2*count-1])
	if held := int64(heap.Held() - before); held > count*size/4 {
		t.Errorf("one record of each file holds %d bytes", held)
	}
	runtime.KeepAlive(records)
}
