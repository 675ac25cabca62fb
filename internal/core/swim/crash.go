package swim

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// crashes tells dead members whose process has ended from those that may run behind a partition.
// A crash is proven if the member is dead and its host has refused the streams of two members,
// before or after the verdict. One is not enough, since its own firewall may refuse them, unless
// no other member is left. Refusals prove nothing about a member that has outlived some; see
// entry.shielded.
//
// The proof spreads as a rumor, and goes with the record wherever that is sent. A member that
// misses both is refused itself when it tries the dead member again; see heal.go. The proof holds
// for one incarnation, so it ends when the member is back.
type crashes struct {
	cfg     *Config
	table   *table
	send    *sender
	payload *payload
}

// hasCrashed reports whether a member is dead, and its crash proven.
func (e *entry) hasCrashed() bool { return e.state == member.Dead && e.ended }

// lacksProof reports whether a member is dead, and refusals would prove a crash.
func (e *entry) lacksProof() bool { return e.state == member.Dead && !e.ended && !e.shielded }

// onDeath takes over the refusals of a suspicion that has ended with a death. refuser is one of the
// members that were refused, or zero; confirmed says that there were enough of them.
func (c *crashes) onDeath(e *entry, refuser member.NodeID, confirmed bool) {
	e.refuser = refuser
	if confirmed && e.lacksProof() {
		e.ended = true // the event of the death tells it
		c.send.spreadCrash(e)
	}
}

// onGone is called when a member has died or left. If it was the last other one, the refusals that
// nobody has confirmed become proofs.
func (c *crashes) onGone() {
	if c.table.Live() > 1 {
		return
	}
	for _, e := range c.table.gone {
		if e.lacksProof() && !e.refuser.IsZero() {
			c.prove(e)
		}
	}
}

// addRefuser notes that the host of a dead member has refused a stream of another one.
func (c *crashes) addRefuser(e *entry, by member.NodeID) {
	confirmed := !e.refuser.IsZero() && e.refuser != by
	e.refuser = by
	if confirmed || c.table.Live() <= 1 {
		c.prove(e)
	}
}

// prove tells the application and all members that a dead member has crashed.
func (c *crashes) prove(e *entry) {
	e.ended = true
	c.report(e)
	c.send.spreadCrash(e)
}

func (c *crashes) report(e *entry) {
	c.cfg.Out.Report(effect.Event{Kind: effect.MemberCrashed, ID: e.ID(), Name: e.Name(), Claim: e.claim()})
}

// onRefused handles a stream of this node that the host at an address has refused, and reports
// whether that is the address of a dead member. If the refusal is the first one, other members are
// asked to try, too.
func (c *crashes) onRefused(addr netip.AddrPort) (dead bool) {
	taken := c.isTaken(addr)
	for _, e := range c.table.gone {
		if e.state != member.Dead || e.Addr() != addr {
			continue
		}
		if e.lacksProof() && taken {
			return false // a firewall may refuse it; those who tried the dead member there would blame their path to the live one
		}
		dead = true
		if e.lacksProof() {
			c.addRefuser(e, c.table.self.ID())
		}
		if e.lacksProof() {
			c.askOthers(e)
		}
	}
	return dead
}

// isTaken reports whether a member that is alive has an address.
func (c *crashes) isTaken(addr netip.AddrPort) bool {
	return slices.ContainsFunc(c.table.live, func(e *entry) bool { return e.state == member.Alive && e.Addr() == addr })
}

// askOthers tells a few members that the host of a dead one refuses this node. They answer with
// the proof if they have it.
func (c *crashes) askOthers(e *entry) {
	alive := func(other *entry) bool { return other.state == member.Alive }
	c.table.eachRandom(refusersNeeded, alive, func(other *entry) {
		c.send.open(other, effect.Datagram)
		c.send.refusal(e, c.table.self.ID())
	})
}

// onProof handles the report that a member has crashed. It is no verdict: if it comes first, it is
// kept until the member is dead here, too, or has refuted.
func (c *crashes) onProof(via effect.Peer, e *entry) {
	if e.ended || e.shielded {
		return
	}
	e.ended = true
	if e == c.payload.foundGone { // its death was neither reported nor spread
		return
	}
	if e.state == member.Dead {
		c.report(e)
	}
	if e.state != member.Alive && via.Lane == effect.Datagram {
		c.send.spreadCrash(e)
	}
}

// proof returns the message which says that a member has crashed.
func (s *sender) proof(e *entry) *wire.Refusal {
	s.refusals = wire.Refusal{Subject: e.ID(), Claim: deadIn(e.claim()), Accuser: s.cfg.ID}
	return &s.refusals
}

// crash adds the proof that a member has crashed, if there is one. It must follow the record.
func (s *sender) crash(e *entry) {
	if e.hasCrashed() {
		s.cfg.Out.Add(s.proof(e))
	}
}

// spreadCrash makes it a rumor that a member has crashed.
func (s *sender) spreadCrash(e *entry) {
	s.cfg.Out.Spread(effect.RumorKey{Kind: effect.Refusal, Subject: e.ID()}, s.proof(e))
}
