package estimate

import "testing"

func TestADatagramStaysOvertakenWhenAnOlderResponseComes(t *testing.T) {
	a := NewArrivals(period)
	a.OnResponse(at(110), at(100))
	a.OnResponse(at(120), at(20))
	check(t, "last round trip", a.LastTrip(), 100*ms)
	check(t, "an earlier datagram", a.Overtaken(at(50)), true)
	check(t, "a later datagram", a.Overtaken(at(150)), false)
	a.OnPromptStream(at(160))
	check(t, "after a ping on a stream", a.Overtaken(at(150)), true)
}

func TestANodeIsWithoutUDPIfItHasOnlyDetours(t *testing.T) {
	a := NewArrivals(period)
	check(t, "idle", a.WithoutUDP(at(0)), false)
	a.OnDatagram(at(0))
	a.OnDetour(at(0))
	check(t, "soon after a datagram", a.WithoutUDP(at(1999)), false)
	check(t, "two periods after it", a.WithoutUDP(at(2000)), true)
}
