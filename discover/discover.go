// Package discover provides service discovery for a program that embeds a node. The program registers its own
// service instances and reports their health, and finds the instances on all members:
//
//	services, err := discover.New(node)
//	err = services.Register(discover.Service{Name: "web", Port: 8080})
//	for _, i := range services.Find("web") {
//		fmt.Println(i.Addr())
//	}
//
// [Services.Find] reads from local memory, and [Services.Watch] reports each change. The package runs no health
// checks. Call [Services.Report] when the health of an instance changes, or set [Service.TTL] and call it regularly.
//
// Programs and agents in the same cluster share one catalog, so they find each other's services. For gRPC clients,
// the module discover/grpcdiscover provides a resolver.
package discover

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// Services holds the services of a node, and those that it knows of others. Its methods are safe
// for concurrent use.
type Services struct {
	catalog backend
	owned   bool
}

// backend is a [catalog.Catalog], or its counterpart on a simulated node.
type backend interface {
	Register(r catalog.Registration, replaceChecks bool) error
	Report(checkID string, s catalog.Status, output string) error
	Deregister(id string) error
	Service(name string) *catalog.Answer
	Names() (tags map[string][]string, index uint64)
	Loading() error
	WaitSynced(ctx context.Context) bool
	Wait(ctx context.Context, t catalog.Topic, seen uint64) uint64
	Close()
}

// New returns the services of a node. Call it once for each node. A program that runs a whole agent
// calls [With] instead, and one that also runs in the simulator [Of].
func New(node *hearsay.Node) (*Services, error) {
	if node == nil {
		return nil, errors.New("discover: no node")
	}
	c, err := catalog.Start(catalog.Config{Node: node, Logger: node.Logger()})
	if err != nil {
		return nil, err
	}
	go func() {
		<-node.Done()
		c.Close()
	}()
	return &Services{catalog: c, owned: true}, nil
}

// With returns the services of an agent that runs in this program; see the method Catalog of
// package agent.
func With(c *catalog.Catalog) *Services { return &Services{catalog: c} }

// Close ends the calls that wait, as the end of the node does. Registered services stay until the node leaves.
func (s *Services) Close() {
	if s.owned {
		s.catalog.Close()
	}
}

// Health is the state of an instance. Find leaves out those that are Failing.
type Health string

// The states of an instance.
const (
	Healthy Health = "passing"
	Warning Health = "warning"
	Failing Health = "critical"
)

// Service is an instance of a service, for [Services.Register].
type Service struct {
	Name string // required; DNS can ask for letters, digits, hyphens and underscores alone
	// ID tells the instances on one node apart. Default: Name.
	ID string
	// Address is the address at which it listens. Default: that of the node.
	Address string
	Port    int
	Tags    []string
	Meta    map[string]string
	// TTL is how often the program must call Report: after a longer silence the instance is
	// Failing. If TTL is 0, the last report never expires.
	TTL time.Duration
}

// Register registers a service instance on this node. Other members find it a moment later. A new instance is
// [Healthy]. Registering the same ID again replaces the instance, but keeps its health; call [Services.Report] to
// change the health. The error says what is wrong with the service.
func (s *Services) Register(service Service) error {
	ttl := service.TTL
	if ttl == 0 {
		ttl = math.MaxInt64 / 2 // 146 years
	}
	return s.catalog.Register(catalog.Registration{
		Service: catalog.Service{
			ID: service.ID, Name: service.Name, Address: service.Address, Port: service.Port,
			Tags: slices.Clone(service.Tags), Meta: maps.Clone(service.Meta),
		},
		Checks: []catalog.Definition{{TTL: ttl, Status: catalog.Passing}},
	}, true)
}

// Report sets the health of an instance of this program. why is text for people.
func (s *Services) Report(id string, h Health, why string) error {
	return s.catalog.Report("service:"+id, catalog.Status(h), why)
}

// Deregister removes an instance.
func (s *Services) Deregister(id string) error { return s.catalog.Deregister(id) }

// Instance is an instance of a service in the cluster. The caller owns the instances that it gets, with their Tags and Meta.
type Instance struct {
	Name, ID string
	Node     string // the name of its node
	Address  string
	Port     int
	Tags     []string
	Meta     map[string]string
	Health   Health
	// Reason says what is wrong; empty for a healthy one.
	Reason string
}

// Addr returns "address:port", as for net.Dial.
func (i *Instance) Addr() string { return net.JoinHostPort(i.Address, strconv.Itoa(i.Port)) }

// Find returns the instances of a service to talk to, ordered by node and ID: those that have all
// of the tags and are not Failing. It leaves out instances on nodes that are dead or in
// maintenance. It does not use the network, but after the start of the node it waits while that
// is loading, for as long as its seeds are down; see [Services.Loading]. To limit that wait, call [hearsay.Node.WaitReady] first.
//
// Each call returns a new copy, which the caller may sort, filter or change. A program that needs a large service for each
// request can avoid the copy by keeping the last result of [Services.Watch].
func (s *Services) Find(name string, tags ...string) []Instance {
	return s.find(context.Background(), name, tags)
}

func (s *Services) find(ctx context.Context, name string, tags []string) []Instance {
	isWanted := func(i *catalog.Instance) bool { return healthOf(i) != Failing && hasTags(i, tags) }
	return whenLoaded(ctx, s, func() []Instance { return copyInstances(s.catalog.Service(name), name, isWanted) })
}

// All returns all instances of a service, also those that are Failing.
func (s *Services) All(name string) []Instance {
	always := func(*catalog.Instance) bool { return true }
	return whenLoaded(context.Background(), s, func() []Instance { return copyInstances(s.catalog.Service(name), name, always) })
}

// Names returns the names of all services that have instances.
func (s *Services) Names() []string {
	return whenLoaded(context.Background(), s, func() []string {
		tags, _ := s.catalog.Names()
		names := slices.AppendSeq(make([]string, 0, len(tags)), maps.Keys(tags))
		slices.Sort(names)
		return names
	})
}

// Watch returns the result of [Services.Find] now and whenever it changes, until ctx ends or the
// node stops. It begins when the node has the catalogue of its cluster, so that no service seems to be without
// instances at the start. A slow reader may miss results, but never the last one.
func (s *Services) Watch(ctx context.Context, name string, tags ...string) iter.Seq[[]Instance] {
	return func(yield func([]Instance) bool) {
		if !s.catalog.WaitSynced(ctx) {
			return
		}
		topic, told := catalog.TopicService(name), false
		var last []Instance
		for seen := uint64(0); ctx.Err() == nil; {
			now := s.catalog.Wait(ctx, topic, seen)
			if now <= seen {
				return // ctx or the node has ended
			}
			seen = now
			found := s.find(ctx, name, tags)
			if ctx.Err() != nil {
				return
			}
			if told && slices.EqualFunc(found, last, same) {
				continue
			}
			told = true
			last = cloneInstances(found) // the reader may change found
			if !yield(found) {
				return
			}
		}
	}
}

// same reports whether two instances are equal for a caller that chooses among them.
func same(a, b Instance) bool {
	return maps.Equal(a.Meta, b.Meta) && cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Address, b.Address), cmp.Compare(a.Port, b.Port),
		cmp.Compare(a.Health, b.Health), cmp.Compare(a.Reason, b.Reason), slices.Compare(a.Tags, b.Tags)) == 0
}
