package storedquery

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a store needs of a [hearsay.Node].
type Node interface {
	Self() hearsay.Member
	Members() []hearsay.Member
	RTT(a, b member.NodeID) (time.Duration, bool)
	Facts(prefix string) hearsay.Facts
}

// Call is what a client adds to a query.
type Call struct {
	Near   string       // replaces that of the query
	Client netip.Prefix // for Near "_ip"
	Token  string       // for other datacenters
	// Sees reports whether the client may see an instance of this cluster.
	Sees func(*services.Instance) bool
}

// Outcome is the result of a call.
type Outcome struct {
	Result
	Index uint64 // of the service in this cluster
	// Sorted is set if the nearest instances come first. Otherwise their order is random.
	Sorted bool
	// ByClient is set if the order depends on [Call].Client.
	ByClient bool
	// Remote is set if the instances are in another cluster.
	Remote *federation.Listing
	// Staleness says how old Remote is.
	Staleness federation.Staleness
}

// Run executes a query. It fails if it finds nothing and a datacenter is unreachable.
func (s *Store) Run(ctx context.Context, q *api.ServiceQuery, call Call) (out Outcome, err error) {
	local, fed := s.cfg.Catalog.Resolve(q.Service), s.cfg.Federation
	in := places{first: services.DefaultDatacenter, others: func() []string { return s.datacenters()[1:] }}
	if fed != nil {
		in.first = fed.Datacenter()
		if hasFailover(q) && s.cfg.Loaded() {
			fed.CatchUp() // or an agent that has just loaded could take its datacenter for the only one
		}
	}
	remote, staleness := make(map[string]*federation.Listing), make(map[string]federation.Staleness)
	in.instances = func(name string) ([]services.Instance, error) {
		if q.Service == "" { // a template has made it so
			return nil, nil
		}
		if name == in.first {
			return slices.DeleteFunc(slices.Clone(local.Instances), func(i services.Instance) bool { return !call.Sees(&i) }), nil
		}
		l, receipt, err := fed.Service(ctx, federation.Lookup{Datacenter: name, Name: q.Service, Token: call.Token})
		if err != nil {
			return nil, err
		}
		remote[name], staleness[name] = l, receipt.Staleness
		return l.Instances, nil
	}
	if out.Result, err = search(q, in); err == nil && len(out.Instances) == 0 && fed != nil && hasFailover(q) {
		err = fed.Blind(q.Failover.Datacenters)
	}
	if err != nil {
		return out, err
	}
	out.Index, out.Remote, out.Staleness = local.Index, remote[out.Datacenter], staleness[out.Datacenter]
	out.ByClient = cmp.Or(call.Near, q.Near) == "_ip"
	rand.Shuffle(len(out.Instances), func(i, j int) { out.Instances[i], out.Instances[j] = out.Instances[j], out.Instances[i] })
	if from := s.nearest(cmp.Or(call.Near, q.Near), call.Client); !from.IsZero() && out.Remote == nil {
		SortByDistance(s.cfg.Node, from, out.Instances, func(i *services.Instance) member.NodeID { return i.Node.Member })
		out.Sorted = true
	}
	return out, nil
}

// nearest returns the member that Near stands for; zero if there is none.
func (s *Store) nearest(near string, client netip.Prefix) (id member.NodeID) {
	switch {
	case near == "":
	case near == "_agent", near == "_ip" && client.Addr().IsLoopback():
		id = s.cfg.Node.Self().ID
	case near == "_ip":
		for _, m := range s.cfg.Node.Members() {
			if m.Live() && client.Contains(m.Addr.Addr().Unmap().WithZone("")) {
				return m.ID
			}
		}
	default:
		if n := s.cfg.Catalog.NodeNamed(near); n != nil {
			id = n.Member
		}
	}
	return id
}

// farthest stands for a round trip without an estimate.
const farthest = time.Duration(math.MaxInt64)

func distance(node Node, from, to member.NodeID) time.Duration {
	if from == to {
		return -1
	}
	if rtt, known := node.RTT(from, to); known {
		return rtt
	}
	return farthest
}

// SortByDistance orders items by the estimated round trip from a member to their nodes. Those without an estimate are last.
func SortByDistance[T any](node Node, from member.NodeID, items []T, nodeOf func(*T) member.NodeID) {
	trips := make(map[member.NodeID]time.Duration)
	for i := range items {
		to := nodeOf(&items[i])
		if _, known := trips[to]; !known {
			trips[to] = distance(node, from, to)
		}
	}
	slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(trips[nodeOf(&a)], trips[nodeOf(&b)]) })
}
