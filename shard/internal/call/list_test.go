package call

import (
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func TestAPageOfAnOlderOwnerIsSortedAndCut(t *testing.T) {
	page := func(keys string, size int) (items string) {
		for _, key := range strings.Fields(keys) {
			items += string(replica.NewItem(key, replica.Version{}, make([]byte, size)))
		}
		return items
	}
	for _, c := range []struct {
		size       int
		keys, next string
	}{{1, "a b c", "d"}, {sortedBytesMax / 3, "a b", "c"}, {2 * sortedBytesMax, "a", "b"}} {
		items, next, err := sortPage(page("c a b", c.size), "d")
		if items != page(c.keys, c.size) || next != c.next || err != nil {
			t.Errorf("%+v: got %d bytes, %q, %v", c, len(items), next, err)
		}
	}
	if _, _, err := sortPage(page("a", 1)[:5], ""); err == nil {
		t.Error("a truncated page has no error")
	}
}
