package policy

import "testing"

func TestDrainsFollowTheWallClock(t *testing.T) {
	d := NewDrain(period)
	d.SetWall(at(0), int64(DrainEvery-700*ms))
	check(t, "before the moment", d.Advance(at(699)), false)
	check(t, "at the moment", d.Advance(at(700)), true)
	check(t, "after the moment", d.Advance(at(701)), false)
	d.OnLeave(at(800))
	check(t, "while the node leaves", d.Advance(at(4700)), false)
}

func TestOnlyAnUndisturbedDrainShowsThatADelayRemains(t *testing.T) {
	for name, tt := range map[string]struct {
		event   func(*Drain)
		remains bool
	}{
		"nothing happens":          {func(*Drain) {}, true},
		"an early ping is as late": {func(d *Drain) { d.OnLate(at(500), 300*ms) }, true},
		"the delay falls":          {func(d *Drain) { d.OnLate(at(500), 200*ms) }, false},
		"a response is prompt":     {(*Drain).OnPrompt, false},
		"streams still deliver":    {func(d *Drain) { d.OnInFlight(at(500)) }, false},
		"repairs go on":            {func(d *Drain) { d.OnLateRepair(at(500)) }, false},
		"a peer has a deficit":     {func(d *Drain) { d.OnNotice(at(500)) }, false},
		"an acquittal was wrong": {func(d *Drain) {
			d.OnAcquittal(at(0))
			d.OnDeficit(at(0), 300*ms)
		}, false},
	} {
		d := NewDrain(period)
		d.Begin(at(0), 300*ms)
		tt.event(&d)
		check(t, name, d.OnLate(at(1000), 300*ms), tt.remains)
	}
}
