package main

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	cluster "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	percent "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// connectTimeout is for how long a proxy tries to reach an endpoint.
const connectTimeout = 5 * time.Second

// servable reports whether a service can be asked for by its name: some names mean several
// resources, or those of another server.
func servable(name string) bool {
	return name != "" && name != "*" && !strings.HasSuffix(name, "/*") && !strings.HasPrefix(name, "xdstp:")
}

// clusterOf returns the cluster of a service. Its endpoints come on the same stream.
func clusterOf(name string) *cluster.Cluster {
	return &cluster.Cluster{
		Name:                 name,
		ConnectTimeout:       durationpb.New(connectTimeout),
		ClusterDiscoveryType: &cluster.Cluster_Type{Type: cluster.Cluster_EDS},
		EdsClusterConfig: &cluster.Cluster_EdsClusterConfig{
			ServiceName: name,
			EdsConfig: &core.ConfigSource{
				ResourceApiVersion:    core.ApiVersion_V3,
				ConfigSourceSpecifier: &core.ConfigSource_Ads{Ads: &core.AggregatedConfigSource{}},
			},
		},
		// Turn off Envoy's panic mode, which sends traffic to draining endpoints once most
		// endpoints drain. The catalogue decides which instances are a last resort.
		CommonLbConfig: &cluster.Cluster_CommonLbConfig{HealthyPanicThreshold: &percent.Percent{}},
	}
}

// endpointsOf returns the endpoints of a service by zone, and how many of its instances cannot be among them,
// since their address is no IP address with a port. Critical instances are left out.
func endpointsOf(name string, instances []api.ServiceEntry) (all *endpoint.ClusterLoadAssignment, unreachable int) {
	found := make(map[netip.AddrPort]*target)
	for i := range instances {
		t, at, ok := targetOf(&instances[i])
		switch old := found[at]; {
		case !ok:
			unreachable++
		case t.weight > 0 && (old == nil || t.health < old.health): // the healthiest instance at an address wins
			found[at] = t
		}
	}
	zones := make(map[string]*endpoint.LocalityLbEndpoints)
	all = &endpoint.ClusterLoadAssignment{ClusterName: name}
	for _, at := range slices.SortedFunc(maps.Keys(found), netip.AddrPort.Compare) {
		t := found[at]
		zone := zones[t.zone]
		if zone == nil {
			zone = &endpoint.LocalityLbEndpoints{Locality: &core.Locality{Zone: t.zone}}
			zones[t.zone] = zone
			all.Endpoints = append(all.Endpoints, zone)
		}
		zone.LbEndpoints = append(zone.LbEndpoints, t.endpoint(at))
	}
	slices.SortFunc(all.Endpoints, func(a, b *endpoint.LocalityLbEndpoints) int {
		return cmp.Compare(a.Locality.Zone, b.Locality.Zone)
	})
	return all, unreachable
}

// health is the state of an instance, from the best to the worst.
type health int

const (
	passing health = iota
	warning
	draining // or in another maintenance mode
	critical
)

// healths are the names of Envoy: a degraded endpoint is used when too few are healthy, and one that drains
// keeps its connections.
var healths = map[health]core.HealthStatus{
	passing: core.HealthStatus_HEALTHY, warning: core.HealthStatus_DEGRADED, draining: core.HealthStatus_DRAINING,
}

// healthOf returns the worst result of an instance's checks.
func healthOf(i *api.ServiceEntry) health {
	worst := passing
	for _, c := range i.Checks {
		switch {
		case c.Type == "maintenance":
			return draining
		case c.Status == "warning":
			worst = max(worst, warning)
		case c.Status != "passing":
			worst = critical
		}
	}
	return worst
}

// target is an instance that becomes an endpoint.
type target struct {
	zone   string
	health health
	weight int // 0: it gets no traffic
}

// targetOf returns an instance as an endpoint. ok is false for one whose address is no IP address with a port.
func targetOf(i *api.ServiceEntry) (t *target, at netip.AddrPort, ok bool) {
	addr, err := netip.ParseAddr(cmp.Or(i.Service.Address, i.Node.Address))
	if err != nil || i.Service.Port < 1 || i.Service.Port > 65535 {
		return nil, at, false
	}
	t = &target{zone: cmp.Or(i.Node.Meta["zone"], i.Node.Datacenter), health: healthOf(i)}
	switch t.health {
	case passing:
		t.weight = i.Service.Weights.For("passing")
	case warning:
		t.weight = i.Service.Weights.For("warning")
	case draining:
		t.weight = 1
	}
	return t, netip.AddrPortFrom(addr.Unmap().WithZone(""), uint16(i.Service.Port)), true
}

func (t *target) endpoint(at netip.AddrPort) *endpoint.LbEndpoint {
	return &endpoint.LbEndpoint{
		HealthStatus:        healths[t.health],
		LoadBalancingWeight: wrapperspb.UInt32(uint32(t.weight)),
		HostIdentifier: &endpoint.LbEndpoint_Endpoint{Endpoint: &endpoint.Endpoint{
			Address: &core.Address{Address: &core.Address_SocketAddress{SocketAddress: &core.SocketAddress{
				Address: at.Addr().String(), PortSpecifier: &core.SocketAddress_PortValue{PortValue: uint32(at.Port())},
			}}},
		}},
	}
}
