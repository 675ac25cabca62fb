package agent

import (
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// rivalEvery is how often the agent looks whether a member with its name has answered. A node makes one probe in that time.
const rivalEvery = time.Second

// watchRival logs, at both nodes, that two nodes have the same name. It first waits until the other node has answered a
// probe, because a host that this one replaces is still listed as live until the members have declared it dead.
func (a *Agent) watchRival() {
	for {
		members := a.node.Members()
		other, found := rivalOf(members)
		switch {
		case !found:
			a.rival = member.NodeID{}
			return
		case a.rival == other.ID:
			return
		case a.node.Reach()[other.ID].Path != "":
			a.rival = other.ID
			a.cfg.Logger.Warn("another node has the name of this one; rename one of them",
				"name", members[0].Name, "other", other.ID, "addr", other.Addr, "holder", !members[0].NameConflict)
			return
		}
		select {
		case <-time.After(rivalEvery):
		case <-a.node.Done():
			return
		case <-a.ctx.Done():
			return
		}
	}
}

// rivalOf returns another live member with the name of this node, which is the first of the members.
func rivalOf(members []hearsay.Member) (hearsay.Member, bool) {
	for _, m := range members[1:] {
		if m.Live() && !m.Unreachable && m.Name == members[0].Name {
			return m, true
		}
	}
	return hearsay.Member{}, false
}
