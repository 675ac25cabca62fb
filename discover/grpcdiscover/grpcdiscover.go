// Package grpcdiscover lets clients of gRPC call a service by its name in a hearsay cluster:
//
//	conn, err := grpc.NewClient("hearsay:///web", grpc.WithResolvers(grpcdiscover.New(services)), …)
//
// The connection follows the instances that can be used, as package discover tells of them.
// "hearsay:///web?tag=v2&tag=eu" takes only those with both tags.
package grpcdiscover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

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
	r.running.Add(1)
	go func() {
		defer r.running.Done()
		for found := range b.services.Watch(ctx, name, target.URL.Query()["tag"]...) {
			tell(conn, name, found)
		}
	}()
	return r, nil
}

// tell gives a connection the instances of its service.
func tell(conn resolver.ClientConn, name string, found []discover.Instance) {
	state := resolver.State{Addresses: make([]resolver.Address, len(found))}
	for i := range found {
		state.Addresses[i].Addr = found[i].Addr()
	}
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
