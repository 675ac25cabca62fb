// Package shapes converts the types of the catalog to those of Consul's HTTP interface.
package shapes

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// List returns an empty list for nil, since clients distinguish that from null.
func List[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}

// Map is [List] for a map.
func Map[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return m
}

// Each converts each item of a list. The result is never nil.
func Each[T, U any](items []T, shape func(*T) U) []U {
	out := make([]U, len(items))
	for i := range items {
		out[i] = shape(&items[i])
	}
	return out
}

// Node converts a node.
func Node(n *catalog.Node) api.Node {
	return api.Node{
		ID: n.ID, Node: services.ListedName(n), Address: n.Address, Datacenter: n.Datacenter,
		TaggedAddresses: Map(n.Tagged), Meta: Map(n.Meta), CreateIndex: n.Created, ModifyIndex: n.Changed,
	}
}

// Service converts a service, without its node and its checks.
func Service(s *catalog.Service) api.AgentService {
	return api.AgentService{
		ID: s.ID, Service: s.Name, Tags: List(s.Tags), Meta: Map(s.Meta), Port: s.Port, Address: s.Address, SocketPath: s.SocketPath,
		Ports: Each(s.Ports, portShape), TaggedAddresses: taggedShape(s), Weights: api.Weights(s.Weights),
		EnableTagOverride: s.EnableTagOverride, CreateIndex: s.Created, ModifyIndex: s.Changed,
	}
}

func portShape(p *catalog.Port) api.ServicePort { return api.ServicePort(*p) }

// taggedShape returns the tagged addresses of a service. As in Consul, an IP address is also its LAN and WAN
// address of that family, unless it has registered others. They are derived here, so they cost no gossip.
func taggedShape(s *catalog.Service) map[string]api.ServiceAddress {
	out := make(map[string]api.ServiceAddress)
	addTagged(out, s) // a separate function, so that this one is inlined and the map can stay on the caller's stack
	return out
}

func addTagged(out map[string]api.ServiceAddress, s *catalog.Service) {
	if s.Address != "" { // parsing would allocate an error
		own := api.ServiceAddress{Address: s.Address, Port: s.Port}
		switch ip, _ := netip.ParseAddr(s.Address); { // a host name is neither kind
		case ip.Unmap().Is4():
			out["lan_ipv4"], out["wan_ipv4"] = own, own
		case ip.Is6():
			out["lan_ipv6"], out["wan_ipv6"] = own, own
		}
	}
	for name, e := range s.Tagged {
		out[name] = api.ServiceAddress(e)
	}
}

// Check converts a check as the catalog lists it.
func Check(c *catalog.Check) api.HealthCheck {
	var d api.CheckDefinition
	if of := c.Declared; of != nil { // all of it, since tools compare it with what they have written
		d = Definition(of)
		if d.HTTP, d.Body = of.HTTP, of.Body; len(of.Header) > 0 {
			d.Header = &of.Header
		}
	}
	return api.HealthCheck{
		Definition: d, Node: services.ListedNode(c), CheckID: c.ID, Name: c.Name, Status: string(c.Status), Notes: c.Notes, Output: c.Output,
		ServiceID: c.ServiceID, ServiceName: c.ServiceName, ServiceTags: List(c.ServiceTags), Type: c.Type,
		CreateIndex: c.Created, ModifyIndex: c.Changed,
	}
}

// Checks converts a list of checks. The result is never nil.
func Checks(checks []*catalog.Check) []api.HealthCheck {
	out := make([]api.HealthCheck, len(checks))
	for i, c := range checks {
		out[i] = Check(c)
	}
	return out
}

// Entry converts an instance for /v1/health/service.
func Entry(i *catalog.Instance) api.ServiceEntry {
	return api.ServiceEntry{Node: Node(i.Node), Service: Service(i.Service), Checks: Checks(i.Checks)}
}

// Instance converts an instance for /v1/catalog/service.
func Instance(i *catalog.Instance) api.CatalogService {
	n, s := i.Node, i.Service
	return api.CatalogService{
		ID: n.ID, Node: services.ListedName(n), Address: n.Address, Datacenter: n.Datacenter, TaggedAddresses: Map(n.Tagged), NodeMeta: Map(n.Meta),
		ServiceID: s.ID, ServiceName: s.Name, ServiceAddress: s.Address, ServiceTaggedAddresses: taggedShape(s),
		ServiceTags: List(s.Tags), ServiceMeta: Map(s.Meta), ServicePort: s.Port, ServiceSocketPath: s.SocketPath,
		ServicePorts: Each(s.Ports, portShape), ServiceWeights: api.Weights(s.Weights), ServiceEnableTagOverride: s.EnableTagOverride,
		Checks: Checks(i.Checks), CreateIndex: s.Created, ModifyIndex: s.Changed,
	}
}

// OwnCheck converts a check of this agent for /v1/agent/checks.
func OwnCheck(c *catalog.OwnCheck) api.AgentCheck {
	d := Definition(&c.Definition)
	return api.AgentCheck{
		Node: c.Node, CheckID: c.ID, Name: c.Name, Status: string(c.Status), Notes: c.Notes, Output: c.Output,
		ServiceID: c.ServiceID, ServiceName: c.ServiceName, ServiceTags: c.ServiceTags, Type: c.Type, Interval: d.Interval, Timeout: d.Timeout, Definition: d,
	}
}

// Definition converts the definition of a check, without its headers, its body, and the password and the query of its URL.
func Definition(d *catalog.Definition) api.CheckDefinition {
	return api.CheckDefinition{
		HTTP: plaintext.PublicURL(d.HTTP), Method: d.Method, TCP: d.TCP, UDP: d.UDP, GRPC: d.GRPC,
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
