package congestion

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestRulesOfBlockedUDP(t *testing.T) {
	rules{
		"the pause of scouts ends when datagrams stop": func(r *rig) bool {
			r.delay()
			r.SpendScout(r.now)
			r.pass(ms)
			r.OnDatagram(r.now)
			r.OnTimeout(r.now, peer(1), r.now)
			paused := r.Scouts.Deadline() == member.Never
			r.pass(time.Second)
			r.OnTimeout(r.now, peer(1), r.now)
			return paused && r.Scouts.Deadline() != member.Never
		},
		"a scout leaves the window small after a deficit": func(r *rig) bool {
			r.overload()
			return r.OnScoutAnswer(r.now.Add(5*ms), r.now.Add(ms)) && r.State(r.now) >= Congested
		},
	}.check(t)
}
