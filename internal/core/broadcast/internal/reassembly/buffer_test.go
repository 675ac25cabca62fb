package reassembly

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestChunksAreJoinedInAnyOrderAndNeverChange(t *testing.T) {
	want := bytes.Repeat([]byte("abcdefg"), 20_000)
	chunks := slices.Collect(slices.Chunk(want, wire.ChunkSize))
	b := New(len(want))
	for _, i := range []int{4, 1, 0, 3, 2} {
		if b.Complete() || b.Has(i) || !b.Put(i, chunks[i]) {
			t.Fatalf("chunk %d is not missing", i)
		}
		if b.Put(i, []byte("other")) {
			t.Fatalf("chunk %d was stored twice", i)
		}
	}
	if !b.Complete() || !bytes.Equal(b.Content(), want) {
		t.Fatal("the content differs")
	}
}

func TestMissingChunksAreListedUpToTheLimit(t *testing.T) {
	b := New(10 * wire.ChunkSize)
	b.Put(2, nil)
	want := wire.AppendRun(wire.AppendRun(nil, 0, wire.Run{To: 2}), 2, wire.Run{After: 3, To: 6})
	if got, count := b.AppendMissing(nil, 5); count != 5 || !bytes.Equal(got, want) {
		t.Fatalf("%d chunks in %x, want 5 in %x", count, got, want)
	}
}
