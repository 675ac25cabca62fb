package route

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// dials follows a peer to which this node could not connect. If a firewall blocks one direction, pings
// are answered whenever the peer has a stream open, so only further knocks show that the fault lasts.
type dials struct {
	failures int         // in a row
	since    member.Time // of the first one
	due      member.Time // of the next knock, or of the end of the wait for its failure
	knocked  bool        // the last knock has not failed so far
}

const (
	// knockAgain is the pause between those knocks. The driver reports a failure within it.
	knockAgain = 4 * time.Second
	// dialFailuresMax is after how many failures the fault is reported.
	dialFailuresMax = 3
)

// Refuses reports whether dials to a member have failed again and again while its datagrams arrived.
func (r *Router) Refuses(id member.NodeID) bool {
	p := r.byID[id]
	return p != nil && p.firewalled
}

func (p *path) onDialFailed(now member.Time) {
	d := &p.dials
	switch {
	case !p.judgeable(now) || p.datagram.health != working:
		*d = dials{}
	case d.failures == 0:
		*d = dials{failures: 1, since: now, due: now.Add(knockAgain)}
		p.wake(d.due)
	case d.knocked:
		d.failures, d.knocked = min(d.failures+1, dialFailuresMax), false
		p.firewalled = p.firewalled || d.failures == dialFailuresMax
	}
}

func (p *path) tickDials(now member.Time) {
	d := &p.dials
	switch {
	case d.failures == 0:
	case now < d.due:
		p.wake(d.due)
	case d.knocked:
		*d = dials{}
	default:
		d.knocked, d.due = true, now.Add(knockAgain)
		p.knock()
		p.wake(d.due)
	}
}

func (p *path) knock() {
	p.open(effect.Stream)
	p.r.cfg.Out.Last().Use = effect.Knock
}
