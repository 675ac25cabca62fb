package estimate

import "testing"

func TestAcksThatAreSpreadOverTwiceTheTimeDeliverHalf(t *testing.T) {
	var r rate
	for piece := range 120 {
		r.onSent(at(piece / 10 * 20))
	}
	r.onAcked(at(320), 1, at(20), true)
	r.onAcked(at(320), 49, 0, false)
	s, _ := r.onAcked(at(520), 1, at(120), true)
	check(t, "sample", s, RateSample{sent: 50, delivered: 25, growth: 100 * ms})
}
