//go:build !costs

package play

import "testing"

func TestNoOtherDeliveryMakesUpForALoss(t *testing.T) {
	var l ledger
	l.expect(2, 2)
	l.deliver(2, 0)
	l.deliver(2, 0)
	l.deliver(1, 1) // of a message whose call failed
	if l.complete() {
		t.Error("complete without the second reader")
	}
	if got := l.settle(); got != 2 {
		t.Errorf("a loss and a duplicate count as %d", got)
	}
}
