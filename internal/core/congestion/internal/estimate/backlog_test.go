package estimate

import "testing"

func TestABacklogNeedsLateStreamsToTwoPeers(t *testing.T) {
	b := NewBacklog(period)
	check(t, "one peer", b.OnLate(at(0), from(1, 9*period), 4), false)
	check(t, "two peers", b.OnLate(at(0), from(2, 9*period), 4), true)
	check(t, "end", b.Until(), at(20_000))
	b.OnPrompt(at(1000))
	check(t, "end after a prompt response", b.Until(), at(11_000))
	b.OnBroken()
	check(t, "recent after the streams broke", b.Recent(at(1000)), false)
}

func TestSilenceProlongsABacklogOnlyForALimitedTime(t *testing.T) {
	for idleLink, want := range map[bool]int{false: silentPeriods, true: 20} {
		b := NewBacklog(period)
		check(t, "silence counts without a backlog", b.ExplainsSilence(at(0), idleLink), false)
		b.OnLate(at(0), from(1, 5*period), 1)
		periods := 0
		for ; periods < 1000 && b.ExplainsSilence(at(1000*periods), idleLink); periods++ {
			b.OnOverdue(at(1000*periods), from(1, 5*period), 1, false)
		}
		check(t, "periods", periods, want)
	}
}
