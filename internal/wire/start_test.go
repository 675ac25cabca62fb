package wire

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

// All releases must compute the same numbers.
func TestTheStartOfAnEpochIsFixed(t *testing.T) {
	first, last := [AnchorSize]byte{1}, [AnchorSize]byte{15: 1}
	for _, tt := range []struct {
		anchor [AnchorSize]byte
		epoch  member.Epoch
		want   uint64
	}{{first, 1, 730670786883}, {first, 2, 219517025848}, {last, 1, 87873965666}, {[AnchorSize]byte{}, 1, 0}} {
		if got := Start(tt.anchor, tt.epoch); got != tt.want {
			t.Errorf("%x in epoch %d: %d, want %d", tt.anchor, tt.epoch, got, tt.want)
		}
	}
}
