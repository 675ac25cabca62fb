package swarm

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
)

// departures checks that members which are dead or have left are forgotten in time, and that a
// goodbye is heard.
type departures struct {
	*play
	roster *roster

	gone  map[[2]int]moment // since when a node lists another as dead or left
	acked []int             // confirmations of each slot's goodbye
}

// moment is a time of the cluster, and of the clock of a node, which may have been stopped or set
// since.
type moment struct{ at, own time.Duration }

func (d *departures) momentOf(slot int) moment { return moment{d.c.Now(), d.c.Clock(slot)} }

// since returns how long ago another moment was, by the clock that shows the shorter time.
func (m moment) since(other moment) time.Duration { return min(m.at-other.at, m.own-other.own) }

// started forgets what a node knew in an earlier life.
func (d *departures) started(slot int) {
	for about := range d.acked {
		delete(d.gone, [2]int{slot, about})
	}
}

// stepped follows the events of a node.
func (d *departures) stepped(slot int, out *core.Output) {
	for i := range out.Events {
		d.note(slot, &out.Events[i])
	}
}

func (d *departures) note(slot int, e *core.Event) {
	about := d.roster.indexOf(e.ID)
	switch e.Kind {
	case effect.MemberDied, effect.MemberLeft:
		d.gone[[2]int{slot, about}] = d.momentOf(slot)
	case effect.MemberForgotten, effect.MemberJoined, effect.MemberRefuted, effect.MemberUpdated:
		delete(d.gone, [2]int{slot, about}) // as old news it may come back without an event
	case effect.LeaveAcked:
		d.acked[slot] = e.Count
	}
}

// keepsNobody checks that the core forgets dead members, and those that have left, when their
// retention is over (M5).
func (d *departures) keepsNobody(nodes []int) bool {
	timing := d.s.config().timing
	slack := 2*timing.HealPeriod + 30*time.Second + d.s.backlog() // nodes check that once in a heal period
	for _, slot := range nodes {
		m := d.c.Machine(slot)
		for i := range m.Len() {
			v := m.Member(i)
			retention := max(timing.DeadRetention, timing.ForgetDeadAfter)
			switch v.Claim.State {
			case member.Left:
				retention = timing.LeftRetention
			case member.Dead:
			default:
				continue
			}
			since, known := d.gone[[2]int{slot, d.roster.indexOf(v.ID)}]
			d.checker.Noted(check.M5)
			if kept := d.momentOf(slot).since(since); known && kept > retention+slack {
				d.checker.Fail(check.M5, slot, "%s is gone and listed for %v, to be forgotten after %v", d.roster.who(d.roster.indexOf(v.ID)), kept, retention)
				return false
			}
		}
	}
	return true
}

// partsWithOne makes a node of the core leave, and checks that the others hear and confirm its
// goodbye at once (L7).
func (d *departures) partsWithOne(nodes []int) {
	if len(nodes) < 2 {
		return
	}
	leaver := nodes[draw.Mix(uint64(d.s.Seed)^2)%uint64(len(nodes))]
	d.acked[leaver] = 0
	in := new(core.Leave)
	d.oracle.Disturbed(time.Hour)
	d.c.Step(leaver, in)
	heard := func() bool {
		for _, slot := range nodes {
			if slot != leaver && d.c.StateOf(slot, leaver) != member.Left {
				return false
			}
		}
		return d.acked[leaver] > 0
	}
	timing := d.s.config().timing
	limit := 10*time.Second + 20*timing.GossipInterval + 4*timing.SyncInterval + d.s.backlog()
	if d.await(limit, heard) {
		d.checker.Noted(check.L7)
		return
	}
	if d.goesOn() {
		d.checker.Fail(check.L7, leaver, "its graceful leave of %v is confirmed by %d of %d, or unknown to some", limit, d.acked[leaver], in.Asked)
	}
}
