package swim

import (
	"reflect"
	"testing"
)

// TestSizeOfAnEntry keeps the memory of a member small: each node has an entry for every other.
func TestSizeOfAnEntry(t *testing.T) {
	if size := reflect.TypeFor[entry]().Size(); size > 80 {
		t.Errorf("an entry takes %d bytes, want 80 at most; what few members need belongs in problems", size)
	}
}
