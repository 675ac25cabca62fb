package replica

import (
	"bytes"
	"io"
	"maps"
	"testing"
)

// Each form of a query reads the input as its answer. A copy that results must join, and travel on unchanged.
func FuzzImportIntoACopy(f *testing.F) {
	own := New().after(1, write{1, 1, "kept", "v"}, write{1, 2, "deleted", "v"})
	theirs := own.after(1, write{1, 3, "deleted", ""}, write{1, 4, "new", "v"})
	queries := []Query{{}, {Since: own.Seen}, {Since: own.Seen, Dots: true}}
	for _, q := range queries {
		stream, _ := io.ReadAll(theirs.Export(q))
		f.Add(stream)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, q := range queries {
			r, err := Import(bytes.NewReader(b), q, own.Clone())
			if err != nil {
				continue
			}
			own.Clone().Join(r)
			whole := Query{}
			again, err := Import(r.Export(whole), whole, nil)
			if err != nil || !maps.Equal(again.Seen, r.Seen) || !maps.Equal(again.dedups, r.dedups) {
				t.Fatalf("the copy %+v has become %+v; error %v", r, again, err)
			}
			for item := range again.Changes(r) {
				t.Errorf("the key %q has changed", item.Key())
			}
		}
	})
}
