package httpapi

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

func TestAListInPartsHasTheTextOfTheWhole(t *testing.T) {
	for _, length := range []int{0, listPart, listPart + 1, 3 * listPart} {
		for _, pretty := range []bool{false, true} {
			checks := slices.Repeat([]*catalog.Check{{ID: "one"}}, length)
			res, err := checksResult(new(ask), checks, 1, 0)
			check(t, err)
			var e encoded
			check(t, e.encode(&res, pretty))
			want, err := encode(checkShapes(checks), pretty)
			check(t, err)
			if got := bytes.Join(e.texts, nil); !bytes.Equal(got, want) || e.size != len(want) {
				t.Errorf("%d items, pretty %v: %d bytes in %d parts, want %d", length, pretty, len(got), len(e.texts), len(want))
			}
		}
	}
}
