package httpapi

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
)

func TestAListInPartsHasTheTextOfTheWhole(t *testing.T) {
	for _, length := range []int{0, shapes.PartItems, shapes.PartItems + 1, 3 * shapes.PartItems} {
		for _, pretty := range []bool{false, true} {
			checks := slices.Repeat([]*catalog.Check{{ID: "one"}}, length)
			res, err := checksResult(new(ask), checks, 1, 0)
			check(t, err)
			body, texts, err := encoded.New(res.parts, encoded.Previous{}, encoded.Options{Pretty: pretty})
			check(t, err)
			want, err := encoded.JSON(shapes.Checks(checks), pretty)
			check(t, err)
			if got := bytes.Join(texts, nil); !bytes.Equal(got, want) || body.Size() != len(want) {
				t.Errorf("%d items, pretty %v: %d bytes in %d parts, want %d", length, pretty, len(got), len(texts), len(want))
			}
		}
	}
}
