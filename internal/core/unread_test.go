package core

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestNothingIsRepeatedWhileItsAnswerMayBeUnread(t *testing.T) {
	for name, inputs := range map[string][]Input{
		"message":         {&Publish{Topic: "t"}},
		"confirmed write": {&Write{Change: facts.Change{Key: "k"}}, new(Confirm)},
	} {
		m, sent := withMembers(t, 3)
		for _, in := range append(inputs, Tick{}) {
			m.Step(sent, in)
		}
		now := sent
		relaysDuring := func(span time.Duration, unread func() time.Duration) (count int) {
			for end := now.Add(span); now < end; now = now.Add(10 * time.Millisecond) {
				if m.Overdue(now) {
					m.Step(now, &Unread{Waited: unread()})
				}
				count += datagramsWith(m.Step(now, Tick{}), wire.TypeRelay)
			}
			return count
		}
		if n := relaysDuring(900*time.Millisecond, func() time.Duration { return now.Sub(sent) }); n > 0 {
			t.Errorf("%s: %d more relays before the acks can have been read", name, n)
		}
		if relaysDuring(time.Second, func() time.Duration { return 20 * time.Millisecond }) == 0 {
			t.Errorf("%s: later datagrams keep it from being repeated", name)
		}
	}
}
