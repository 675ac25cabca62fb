package seal

import (
	"reflect"
	"testing"
)

// A node keeps one value of each of these types per peer, and may have thousands of peers.
func TestPeersAreSmall(t *testing.T) {
	for _, tt := range []struct {
		of   reflect.Type
		most uintptr
	}{
		{reflect.TypeFor[peer](), 112},
	} {
		if got := tt.of.Size(); got > tt.most {
			t.Errorf("%s has %d bytes, want up to %d", tt.of, got, tt.most)
		}
	}
}
