package main

import (
	"context"
	"fmt"
	"net"
	"time"

	clusters "github.com/envoyproxy/go-control-plane/envoy/service/cluster/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	endpoints "github.com/envoyproxy/go-control-plane/envoy/service/endpoint/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/sotw/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	// aliveEvery is how long a proxy may be silent before it gets a keepalive ping.
	aliveEvery = 30 * time.Second
	// pingLeast is the shortest allowed interval between keepalive pings from a proxy.
	pingLeast = 5 * time.Second
	// requestMax bounds a request: the names of some 100,000 services.
	requestMax = 16 << 20
)

// serve answers proxies until the context ends: with the state of the world or with deltas, on one stream
// for all or on one for each type.
func (f *feed) serve(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	content := &cache.MuxCache{
		Classify:      func(r *cache.Request) string { return r.GetTypeUrl() },
		ClassifyDelta: func(r *cache.DeltaRequest) string { return r.GetTypeUrl() },
		Caches:        map[string]cache.Cache{resource.ClusterType: f.clusters, resource.EndpointType: f.endpoints},
	}
	xds := server.NewServer(ctx, resending{content}, server.CallbackFuncs{
		StreamRequestFunc: func(_ context.Context, _ int64, r *discovery.DiscoveryRequest) error {
			if refusal := r.GetErrorDetail(); refusal != nil {
				f.logRejection(r.GetTypeUrl(), refusal.GetMessage())
				r.VersionInfo = f.prefix // without a version of this run, the cache would send the same again at once
			}
			return f.expect(r.GetTypeUrl(), r.GetResourceNames())
		},
		StreamDeltaRequestFunc: func(_ context.Context, _ int64, r *discovery.DeltaDiscoveryRequest) error {
			if refusal := r.GetErrorDetail(); refusal != nil {
				f.logRejection(r.GetTypeUrl(), refusal.GetMessage())
			}
			return f.expect(r.GetTypeUrl(), r.GetResourceNamesSubscribe())
		},
	}, sotw.WithOrderedADS())
	s := grpc.NewServer(
		grpc.MaxRecvMsgSize(requestMax),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: aliveEvery}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingLeast, PermitWithoutStream: true}),
	)
	discovery.RegisterAggregatedDiscoveryServiceServer(s, xds)
	clusters.RegisterClusterDiscoveryServiceServer(s, xds)
	endpoints.RegisterEndpointDiscoveryServiceServer(s, xds)
	stop := context.AfterFunc(ctx, s.Stop)
	defer stop()
	if err := s.Serve(listener); err != nil {
		return fmt.Errorf("xds: %w", err)
	}
	return nil
}

func (f *feed) logRejection(kind, why string) {
	f.log.Warn("a proxy has rejected a response", "type", kind, "err", why)
}

// resending sends a resource again when a proxy subscribes to it again. The incremental protocol requires that,
// because the proxy may have dropped the resource.
type resending struct{ cache.Cache }

// CreateDeltaWatch implements [cache.Cache].
func (c resending) CreateDeltaWatch(r *cache.DeltaRequest, sub cache.Subscription, to chan cache.DeltaResponse) (func(), error) {
	sent := sub.ReturnedResources()
	for _, name := range r.GetResourceNamesSubscribe() {
		_, wasSent := sent[name]
		_, isKept := r.GetInitialResourceVersions()[name] // from an earlier stream
		if wasSent && !isKept {
			sent[name] = "" // no resource has this version
		}
	}
	return c.Cache.CreateDeltaWatch(r, sub, to)
}

// expect refuses unknown types of resources, with a text for the log of the proxy, and prepares the
// others.
func (f *feed) expect(kind string, names []string) error {
	switch kind {
	case resource.EndpointType:
		f.asked(names)
	case resource.ClusterType:
	default:
		return status.Errorf(codes.InvalidArgument, "hearsay-xds serves clusters and endpoints, not %q", kind)
	}
	return nil
}
