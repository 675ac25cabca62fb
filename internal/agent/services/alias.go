package services

import (
	"cmp"
	"fmt"
	"slices"
)

// aliases give each alias check the status of its target.
type aliases struct {
	*step
	indexes *indexes
	hosts   *hosts
	results *results

	checks []*ownCheck
}

// finish ends a step: it follows the targets that have changed in it. An alias may be the target of
// another, so it goes on while statuses change, but for no longer than the longest chain takes.
func (a *aliases) finish() {
	if !a.indexes.taken {
		return
	}
	for range len(a.checks) {
		changed := false
		for _, k := range a.checks {
			target := TopicNode(cmp.Or(k.definition.AliasNode, a.hosts.self.node.Name))
			if !k.soon && a.indexes.Index(target) != a.indexes.last {
				continue
			}
			s, output := a.target(&k.definition)
			changed, k.soon = changed || s != k.status, false
			a.results.take(k, s, output, false)
		}
		if !changed {
			return
		}
	}
}

// target returns the result of an alias check. It has nothing of the target but its status, since the readers of the
// alias may lack the right to read the target.
func (a *aliases) target(d *Definition) (Status, string) {
	h := a.hosts.self
	if d.AliasNode != "" {
		h = a.hosts.find(d.AliasNode)
	}
	if h == nil {
		return Critical, "No node " + d.AliasNode
	}
	var checks []*Check
	if d.AliasNode != "" { // as in Consul. Those of this node count for the instance anyway, and must not deregister it.
		checks = h.nodeChecks()
	}
	if d.AliasService != "" {
		if h.offerOf(d.AliasService) == nil {
			return Critical, fmt.Sprintf("No service %s on node %s", d.AliasService, h.node.Name)
		}
		checks = append(checks, h.checksOf(d.AliasService)...)
	}
	checks = slices.DeleteFunc(h.present(checks), func(k *Check) bool { return k.ID == d.ID && h == a.hosts.self })
	s, _ := aggregate(checks)
	if s == Passing {
		return s, "All checks pass"
	}
	if s == Maintenance {
		s = Critical
	}
	return s, "A check of the target is " + string(s)
}
