package estimate

import "testing"

func TestOnlyAPeersOwnResponseEndsItsTimeouts(t *testing.T) {
	s := NewSilence(period)
	var silent, other Path
	check(t, "the first loss opens a round", s.OnLoss(at(0), &silent, 10*ms), true)
	check(t, "a loss within the timeout does", s.OnLoss(at(9), &silent, 10*ms), false)
	for range muteResponses {
		check(t, "mute too early", s.IsMute(&silent), false)
		s.OnResponse(&other)
	}
	check(t, "mute", s.IsMute(&silent), true)
	s.OnResponse(&silent)
	check(t, "timeouts after its response", silent.Timeouts(), 0)
}

func TestACommonSilenceSuggestsAQueueWhileDatagramsCome(t *testing.T) {
	s := NewSilence(period)
	for range 2 {
		check(t, "a probing datagram is lost", s.OnOverdue(at(10), at(0), 10*ms), true)
		s.OnLoss(at(10), new(Path), 10*ms)
	}
	check(t, "a third datagram is lost", s.OnOverdue(at(10), at(0), 10*ms), false)
	check(t, "without datagrams", s.SuggestsQueue(at(50)), false)
	s.OnDatagram(at(50))
	check(t, "with datagrams", s.SuggestsQueue(at(50)), true)
	check(t, "after a period", s.SuggestsQueue(at(1000)), false)
}
