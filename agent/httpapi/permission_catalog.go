package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// Rules are about the names of services, but requests name IDs. The functions of this file find the
// names that a change of the catalogue touches. An unknown ID passes, and the change itself fails.

// mayRegister needs write on a service, and on the one that it replaces.
func mayRegister(r *http.Request, s *catalog.Service, checks []catalog.Definition) func(*catalog.Catalog) error {
	return func(c *catalog.Catalog) error {
		for i := range checks {
			if err := needAliasTarget(callerOf(r), c, &checks[i]); err != nil {
				return err
			}
		}
		if err := needOwnService(callerOf(r), c, cmp.Or(s.ID, s.Name)); err != nil {
			return err
		}
		return callerOf(r).need(acl.Service, acl.Write, s.Name)
	}
}

// mayRegisterCheck needs write on the owner of a check. The catalogue does not let a check replace
// that of another owner.
func mayRegisterCheck(r *http.Request, d *catalog.Definition) func(*catalog.Catalog) error {
	return func(c *catalog.Catalog) error {
		if err := needAliasTarget(callerOf(r), c, d); err != nil {
			return err
		}
		if who := callerOf(r); who != nil && d.ServiceID == "" {
			return selfWrite.check(who, r)
		}
		return needOwnService(callerOf(r), c, d.ServiceID)
	}
}

// needAliasTarget needs read on the node and the service that an alias check names, since the check shows
// their status. A target that does not exist yet is taken by the text of the check.
func needAliasTarget(who *caller, c *catalog.Catalog, d *catalog.Definition) error {
	if who == nil || d.Kind() != catalog.KindAlias {
		return nil
	}
	node, service := cmp.Or(d.AliasNode, who.server.cfg.Node.Self().Name), d.AliasService
	if v, _ := c.Node(node); v != nil {
		node = v.Node.Name
		for _, s := range v.Services {
			if s.ID == d.AliasService {
				service = s.Name
			}
		}
	}
	if d.AliasNode != "" {
		if err := who.need(acl.Node, acl.Read, node); err != nil || service == "" {
			return err
		}
	}
	return who.need(acl.Service, acl.Read, service)
}

// mayChangeService needs write on the service that has the {id} of the path.
func mayChangeService(r *http.Request) func(*catalog.Catalog) error {
	return func(c *catalog.Catalog) error { return needOwnService(callerOf(r), c, r.PathValue("id")) }
}

// mayChangeCheck needs write on the owner of the check that has the {id} of the path.
func mayChangeCheck(r *http.Request) func(*catalog.Catalog) error {
	return func(c *catalog.Catalog) error {
		if who := callerOf(r); who != nil {
			if k, found := c.OwnCheck(r.PathValue("id")); found {
				return who.needOwner(k.Node, k.ServiceName)
			}
		}
		return nil
	}
}

func needOwnService(who *caller, c *catalog.Catalog, id string) error {
	if who != nil {
		if s, _, found := c.OwnService(id); found {
			return who.need(acl.Service, acl.Write, s.Name)
		}
	}
	return nil
}

// externalNode is a node that runs no agent, as a caller wants to change it.
type externalNode struct {
	catalog.NodeView // zero if the node is not registered
	name             string
	who              *caller
}

func externalNodeOf(who *caller, c *catalog.Catalog, name string) *externalNode {
	n := &externalNode{name: name, who: who}
	if v, _ := c.Node(name); v != nil && v.Node.Name == name { // not by its ID
		n.NodeView = *v
	}
	return n
}

// needService needs write on the service with an ID, and on the node if there is none.
func (n *externalNode) needService(id string) error {
	if at := slices.IndexFunc(n.Services, func(s *catalog.Service) bool { return s.ID == id }); at >= 0 {
		return n.who.need(acl.Service, acl.Write, n.Services[at].Name)
	}
	return n.who.need(acl.Node, acl.Write, n.name)
}

func (n *externalNode) check(id string) *catalog.Check {
	if at := slices.IndexFunc(n.Checks, func(k *catalog.Check) bool { return k.ID == id }); at >= 0 {
		return n.Checks[at]
	}
	return nil
}

// changedBy reports whether a registration changes the node itself.
func (n *externalNode) changedBy(to *catalog.Node, ownZone string) bool {
	was := n.Node
	if was == nil || to.Address == "" {
		return was == nil
	}
	return to.Address != was.Address || to.ID != "" && to.ID != was.ID || cmp.Or(to.Datacenter, ownZone) != was.Datacenter ||
		!maps.Equal(to.Meta, was.Meta) || !maps.Equal(to.Tagged, was.Tagged)
}

// mayRegisterNode needs write on all that a registration creates, changes or replaces. If it leaves
// the node as it is, the node's part is taken out of e, so that it cannot undo a concurrent change.
func mayRegisterNode(who *caller, c *catalog.Catalog, e *catalog.External) error {
	if who == nil {
		return nil
	}
	n := externalNodeOf(who, c, e.Node.Name)
	if e.SkipNodeUpdate && n.Node != nil && n.Node.Member.IsZero() {
		e.Node.Address = ""
	}
	var errs []error
	if n.changedBy(&e.Node, who.server.datacenterOf(new(who.server.cfg.Node.Self()))) {
		errs = append(errs, who.need(acl.Node, acl.Write, n.name))
	} else if !who.has(acl.Access{Resource: acl.Node, Level: acl.Write, Name: n.name}) {
		e.Node.Address = ""
	}
	own := ""
	if s := e.Service; s != nil {
		own = cmp.Or(s.ID, s.Name)
		if slices.ContainsFunc(n.Services, func(s *catalog.Service) bool { return s.ID == own }) {
			errs = append(errs, n.needService(own))
		}
		errs = append(errs, who.need(acl.Service, acl.Write, s.Name))
	}
	for _, k := range e.Checks {
		if old := n.check(cmp.Or(k.ID, k.Name)); old != nil {
			errs = append(errs, who.needOwner(n.name, old.ServiceName))
		}
		if k.ServiceID == "" || k.ServiceID != own {
			errs = append(errs, n.needService(k.ServiceID))
		}
	}
	return cmp.Or(errs...)
}

// mayDeregisterNode needs write on the node, or on the service that is removed or loses a check.
func mayDeregisterNode(who *caller, c *catalog.Catalog, node, serviceID, checkID string) error {
	if who == nil {
		return nil
	}
	n := externalNodeOf(who, c, node)
	if k := n.check(checkID); k != nil && serviceID == "" {
		serviceID = k.ServiceID
	}
	if who.has(acl.Access{Resource: acl.Node, Level: acl.Write, Name: node}) {
		serviceID = "" // it could remove the whole node
	}
	return n.needService(serviceID)
}
