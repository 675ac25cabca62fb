package agent

import (
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
)

// withMissing is a node that lists the missing peers of its last run as dead members. All parts that show members to
// operators or clients read it, whereas those that talk to members read the node itself.
type withMissing struct{ *hearsay.Node }

// Members is [hearsay.Node.Members] with the missing peers.
func (n withMissing) Members() []hearsay.Member {
	members := n.Node.Members() // first, so that a peer which returns just now is not listed twice
	if missing := door.Inside.Missing(n.Node); len(missing) > 0 {
		return slices.Concat(members, missing)
	}
	return members
}

// Lookup is [hearsay.Node.Lookup] with the missing peers.
func (n withMissing) Lookup(name string) (hearsay.Member, bool) {
	if m, found := n.Node.Lookup(name); found {
		return m, true
	}
	return n.findMissing(func(m hearsay.Member) bool { return m.Name == name })
}

// LookupID is [hearsay.Node.LookupID] with the missing peers.
func (n withMissing) LookupID(id member.NodeID) (hearsay.Member, bool) {
	if m, found := n.Node.LookupID(id); found {
		return m, true
	}
	return n.findMissing(func(m hearsay.Member) bool { return m.ID == id })
}

// Explain is [hearsay.Node.Explain] with the missing peers.
func (n withMissing) Explain(nameOrID string) (hearsay.Explanation, error) {
	x, err := n.Node.Explain(nameOrID)
	if err == nil {
		return x, nil
	}
	m, found := n.findMissing(func(m hearsay.Member) bool { return m.Name == nameOrID || m.ID.String() == nameOrID })
	if !found {
		return x, err
	}
	step := hearsay.Step{
		Time: m.Since, Last: m.Since, Times: 1, Kind: "member-missing", Text: "was a member before this agent restarted, and has not returned",
	}
	return hearsay.Explanation{Member: m, Steps: []hearsay.Step{step}}, nil
}

func (n withMissing) findMissing(wanted func(hearsay.Member) bool) (hearsay.Member, bool) {
	missing := door.Inside.Missing(n.Node)
	if i := slices.IndexFunc(missing, wanted); i >= 0 {
		return missing[i], true
	}
	return hearsay.Member{}, false
}

// Members implements httpapi.Node.
func (r reporting) Members() []hearsay.Member { return withMissing{r.Node}.Members() }

// Lookup implements httpapi.Node.
func (r reporting) Lookup(name string) (hearsay.Member, bool) {
	return withMissing{r.Node}.Lookup(name)
}

// LookupID implements httpapi.Node.
func (r reporting) LookupID(id member.NodeID) (hearsay.Member, bool) {
	return withMissing{r.Node}.LookupID(id)
}

// Explain implements httpapi.Node.
func (r reporting) Explain(nameOrID string) (hearsay.Explanation, error) {
	return withMissing{r.Node}.Explain(nameOrID)
}

// watchMissing tells the catalog of the missing peers, of which the node has no events, until the agent is closed.
func (a *Agent) watchMissing() {
	var told []hearsay.Member
	for {
		select {
		case <-door.Inside.MissingChanged(a.node):
		case <-a.ctx.Done():
			return
		}
		missing := door.Inside.Missing(a.node)
		for _, m := range slices.Concat(told, missing) {
			a.catalog.Reread(m.ID)
		}
		told = missing
	}
}

// watchLeaves retires the members that an operator has removed with "hearsay leave", until the agent is closed. Unlike members
// that were only stopped, they will not go on without this agent.
func (a *Agent) watchLeaves() {
	for e := range a.node.SelectedEvents(a.ctx, func(e *hearsay.Event) bool { return e.Kind == hearsay.Left && !e.Member.Self }) {
		a.retireIfRemoved(e.Member)
	}
}

// retireIfRemoved retires a member that has left, if it has written the record with which "hearsay leave" begins; see awaitOtherDisk.
func (a *Agent) retireIfRemoved(m hearsay.Member) {
	id := m.ID.String()
	f, found := records.Leaves.Facts(a.node).Get(id)
	if found && f.Dot.Epoch == m.Epoch {
		_ = a.node.Retire(a.ctx, id) // the member table does not change, which may count as an error
	}
}
