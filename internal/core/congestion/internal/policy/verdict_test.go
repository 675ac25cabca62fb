package policy

import "testing"

func TestOnlyADeficitBeginsAVerdict(t *testing.T) {
	v := NewVerdict(period)
	v.OnSurge(at(0), period)
	v.OnHeldBack(at(0), 0)
	check(t, "evidence after a surge", v.HasFreshEvidence(at(0)), true)
	check(t, "verdict after a surge", v.Holds(at(0)), false)
	v.OnDeficit(at(0), 0)
	v.OnDeficit(at(0), 0)
	check(t, "verdict after a deficit", v.Holds(at(0)), true)
	check(t, "notifies without a measurement", v.Notifies(at(0)), false)
	v.Reset()
	check(t, "fallbacks", v.Fallbacks(), 2)
}

func TestAVerdictOutlastsItsEvidenceWhileMessagesWait(t *testing.T) {
	v := NewVerdict(period)
	v.OnDeficit(at(0), 0)
	check(t, "holds if nothing waits", v.Holds(at(10_000)), false)
	v.OnHeldBack(at(9000), 0)
	check(t, "throttles", v.Throttles(at(10_000)), true)
	check(t, "fresh evidence", v.HasFreshEvidence(at(10_000)), false)
	v.Acquit()
	check(t, "throttles after an acquittal", v.Throttles(at(10_000)), false)
}
