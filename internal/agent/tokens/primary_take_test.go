package tokens

import (
	"slices"
	"testing"
)

func TestAnOldListDoesNotEmptyABucket(t *testing.T) {
	var c copier
	var empty [buckets]bucket
	c.buckets[7] = bucket{Sum: "01", Records: []feedRecord{{Key: "token/new"}}}
	if wanted := c.take(&empty, true); !slices.Equal(wanted, []byte{7}) || c.buckets[7].Records == nil {
		t.Errorf("after a blocking query: wants %v, has %v", wanted, c.buckets[7])
	}
	if wanted := c.take(&empty, false); len(wanted) != 0 || c.buckets[7].Records != nil {
		t.Errorf("after a read: wants %v, has %v", wanted, c.buckets[7])
	}
}
