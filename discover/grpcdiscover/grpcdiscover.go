// Package grpcdiscover lets clients of gRPC call a service by its name in a hearsay cluster:
//
//	conn, err := grpc.NewClient("hearsay:///web", grpc.WithResolvers(grpcdiscover.New(services)), …)
//
// The connection follows the instances that can be used, as package discover tells of them.
// "hearsay:///web?tag=v2&tag=eu" takes only those with both tags.
//
// Calls wait while the node syncs with its cluster. If that makes no progress for 30 s, they fail with the code
// Unavailable and the reason, unless they have WaitForReady. They work again once the node has synced.
//
// By default gRPC sends all calls of a connection to the first instance that it can reach. Each
// connection gets the instances in a random order of its own, so many clients spread over them.
// To spread the calls of one client, add the dial option
//
//	grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`)
//
// The resolver sends no service config: it would replace the client's own, with its retry policy.
package grpcdiscover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/resolver"

	"github.com/hearsay-gossip/hearsay/discover"
)

// Scheme is the URL scheme of the targets that this package resolves.
const Scheme = "hearsay"

// New returns a resolver builder for [google.golang.org/grpc.WithResolvers].
func New(services *discover.Services) resolver.Builder { return builder{services} }

type builder struct{ services *discover.Services }

// Scheme implements [resolver.Builder].
func (builder) Scheme() string { return Scheme }

var errTarget = errors.New("want hearsay:///SERVICE")

// Build implements [resolver.Builder].
func (b builder) Build(target resolver.Target, conn resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	name := strings.TrimPrefix(target.URL.Path, "/")
	if name == "" || target.URL.Host != "" {
		return nil, fmt.Errorf("%s: %w", &target.URL, errTarget)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &watcher{cancel: cancel}
	order := maphash.MakeSeed()
	r.running.Go(func() {
		stopReports := b.reportStalls(ctx, conn, name)
		told := false
		for found := range b.services.Watch(ctx, name, target.URL.Query()["tag"]...) {
			stopReports()
			tell(conn, name, found, order)
			told = true
		}
		stopReports()
		if !told && ctx.Err() == nil {
			conn.ReportError(fmt.Errorf("service %q is unknown, since the node or its catalogue is closed", name))
		}
	})
	return r, nil
}

// stallEvery is how often a resolver without a first result looks whether its node has stalled.
const stallEvery = time.Second

// reportStalls tells a connection why the node cannot sync, until stop has returned. It says nothing of a sync that
// gets on, since an error fails the calls that are waiting.
func (b builder) reportStalls(ctx context.Context, conn resolver.ClientConn, name string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	reporter := &watcher{cancel: cancel}
	reporter.running.Go(func() {
		for said := ""; ctx.Err() == nil; {
			if err := b.services.Stalled(); err != nil && err.Error() != said {
				said = err.Error()
				conn.ReportError(fmt.Errorf("service %q is unknown, since the node cannot sync with its cluster: %w", name, err))
			}
			select {
			case <-ctx.Done():
			case <-time.After(stallEvery):
			}
		}
	})
	return reporter.Close
}

// tell gives a connection the instances of its service. With the same seed, those that stay keep their
// order.
func tell(conn resolver.ClientConn, name string, found []discover.Instance, order maphash.Seed) {
	state := resolver.State{Addresses: make([]resolver.Address, len(found))}
	for i := range found {
		state.Addresses[i].Addr = found[i].Addr()
	}
	slices.SortFunc(state.Addresses, func(a, b resolver.Address) int {
		return cmp.Compare(maphash.String(order, a.Addr), maphash.String(order, b.Addr))
	})
	_ = conn.UpdateState(state) // an error asks to resolve again, but Watch pushes all changes
	// After an error alone, gRPC would go on calling the instances that it knows.
	if len(found) == 0 {
		conn.ReportError(fmt.Errorf("service %q has no usable instances", name))
	}
}

// watcher is the resolver of one connection.
type watcher struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// ResolveNow implements [resolver.Resolver]. It does nothing, since changes are pushed.
func (*watcher) ResolveNow(resolver.ResolveNowOptions) {}

// Close implements [resolver.Resolver].
func (w *watcher) Close() {
	w.cancel()
	w.running.Wait()
}
