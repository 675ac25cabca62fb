package servicedir

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// kin is what a service keeps when it gets another ID. One of the fields is set.
type kin struct{ name, file string }

// predecessors are services that no file defines any more, and that new ones may replace under other IDs.
type predecessors struct {
	stuck    *services.Hold // why one of their checks cannot follow; nil if all can
	waiting  bool           // a successor is left out
	replaced bool           // a successor takes effect
}

// planRemovals decides about the services that no file defines any more. A service that gets another ID looks
// like one that goes and one that comes, with the same name or else in the same file. The old one stays in
// the place of the new one until the checks follow.
func (p *planner) planRemovals() {
	var going, coming []string
	comingNames := make(map[string]bool)
	for _, id := range slices.Sorted(maps.Keys(p.ByID)) {
		if !p.wasRegistered(id) {
			coming = append(coming, id)
			comingNames[p.ByID[id].Service.Name] = true
		}
	}
	kinOf := func(was services.Declaration) kin {
		if comingNames[was.Service.Name] {
			return kin{name: was.Service.Name}
		}
		return kin{file: was.Source}
	}
	groups := make(map[kin]*predecessors)
	for _, id := range slices.Sorted(maps.Keys(p.last)) {
		if was := p.last[id]; was.Service != nil && p.ByID[id].Service == nil {
			going = append(going, id)
			g := cmp.Or(groups[kinOf(was)], new(predecessors))
			g.stuck = cmp.Or(g.stuck, p.stuck(id))
			groups[kinOf(was)] = g
		}
	}
	for _, id := range coming {
		d := p.ByID[id]
		namesakes := groups[kin{name: d.Service.Name}]
		g := cmp.Or(namesakes, groups[kin{file: d.Source}])
		if g == nil {
			continue
		}
		hold := cmp.Or(g.stuck, p.lacksCheck(d, p.checks[id]))
		if hold == nil {
			g.replaced = namesakes != nil
			continue
		}
		g.waiting = true
		delete(p.ByID, id)
		delete(p.Applied, id)
		p.refuse(hold.Source, p.Set.ServiceError(id, fmt.Errorf("the new service %q is left out: %s", id, hold.Reason)))
	}
	for _, id := range going {
		was := p.last[id]
		g := groups[kinOf(was)]
		replaced := g.replaced || slices.ContainsFunc(was.Checks, func(k services.Definition) bool { return p.hasMoved(&k) })
		mayBeHidden := p.broken || p.unfitKin[kin{name: was.Service.Name}] || p.unfitKin[kin{file: was.Source}]
		if g.waiting || (mayBeHidden && !replaced) {
			p.keep(id)
		}
	}
}

// stuck returns why a check of a service that goes cannot follow it to another ID; nil if all can.
func (p *planner) stuck(id string) *services.Hold {
	hold := p.strayFor[id]
	for _, k := range p.last[id].Checks {
		switch owner, defined := p.owners[k.ID]; {
		case defined:
			hold = cmp.Or(hold, p.strayFor[owner])
		case k.ID != services.HoldID(id):
			hold = cmp.Or(hold, p.unread[k.Source])
		}
	}
	return hold
}
