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

// showsFormerRun reports whether a host has restarted, and its new metadata has not arrived.
func (h *host) showsFormerRun() bool { return !h.formerRun.at.IsZero() }

// noteRestart begins the wait if m is the next run of a host's agent. It must be called before the host is updated.
func (s *members) noteRestart(c Cluster, h *host, m *view.Member) {
	hasRestarted := m.Epoch > h.node.Created && m.Live() && !m.Self
	if hasRestarted && h.version != "" && h.reach != missing && !h.showsFormerRun() {
		id := m.ID
		h.formerReach = h.reach
		h.formerRun.fire = func() { s.ReadMember(c, id) }
		s.timers.set(&h.formerRun, s.now.Add(formerRunMax))
	}
}

// keepsFormerRun reports whether a host still has to wait, given the metadata that the node has of it now. Otherwise it
// ends the wait.
func (s *members) keepsFormerRun(h *host, meta map[string][]byte) bool {
	_, hasArrived := meta[VersionKey]
	if h.showsFormerRun() && (hasArrived || h.node.State == member.Left) {
		s.timers.set(&h.formerRun, time.Time{})
		s.hosts.set(h.key, h.node, h.reachFor(h.memberReach))
	}
	return h.showsFormerRun()
}
