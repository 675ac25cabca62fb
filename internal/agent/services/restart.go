package services

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// A node drops a member's metadata as soon as it hears of the member's next run, and the new metadata arrives a moment
// later. If an agent restarts before it is declared dead, its services have most likely kept running, so the catalog
// shows what the former run has published until the new metadata is here.
//
// The new run may have no services. So an agent that restarts publishes [VersionKey] after its services, and that key
// ends the wait. The restart does not make the former results more credible: a host that was in doubt stays so meanwhile, and
// one that was dead loses them at once.

// formerRunMax is how long the services of a former run stay at most. The new run may be no agent, or hang in its start.
const formerRunMax = 30 * time.Second

// restart is the state of a host from the first sign of its next run until the first value of that run is shown.
// The node may be ahead of its events meanwhile, so those are checked against the metadata that it has now.
type restart struct {
	limit timer // is set for all that time
	// showsFormer is set while the new metadata has not arrived. reach is then the best that the host's reach can be.
	showsFormer bool
	reach       reach
}

func (r *restart) isUnderWay() bool { return !r.limit.at.IsZero() }

// noteRestart begins a restart if m is the next run of a host's agent. It must be called before the host is updated.
func (s *members) noteRestart(c Cluster, h *host, m *view.Member) {
	hasRestarted := m.Epoch > h.node.Created && m.Live() && !m.Self
	r, id := &h.restart, m.ID
	if !hasRestarted || h.version == "" || h.reach == missing || r.showsFormer {
		return
	}
	// If the metadata has come with the news of the restart, the node reports only the keys that differ, which may be none.
	_, hasArrived := c.LastMetaOf(id)[VersionKey]
	r.showsFormer, r.reach = !hasArrived, h.reach
	r.limit.fire = func() {
		r.showsFormer = false
		s.ReadMember(c, id)
	}
	s.timers.set(&r.limit, s.now.Add(formerRunMax))
}

// onKeyOfRestart takes the change of a key while a restart is under way.
func (s *members) onKeyOfRestart(c Cluster, h *host, e *view.Event) {
	r, id := &h.restart, e.Member.ID
	if e.Kind == view.MetaDeleted {
		if r.showsFormer {
			return
		}
		if _, isBack := c.LastMetaOf(id)[e.Key]; !isBack {
			s.onKey(h, e.Key, nil, true)
		}
		return
	}
	s.ReadMember(c, id)
	if !r.showsFormer { // the deletions of the former run's keys have come before this event
		s.timers.set(&r.limit, time.Time{})
	}
}

// keepsFormerRun reports whether a host still has to wait, given the metadata that the node has of it now. Otherwise it
// ends the wait.
func (s *members) keepsFormerRun(h *host, meta map[string][]byte) bool {
	_, hasArrived := meta[VersionKey]
	if h.restart.showsFormer && (hasArrived || h.node.State == member.Left) {
		h.restart.showsFormer = false
		s.hosts.set(h.key, h.node, h.reachFor(h.memberReach))
	}
	return h.restart.showsFormer
}
