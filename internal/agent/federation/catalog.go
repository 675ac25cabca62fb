package federation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// lookupTimeout bounds a lookup that has no kept response. Resolvers wait five seconds, in which a
// stored query may have to try two datacenters. The request goes on, and serves the next lookup.
const lookupTimeout = 2 * time.Second

// heldHeader marks a response whose instances are a last resort.
const heldHeader = "X-Hearsay-Panic"

// Lookup asks another datacenter about one name. The first lookup crosses the link. A blocking query
// then keeps the response current, so further ones cost no traffic.
type Lookup struct {
	Datacenter, Name, Token string
	// Stale accepts the last response while the datacenter is unreachable.
	Stale bool
}

// Listing is instances in another datacenter. It is shared, and never changes.
type Listing struct {
	services.Answer
	// Entries has the instances as the datacenter sent them, by their services.
	Entries map[*services.Service]*api.ServiceEntry
	// For a stored query: the name of its service, and its TTL.
	Service, TTL string
}

// Receipt says how old the result of a lookup is.
type Receipt struct {
	Staleness
	// Current reports whether a stale lookup would return the same. It is cheap, and keeps the blocking
	// query going.
	Current func() bool
}

// Service returns all instances of a service.
func (f *Federation) Service(ctx context.Context, l Lookup) (*Listing, Receipt, error) {
	return lookup(ctx, f, l, "/v1/health/service/", "", func(resp *Response, entries []api.ServiceEntry) *Listing { return listingOf(resp, entries) })
}

// Query returns the result of a query that is stored in the datacenter. It is up to a second old, since
// queries do not block.
func (f *Federation) Query(ctx context.Context, l Lookup) (*Listing, error) {
	out, _, err := lookup(ctx, f, l, "/v1/query/", "/execute", func(resp *Response, result api.QueryResult) *Listing {
		out := listingOf(resp, result.Nodes)
		out.Service, out.TTL = result.Service, result.DNS.TTL
		return out
	})
	return out, err
}

// Node returns a node, or nil if there is none.
func (f *Federation) Node(ctx context.Context, l Lookup) (*services.Node, error) {
	out, _, err := lookup(ctx, f, l, "/v1/catalog/node/", "", func(_ *Response, found *struct{ Node api.Node }) *services.Node {
		if found == nil {
			return nil
		}
		return nodeOf(&found.Node)
	})
	return out, err
}

// lookup reads a path, and converts each version of the response once.
func lookup[In, Out any](ctx context.Context, f *Federation, l Lookup, before, after string, convert func(*Response, In) *Out) (*Out, Receipt, error) {
	req := Request{Datacenter: l.Datacenter, Method: http.MethodGet, Path: before + url.PathEscape(l.Name) + after, Token: l.Token, Follow: true, Stale: l.Stale, Lane: Urgent}
	if err := f.prepare(&req); err != nil {
		return nil, Receipt{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	last, isCurrent, err := f.watches.read(ctx, req)
	staleness := last.Staleness
	if err != nil {
		return nil, Receipt{}, unreachable(l.Datacenter, err)
	}
	if !f.accepts(staleness) {
		return nil, Receipt{}, fmt.Errorf("the data of datacenter %s is %v old (%s), and the agent's max-stale allows %v",
			l.Datacenter, staleness.Age.Round(time.Millisecond), staleness.Cause, f.cfg.MaxStale)
	}
	last.Decode.Do(func() {
		var in In
		if last.Status == http.StatusOK {
			last.Invalid = json.Unmarshal(last.Body, &in)
		} else if last.Status != http.StatusNotFound {
			last.Invalid = errors.New(textOf(&last.Response))
		}
		last.Value = convert(&last.Response, in)
	})
	if last.Invalid != nil {
		return nil, Receipt{}, fmt.Errorf("datacenter %s: %w", l.Datacenter, last.Invalid)
	}
	current := func() bool {
		now, same := isCurrent()
		return same && f.accepts(now)
	}
	return last.Value.(*Out), Receipt{staleness, current}, nil
}

func (f *Federation) accepts(s Staleness) bool { return f.cfg.MaxStale == 0 || s.Age <= f.cfg.MaxStale }

func listingOf(resp *Response, entries []api.ServiceEntry) *Listing {
	out := &Listing{Answer: services.Answer{Index: resp.Index}, Entries: make(map[*services.Service]*api.ServiceEntry, len(entries))}
	held := resp.Header.Get(heldHeader) == "true"
	for i := range entries {
		e := &entries[i]
		in := services.Instance{Node: nodeOf(&e.Node), Service: serviceOf(&e.Service), Status: services.Passing}
		for k := range e.Checks {
			c := &services.Check{ID: e.Checks[k].CheckID, Status: services.Status(e.Checks[k].Status)}
			if in.Checks = append(in.Checks, c); c.Status.Worse(in.Status) {
				in.Status = c.Status
			}
		}
		if in.Held = held && !in.Status.Worse(services.Warning); in.Held {
			out.Held++
		}
		out.Instances, out.Entries[in.Service] = append(out.Instances, in), e
	}
	return out
}

func nodeOf(n *api.Node) *services.Node {
	return &services.Node{ID: n.ID, Name: n.Node, Address: n.Address, Datacenter: n.Datacenter, Tagged: n.TaggedAddresses, Meta: n.Meta}
}

func serviceOf(s *api.AgentService) *services.Service {
	out := &services.Service{
		ID: s.ID, Name: s.Service, Tags: s.Tags, Address: s.Address, Port: s.Port, Meta: s.Meta, Weights: services.Weights(s.Weights),
		Tagged: make(map[string]services.Endpoint, len(s.TaggedAddresses)),
	}
	for name, a := range s.TaggedAddresses {
		out.Tagged[name] = services.Endpoint(a)
	}
	for _, p := range s.Ports {
		out.Ports = append(out.Ports, services.Port(p))
	}
	return out
}
