package estimate

import "testing"

func TestAQueueStandsOnlyIfSeveralPeersAreLate(t *testing.T) {
	q := NewQueue(at(0), period)
	q.OnLate(at(300), from(1, 300*ms), 4)
	check(t, "one peer", q.OnLate(at(2000), from(1, 300*ms), 4), false)
	check(t, "two peers", q.OnLate(at(2100), from(2, 400*ms), 4), true)
	check(t, "least round trip", q.Least(), 300*ms)
	q.OnPrompt(at(2200))
	check(t, "all late after a prompt response", q.AllLate(), false)
}

func TestAQueueStandsOnlyAfterThereWasTimeForAPromptResponse(t *testing.T) {
	q := NewQueue(at(0), period)
	check(t, "first response after an idle time", q.OnLate(at(9000), from(1, 300*ms), 1), false)
	check(t, "a round trip later", q.OnLate(at(9300), from(1, 300*ms), 1), true)
}

func TestAPersistentQueueCountsForAtLeastAPeriod(t *testing.T) {
	q := NewQueue(at(0), period)
	q.OnPersistent(at(0))
	q.OnPrompt(at(999))
	check(t, "delayed within the period", q.Delayed(at(999)), true)
	q.OnPrompt(at(1000))
	check(t, "delayed after it", q.Delayed(at(1000)), false)
	check(t, "remembered for 30 periods", q.WasDelayed(at(29_999)), true)
	check(t, "remembered for longer", q.WasDelayed(at(30_000)), false)
}
