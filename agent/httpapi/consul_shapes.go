package httpapi

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// The functions of this file convert the types of the catalogue to those of Consul's interface.

// listed and mapped return an empty list or map for nil, since clients distinguish these from null.
func listed[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}

func mapped[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return m
}

// shapes converts each item of a list. The result is never nil.
func shapes[T, U any](items []T, shape func(*T) U) []U {
	out := make([]U, len(items))
	for i := range items {
		out[i] = shape(&items[i])
	}
	return out
}

func nodeShape(n *catalog.Node) api.Node {
	return api.Node{
		ID: n.ID, Node: services.ListedName(n), Address: n.Address, Datacenter: n.Datacenter,
		TaggedAddresses: mapped(n.Tagged), Meta: mapped(n.Meta), CreateIndex: n.Created, ModifyIndex: n.Changed,
	}
}

func serviceShape(s *catalog.Service) api.AgentService {
	return api.AgentService{
		ID: s.ID, Service: s.Name, Tags: listed(s.Tags), Meta: mapped(s.Meta), Port: s.Port, Address: s.Address, SocketPath: s.SocketPath,
		Ports: shapes(s.Ports, portShape), TaggedAddresses: taggedShape(s), Weights: api.Weights(s.Weights),
		EnableTagOverride: s.EnableTagOverride, CreateIndex: s.Created, ModifyIndex: s.Changed,
	}
}

func portShape(p *catalog.Port) api.ServicePort { return api.ServicePort(*p) }

// taggedShape returns the tagged addresses of a service. As in Consul, an IP address is also its LAN and WAN
// address of that family, unless it has registered others. They are derived here, so they cost no gossip.
func taggedShape(s *catalog.Service) map[string]api.ServiceAddress {
	out, own := make(map[string]api.ServiceAddress), api.ServiceAddress{Address: s.Address, Port: s.Port}
	switch ip, _ := netip.ParseAddr(s.Address); { // a host name is neither kind
	case ip.Unmap().Is4():
		out["lan_ipv4"], out["wan_ipv4"] = own, own
	case ip.Is6():
		out["lan_ipv6"], out["wan_ipv6"] = own, own
	}
	for name, e := range s.Tagged {
		out[name] = api.ServiceAddress(e)
	}
	return out
}

func checkShape(c *catalog.Check) api.HealthCheck {
	var d api.CheckDefinition
	if of := c.Declared; of != nil { // all of it, since tools compare it with what they have written
		d = definitionShape(of)
		if d.HTTP, d.Body = of.HTTP, of.Body; len(of.Header) > 0 {
			d.Header = &of.Header
		}
	}
	return api.HealthCheck{
		Definition: d, Node: services.ListedNode(c), CheckID: c.ID, Name: c.Name, Status: string(c.Status), Notes: c.Notes, Output: c.Output,
		ServiceID: c.ServiceID, ServiceName: c.ServiceName, ServiceTags: listed(c.ServiceTags), Type: c.Type,
		CreateIndex: c.Created, ModifyIndex: c.Changed,
	}
}

func checkShapes(checks []*catalog.Check) []api.HealthCheck {
	out := make([]api.HealthCheck, len(checks))
	for i, c := range checks {
		out[i] = checkShape(c)
	}
	return out
}

func entryShape(i *catalog.Instance) api.ServiceEntry {
	return api.ServiceEntry{Node: nodeShape(i.Node), Service: serviceShape(i.Service), Checks: checkShapes(i.Checks)}
}

func instanceShape(i *catalog.Instance) api.CatalogService {
	n, s := i.Node, i.Service
	return api.CatalogService{
		ID: n.ID, Node: services.ListedName(n), Address: n.Address, Datacenter: n.Datacenter, TaggedAddresses: mapped(n.Tagged), NodeMeta: mapped(n.Meta),
		ServiceID: s.ID, ServiceName: s.Name, ServiceAddress: s.Address, ServiceTaggedAddresses: taggedShape(s),
		ServiceTags: listed(s.Tags), ServiceMeta: mapped(s.Meta), ServicePort: s.Port, ServiceSocketPath: s.SocketPath,
		ServicePorts: shapes(s.Ports, portShape), ServiceWeights: api.Weights(s.Weights), ServiceEnableTagOverride: s.EnableTagOverride,
		Checks: checkShapes(i.Checks), CreateIndex: s.Created, ModifyIndex: s.Changed,
	}
}

func ownCheckShape(c *catalog.OwnCheck) api.AgentCheck {
	d := definitionShape(&c.Definition)
	return api.AgentCheck{
		Node: c.Node, CheckID: c.ID, Name: c.Name, Status: string(c.Status), Notes: c.Notes, Output: c.Output,
		ServiceID: c.ServiceID, ServiceName: c.ServiceName, ServiceTags: c.ServiceTags, Type: c.Type, Interval: d.Interval, Timeout: d.Timeout, Definition: d,
	}
}

func definitionShape(d *catalog.Definition) api.CheckDefinition {
	return api.CheckDefinition{
		HTTP: withoutPassword(d.HTTP), Method: d.Method, TCP: d.TCP, UDP: d.UDP, GRPC: d.GRPC,
		TLSServerName: d.TLSServerName, TLSSkipVerify: d.TLSSkipVerify, TCPUseTLS: d.TCPUseTLS, GRPCUseTLS: d.GRPCUseTLS,
		Interval: spanShape(d.Interval), Timeout: spanShape(d.Timeout), DeregisterCriticalServiceAfter: spanShape(d.DeregisterAfter),
	}
}

func spanShape(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// withoutPassword returns a URL without its password, since everybody on the host may read it.
func withoutPassword(text string) string {
	if u, err := url.Parse(text); err == nil && u.User != nil {
		return u.Redacted()
	}
	return text
}
