package httpapi

import (
	"net/http"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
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

	readableKeys      = byHandler("lists what has key:read")
	readableNodes     = byHandler("lists what has node:read")
	readableServices  = byHandler("lists what has service:read")
	readableInstances = byHandler("lists what has service:read and node:read")
	readableEvents    = byHandler("lists what has event:read")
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
			name := r.PathValue(value)
			if m, err := lookup(c.server.node, name); err == nil {
				name = m.Name
			}
			if err := c.need(acl.Node, acl.Read, name); err != nil {
				return err
			}
		}
		return nil
	}}
}
