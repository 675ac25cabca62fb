package swim

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// askHelpers asks a few members to probe the target (SWIM section 3.1), and tells them how
// long an answer is of use.
func (pr *prober) askHelpers(now member.Time) {
	p := &pr.probe
	for _, e := range pr.helpers(p.target) {
		pr.send.open(e, effect.Datagram)
		pr.send.pingReq(p.seq, p.target, p.next.Sub(now))
		p.asked++
	}
}

// skipsHelpers reports whether the probe ends after its second ping. Behind a long queue, helpers would take two more round
// trips to say what the witnesses say.
func (pr *prober) skipsHelpers(now member.Time) bool {
	queued := pr.cfg.Congestion.Standing(now) >= pr.cfg.Timing.ProbePeriod/2 || pr.backlog.Running(now)
	return pr.probe.stage == repeated && !pr.probe.late && queued
}

// onNack counts a helper that is healthy and got no answer from the target. It reports false
// for a nack that does not belong to the probe under way.
func (pr *prober) onNack(n *wire.Nack) bool {
	p := &pr.probe
	if p.stage != indirect || n.Seq != p.seq || p.nacks >= p.asked {
		return false
	}
	p.nacks++
	return true
}

// helpers returns random live members that are to probe the target, from as many
// zones as possible: those of one zone may all be behind the same fault. The result
// is valid until the next call.
func (pr *prober) helpers(target *entry) []*entry {
	fit := func(e *entry) bool { return e != target && e.state == member.Alive }
	chosen := pr.chosen[:0]
	pr.table.eachRandom(pr.cfg.Timing.Helpers, fit, func(e *entry) { chosen = append(chosen, e) })
	pr.chosen = chosen
	for i, e := range chosen {
		if !pr.inZoneOf(e, chosen[:i]) {
			continue
		}
		pr.table.eachRandom(1, func(e *entry) bool {
			return fit(e) && pr.zone(e) != "" && !pr.inZoneOf(e, chosen)
		}, func(e *entry) { chosen[i] = e })
	}
	return chosen
}

// inZoneOf reports whether a member is known to share its zone with one of others.
func (pr *prober) inZoneOf(e *entry, others []*entry) bool {
	zone := pr.zone(e)
	for _, other := range others {
		if zone != "" && pr.zone(other) == zone {
			return true
		}
	}
	return false
}

// zone returns the zone of a member; "" if that is not known.
func (pr *prober) zone(e *entry) string {
	if pr.cfg.Zone == nil {
		return ""
	}
	return pr.cfg.Zone(e.ID())
}
