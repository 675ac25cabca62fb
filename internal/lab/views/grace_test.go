package views

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// followGrace keeps a second ring, which has the story's grace period, and checks each of its changes.
func (p *program) followGrace(follow follower) {
	if p.w.grace == 0 {
		return
	}
	dropped := map[member.NodeID]hearsay.Member{}
	p.graced = follow(ring.Options{Tokens: ringOptions.Tokens, Grace: p.w.grace}, func(before, after *ring.Ring) {
		for _, was := range before.Members() {
			m, known := p.LookupID(was.ID)
			is, stays := after.Member(was.ID)
			switch {
			case !known:
			case !stays && (p.mustBeKept(&m, was) || (m.Live() && !m.Flapping)) && was.Weight != ring.WeightNormal:
				p.breach("a member keeps its keys during its grace period", m.Name, "is", m.State, "for", p.Now().Sub(m.Since))
			case !stays:
				dropped[m.ID] = m
			case is.Zone != was.Zone && was.Zone != "":
				p.breach("a member keeps its zone during its grace period", m.Name, "is in", is.Zone)
			}
		}
		for id, was := range dropped {
			m, _ := p.LookupID(id)
			if _, isBack := after.Member(id); isBack {
				delete(dropped, id)
				if !m.Live() && m.Epoch == was.Epoch && m.Incarnation == was.Incarnation {
					p.breach("a grace period puts no member back", m.Name, "is", m.State)
				}
			}
		}
	})
}

func (p *program) isInGrace(m *hearsay.Member) bool {
	return !m.Live() && m.Standing != member.Replaced && p.Now().Sub(m.Since) < p.w.grace
}

// mustBeKept reports whether a member is in its grace period, and no exception applies. A node that has held a member
// through a partition may have counted the period from a false death.
func (p *program) mustBeKept(m *hearsay.Member, was ring.Member) bool {
	wasHeld := was.State == member.Suspect && m.State == member.Left && p.w.wentAroundCut(m.ID)
	return p.isInGrace(m) && !p.wentAfterNamesake(m, -10*time.Second, 10*time.Second) && !wasHeld
}

// wentAfterNamesake reports whether a member went between two times after another member of the same name.
func (p *program) wentAfterNamesake(m *hearsay.Member, least, most time.Duration) bool {
	return slices.ContainsFunc(p.Members(), func(other hearsay.Member) bool {
		later := m.Since.Sub(other.Since)
		return other.Name == m.Name && other.ID != m.ID && !other.Live() && later > least && later < most
	})
}

// compareGrace checks that the grace period only adds members to the plain ring, and only for its time.
func (p *program) compareGrace(all *differences) {
	if p.graced == nil {
		return
	}
	plain := p.keeper.Ring()
	listed := slices.DeleteFunc(slices.Clone(p.graced.Ring().Members()), func(on ring.Member) bool {
		_, isListed := plain.Member(on.ID)
		m, _ := p.LookupID(on.ID)
		return !isListed && on.State == member.Suspect && (m.Abandoned || p.isInGrace(&m))
	})
	all.compare("a grace period adds only suspects that have just gone", p, describe(plain.With(listed)), describe(plain))
}

// wentAroundCut reports whether a partition may have kept some nodes from learning in time that a member had gone, or that
// it was still running. The partition then began before the nodes agreed on its end, or ended too late for them to agree before.
func (w *world) wentAroundCut(id member.NodeID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for cut := range slices.Chunk(w.cutTimes, 2) {
		if at, hasStopped := w.stopped[id]; hasStopped && at > cut[0]-ringsAgree && (len(cut) == 1 || at < cut[1]+ringsAgree) {
			return true
		}
	}
	return false
}

// checkGraces checks that all nodes keep the same members, with the exceptions of package ring.
func (w *world) checkGraces(flapping map[member.NodeID]bool) {
	if w.grace == 0 {
		return
	}
	disputed := func(on ring.Member) bool {
		return flapping[on.ID] || slices.ContainsFunc(w.ready(), func(p *program) bool {
			m, _ := p.LookupID(on.ID)
			sinceEnd := p.Now().Sub(m.Since) - w.grace
			hasJustEnded := sinceEnd >= 0 && sinceEnd < ringsAgree
			isCloseCall := p.wentAfterNamesake(&m, 9500*time.Millisecond, 10*time.Second)
			return !m.Live() && (hasJustEnded || isCloseCall || (sinceEnd < 0 && w.wentAroundCut(on.ID)))
		})
	}
	var want string
	for i, p := range w.ready() {
		r := p.graced.Ring()
		got := describe(r.With(slices.DeleteFunc(slices.Clone(r.Members()), disputed)))
		if i == 0 {
			want = got
		} else if got != want {
			p.breach("all nodes have one ring during a grace period", got, "want", want)
		}
	}
}
