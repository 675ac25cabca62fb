package estimate

import "testing"

func TestALoadIsHeavyOnlyAboveTheRateOfTheSlowestLink(t *testing.T) {
	for bytes, heavy := range map[int]bool{loadRate / 10: false, loadRate / 9: true} {
		l := NewLoad(period)
		for tenth := range 200 {
			l.OnSent(at(100*tenth), bytes-pieceOverhead)
		}
		check(t, "heavy", l.Heavy(at(20_000)), heavy)
		check(t, "heavy ten periods later", l.Heavy(at(30_000)), false)
	}
}
