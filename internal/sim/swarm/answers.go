package swarm

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/offers"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// look checks the answers of an agent after a step of its catalogue.
func (d *discovery) look(slot int, out *services.Output) {
	h := &d.hosts[slot]
	a := h.agent
	own, maintained := ownOf(a.machine)
	if err := h.app.Compare(a.now(), own, maintained); err != nil {
		d.checker.Fail(check.D1, slot, "%v", err)
	}
	d.offers.Offers(slot, &h.app)
	var usable []oracle.Instance
	for _, s := range h.app.Usable() {
		usable = append(usable, oracle.Instance{Node: slot, Service: s.Name, Port: s.Port})
	}
	d.oracle.Serves(slot, usable)
	d.save(h, out)
	standing := func(owner int) offers.Standing { return d.standing(slot, owner) }
	d.offers.Reaches(slot, a.now(), standing)
	settled := len(a.events) == 0 && !a.delivering
	if !settled && !slices.Contains(out.Changed, services.TopicServices()) {
		return
	}
	answers := d.shown(a, false)
	if !settled {
		d.offers.Look(slot, answers)
		return
	}
	d.offers.Settled(slot, a.now(), answers, standing)
	d.lookAtIndexes(slot)
}

// standing returns how the agent of a slot sees the owner of some instances.
func (d *discovery) standing(slot, owner int) offers.Standing {
	a := d.hosts[slot].agent
	m, known := a.LookupID(d.c.ID(owner))
	inDoubt := m.Unreachable || m.MetaOverdue
	return offers.Standing{
		Version: d.version(slot, owner), Known: known, Reachable: m.Self || (known && m.Live() && !inDoubt),
		Suspected: m.Confirmed, Doubted: m.LastResort || (m.Live() && inDoubt && !m.Abandoned), Namesake: d.isNamesake(owner),
		Rebuilt: d.isRebuilt(owner, a.LookupID),
	}
}

// isRebuilt reports whether a later identity has the node and the name of a slot, and an agent lists that as alive.
func (d *discovery) isRebuilt(slot int, lookup func(member.NodeID) (view.Member, bool)) bool {
	for later := slot + 1; later < d.roster.spare; later++ {
		if d.roster.nodes[later] != d.roster.nodes[slot] || d.c.Name(later) != d.c.Name(slot) {
			continue
		}
		if m, known := lookup(d.c.ID(later)); known && m.State == member.Alive {
			return true
		}
	}
	return false
}

// isNamesake reports whether a node has had another identity than that of a slot.
func (d *discovery) isNamesake(slot int) bool {
	used, node := d.roster.nodes[:d.roster.spare], d.roster.nodes[slot]
	return slices.Contains(used[:slot], node) || slices.Contains(used[slot+1:], node)
}

// ownOf returns what a catalogue says of the services of its own node.
func ownOf(m *services.Machine) (own []offers.Service, maintained bool) {
	for _, s := range m.OwnServices() {
		own = append(own, offers.Service{ID: s.ID, Name: s.Name, Port: s.Port})
	}
	for _, k := range m.OwnChecks() {
		switch i := slices.IndexFunc(own, func(s offers.Service) bool { return s.ID == k.ServiceID }); {
		case i < 0:
			maintained = true
		case k.Type == string(services.KindMaintenance):
			own[i].Maintained = true
		default:
			own[i].Status = string(k.Status)
		}
	}
	return own, maintained
}

// shown returns the instances that an agent lists for all services, and perhaps the lost ones.
func (d *discovery) shown(a *agent, lost bool) (all []offers.Shown) {
	for i := range len(serviceNames) {
		found := a.machine.Service(serviceNames[i : i+1]).Instances
		if lost {
			found = slices.Concat(found, a.machine.Lost(serviceNames[i:i+1]))
		}
		for _, in := range found {
			all = append(all, offers.Shown{
				Owner: d.roster.indexOf(in.Node.Member), ID: in.Service.ID, Name: in.Service.Name, Port: in.Service.Port,
				Status: string(in.Status), LastResort: in.Held, Suspect: isSuspect(&in),
			})
		}
	}
	return all
}

// isSuspect reports whether the check of its member makes an instance critical.
func isSuspect(in *services.Instance) bool {
	return slices.ContainsFunc(in.Checks, func(k *services.Check) bool { return k.ID == "serfHealth" && k.Status == services.Critical })
}

// listsMax is the largest cluster whose lists of all nodes and checks are looked at. In larger ones
// that would take most of the time of a run.
const listsMax = 6

// lookAtIndexes gives the answers of an agent to the checker of indexes.
func (d *discovery) lookAtIndexes(slot int) {
	h := &d.hosts[slot]
	m := h.agent.machine
	saw := func(question string, index uint64, body string) {
		if err := h.indexes.Saw(question, index, body); err != nil {
			d.checker.Fail(check.D5, slot, "%v", err)
		}
	}
	saw("the list of services", m.Index(services.TopicNames()), fmt.Sprint(m.Names()))
	for i := range len(serviceNames) {
		var body strings.Builder
		answer := m.Service(serviceNames[i : i+1])
		for _, in := range answer.Instances {
			fmt.Fprint(&body, in.Node.Name, in.Node.Address, in.Node.Changed, in.Node.Meta, in.Service.Port, in.Held)
			describe(&body, in.Checks)
		}
		saw("service "+serviceNames[i:i+1], answer.Index, body.String())
	}
	if d.s.Nodes > listsMax {
		return
	}
	var checks, nodes strings.Builder
	describe(&checks, slices.Collect(m.Checks()))
	saw("the list of checks", m.Index(services.TopicChecks()), checks.String())
	all := m.Nodes()
	for _, n := range all {
		fmt.Fprint(&nodes, n.Name, n.Address, n.Changed, n.Meta)
		heir := func(o *services.Node) bool {
			is, _ := h.agent.LookupID(o.Member)
			return o.Name == n.Name && is.State == member.Alive
		}
		if is, _ := h.agent.LookupID(n.Member); !is.Live() && !is.Self && slices.ContainsFunc(all, heir) {
			d.checker.Fail(check.D3, slot, "it lists the dead %s beside the one that has replaced it", n.Name)
		}
	}
	saw("the list of nodes", m.Index(services.TopicNodes()), nodes.String())
}

func describe(w io.Writer, checks []*services.Check) {
	for _, k := range checks {
		fmt.Fprint(w, k.Node, k.Status, k.Output, k.Changed, k.ServiceTags)
	}
}
