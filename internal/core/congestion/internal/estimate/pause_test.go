package estimate

import "testing"

func TestAPauseCountsForOneToThreePeriods(t *testing.T) {
	p := NewPause(period)
	p.OnResume(at(0))
	check(t, "unanswered", p.Unanswered(at(999)), true)
	check(t, "recent after a period without datagrams", p.Recent(at(1000)), false)
	p.OnPrompt()
	check(t, "unanswered after a prompt response", p.Unanswered(at(0)), false)
	for millis := 0; millis < 3000; millis += 500 {
		p.OnDatagram(at(millis))
	}
	check(t, "recent while datagrams come", p.Recent(at(2999)), true)
	check(t, "recent after three periods", p.Recent(at(3000)), false)
}
