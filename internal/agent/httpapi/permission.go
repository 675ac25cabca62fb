package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// permission is what an endpoint asks of a token. The zero value refuses every request.
type permission struct {
	// about says it for the OpenAPI document.
	about string
	check func(c *caller, r *http.Request) error
}

// The permissions that several endpoints share.
var (
	// anyone does not look at the token.
	anyone = permission{"none", func(*caller, *http.Request) error { return nil }}
	// anyToken refuses only tokens that are unknown.
	anyToken = byHandler("none, but the token must be known")

	agentRead, agentWrite       = onSelf(acl.Agent, acl.Read), onSelf(acl.Agent, acl.Write)
	selfRead, selfWrite         = onSelf(acl.Node, acl.Read), onSelf(acl.Node, acl.Write)
	operatorRead, operatorWrite = onAll(acl.Operator, acl.Read), onAll(acl.Operator, acl.Write)
	keyringRead, keyringWrite   = onAll(acl.Keyring, acl.Read), onAll(acl.Keyring, acl.Write)
	// management is the right that gives all others, since it can make any token. No mode of ACLs is lenient about it.
	management = onAll(acl.ACL, acl.Write)

	readableKeys      = byHandler("lists what has key:read")
	readableNodes     = byHandler("lists what has node:read")
	readableServices  = byHandler("lists what has service:read")
	readableInstances = byHandler("lists what has service:read and node:read")
	readableEvents    = byHandler("lists what has event:read")
	readablePast      = byHandler("lists what has node:read, service:read, agent:read or key:read")
	serviceWrite      = byHandler("service:write")
	checkWrite        = byHandler("service:write, or node:write for a check of the node")
)

// byHandler is for endpoints whose handler asks the [caller] about each object that it lists or
// changes.
func byHandler(about string) permission {
	return permission{about, func(c *caller, _ *http.Request) error { return c.known() }}
}

func aboutOf(resource acl.Resource, level acl.Level) string {
	return resource.String() + ":" + level.String()
}

// onSelf needs a level on the name of this node.
func onSelf(resource acl.Resource, level acl.Level) permission {
	return permission{aboutOf(resource, level) + " on this node", func(c *caller, _ *http.Request) error {
		return c.need(resource, level, c.server.cfg.Node.Self().Name)
	}}
}

// onAll needs a level on all objects of a resource.
func onAll(resource acl.Resource, level acl.Level) permission {
	return permission{aboutOf(resource, level) + " for the whole cluster", func(c *caller, _ *http.Request) error {
		return c.needAccess(acl.Access{Resource: resource, Level: level, Below: true})
	}}
}

// onPath needs a level on the object that the path names in {value}.
func onPath(resource acl.Resource, level acl.Level, value string) permission {
	return permission{aboutOf(resource, level), func(c *caller, r *http.Request) error { return c.need(resource, level, r.PathValue(value)) }}
}

// onMembers needs node:read on the members that the path names in each of {values}, by name or ID. Rules apply to the name.
func onMembers(values ...string) permission {
	return permission{aboutOf(acl.Node, acl.Read), func(c *caller, r *http.Request) error {
		for _, value := range values {
			if err := needMember(c, r.PathValue(value)); err != nil {
				return err
			}
		}
		return nil
	}}
}

// needMember needs node:read on a member. If the caller has given an ID, a refusal does not tell it a hidden name.
func needMember(c *caller, nameOrID string) error {
	m, err := lookup(c.server.node, nameOrID)
	switch {
	case err == nil && !strings.EqualFold(m.Name, nameOrID):
		err = c.need(acl.Node, acl.Read, m.Name)
	case err == nil:
		return c.need(acl.Node, acl.Read, m.Name)
	case refusalOf(err).Reason != api.ReasonAmbiguous:
		return c.need(acl.Node, acl.Read, nameOrID)
	default: // the error lists the candidates
		err = cmp.Or(c.need(acl.Node, acl.Read, nameOrID), err)
	}
	if err != nil {
		return c.server.redactorOf(c).refusal(err)
	}
	return nil
}

// Rules are about the names of services, but requests name IDs. The functions below find the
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
	return func(c *catalog.Catalog) error {
		who, id := callerOf(r), r.PathValue("id")
		if who == nil {
			return nil
		}
		var name string
		var found bool
		services.Enter(c.Own, func(m *services.Machine) { // in one step, since its file may come or go
			name, found = m.ParkedName(id)
			if s, _, exists := m.OwnService(id); exists {
				name, found = s.Name, true
			}
		})
		if !found {
			return nil
		}
		return who.need(acl.Service, acl.Write, name)
	}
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
func (n *externalNode) changedBy(to *catalog.Node) bool {
	was := n.Node
	if was == nil || to.Address == "" {
		return was == nil
	}
	return to.Address != was.Address || to.ID != "" && to.ID != was.ID || !maps.Equal(to.Meta, was.Meta) || !maps.Equal(to.Tagged, was.Tagged)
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
	if n.changedBy(&e.Node) {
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
