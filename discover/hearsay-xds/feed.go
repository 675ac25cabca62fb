package main

import (
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// absentMax is how many services without instances are remembered; see [feed.absent].
const absentMax = 4096

// feed holds the resources for proxies. Versions change only with the content.
type feed struct {
	log                 *slog.Logger
	prefix              string   // of all versions
	wanted              []string // services; none: all
	clusters, endpoints *cache.LinearCache
	ready               chan struct{} // closed when the catalogue has been read for the first time

	mu       sync.Mutex
	services map[string]*endpoint.ClusterLoadAssignment // that have instances
	// absent are services without instances. They have an empty list of endpoints: without one, a
	// proxy would keep its old endpoints, or wait at its start. order has the oldest first.
	absent map[string]bool
	order  []string
	// listed has the services that were named since the last "resync"; nil once "current" has ended
	// the list.
	listed map[string]*endpoint.ClusterLoadAssignment
}

func newFeed(wanted []string, log *slog.Logger) *feed {
	// A proxy may have versions of an earlier run, whose numbers mean something else.
	prefix := strconv.FormatInt(time.Now().UnixNano(), 36) + "-"
	run := cache.WithVersionPrefix(prefix)
	return &feed{
		log: log, prefix: prefix, wanted: wanted, ready: make(chan struct{}),
		services: make(map[string]*endpoint.ClusterLoadAssignment), absent: make(map[string]bool),
		clusters: cache.NewLinearCache(resource.ClusterType, run), endpoints: cache.NewLinearCache(resource.EndpointType, run),
	}
}

// take changes the feed by news of the agent.
func (f *feed) take(n *api.ServiceNews) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch n.Kind {
	case "resync":
		f.listed = make(map[string]*endpoint.ClusterLoadAssignment)
	case "current":
		f.replace(f.listed)
		f.listed = nil
	case "service":
		f.takeService(n)
	}
}

func (f *feed) takeService(n *api.ServiceNews) {
	if len(f.wanted) > 0 && !slices.Contains(f.wanted, n.Service) {
		return
	}
	if !servable(n.Service) {
		f.log.Warn("service left out, since Envoy does not accept its name", "service", n.Service)
		return
	}
	endpoints, unreachable := endpointsOf(n.Service, n.Instances)
	if unreachable > 0 {
		f.log.Warn("instances left out, since Envoy needs an IP address and a port", "service", n.Service, "instances", unreachable)
	}
	switch {
	case f.listed != nil:
		f.listed[n.Service] = endpoints
	case len(n.Instances) > 0:
		f.change(map[string]*endpoint.ClusterLoadAssignment{n.Service: endpoints}, nil)
	default:
		f.change(nil, []string{n.Service})
	}
}

// replace replaces all services of the feed, and marks the feed as ready.
func (f *feed) replace(services map[string]*endpoint.ClusterLoadAssignment) {
	var gone []string
	for name := range f.services {
		if services[name] == nil {
			gone = append(gone, name)
		}
	}
	f.change(services, gone)
	select {
	case <-f.ready:
	default:
		close(f.ready)
	}
}

// change adds or replaces services, and takes others away. Proxies hear of what is different.
func (f *feed) change(services map[string]*endpoint.ClusterLoadAssignment, gone []string) {
	endpoints, clusters := make(map[string]types.Resource), make(map[string]types.Resource)
	for name, now := range services {
		old := f.services[name]
		if old == nil {
			clusters[name] = clusterOf(name)
		}
		if old == nil || !proto.Equal(old, now) {
			endpoints[name] = now
		}
		f.services[name] = now
		if f.absent[name] {
			delete(f.absent, name)
			f.order = slices.DeleteFunc(f.order, func(other string) bool { return other == name })
		}
	}
	gone = slices.DeleteFunc(gone, func(name string) bool { return f.services[name] == nil })
	for _, name := range gone {
		delete(f.services, name)
	}
	// Add endpoints before their cluster, and remove them after it.
	f.update(f.endpoints, endpoints, nil)
	f.update(f.clusters, clusters, gone)
	f.empty(gone)
}

// empty gives services without instances an empty list of endpoints.
func (f *feed) empty(names []string) {
	endpoints := make(map[string]types.Resource, len(names))
	for _, name := range names {
		endpoints[name] = &endpoint.ClusterLoadAssignment{ClusterName: name}
		f.absent[name] = true
	}
	f.order = append(f.order, names...)
	forgotten := slices.Clone(f.order[:max(0, len(f.order)-absentMax)])
	f.order = f.order[len(forgotten):]
	for _, name := range forgotten {
		delete(f.absent, name)
		delete(endpoints, name)
	}
	f.update(f.endpoints, endpoints, forgotten)
}

// asked gives an empty list of endpoints to each unknown service that a proxy asks for.
func (f *feed) asked(names []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !servable(name) || f.services[name] != nil || f.absent[name]
	})
	slices.Sort(names)
	f.empty(slices.Compact(names))
}

func (f *feed) update(c *cache.LinearCache, resources map[string]types.Resource, gone []string) {
	if len(resources) == 0 && len(gone) == 0 {
		return
	}
	if err := c.UpdateResources(resources, gone); err != nil {
		f.log.Error("cannot tell proxies of a change", "err", err)
	}
}
