package dns

import (
	"context"
	"strings"
	"time"
	"weak"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// isHere reports whether a datacenter in a name is this one. The empty name stands for it too.
func (r *records) isHere(datacenter string) bool {
	if datacenter == "" {
		return true
	}
	if f := r.cfg.Federation; f != nil {
		return datacenter == f.Datacenter()
	}
	return datacenter == r.names.ofNodes(r.cfg.Catalog).datacenter
}

// isRemote reports whether a question is about another datacenter. That may be unknown: while no
// gateway is running, an agent cannot tell.
func (r *records) isRemote(q *question) bool {
	f := r.cfg.Federation
	return f != nil && !r.isHere(q.datacenter) && (q.kind != kindBetween || f.Knows(q.datacenter))
}

// remote answers a question about another datacenter, which decides what the default token may see.
// While that is unreachable, it answers with the last instances for [federation.StaleMax].
func (r *records) remote(q question, domain string, kind uint16) found {
	f, ctx := r.cfg.Federation, context.Background() // lookups have a timeout
	ask := federation.Lookup{Datacenter: q.datacenter, Name: q.name, Stale: true}
	switch {
	case q.kind == kindAddress:
		return address(q.name, kind)
	case q.kind == kindNode:
		n, err := f.Node(ctx, ask)
		if n == nil {
			return found{failed: err != nil}
		}
		return r.nodeAnswer(n, kind)
	case q.kind == kindQuery:
		l, err := f.Query(ctx, ask)
		if err != nil {
			return found{failed: true}
		}
		return r.queryAnswer(l.Instances, q, domain, kind, r.queryTTL(l.Service, l.TTL))
	case q.kind == kindService:
		l, receipt, err := f.Service(ctx, ask)
		if err != nil {
			return found{failed: true}
		}
		out := r.instances(nil, l.Instances, q, domain, kind, r.cfg.serviceTTL(q.name))
		out.from = origin{service: q.name, answer: weak.Make(&l.Answer), current: receipt.Current}
		out.exists = out.exists || q.name == "_tcp" // see hasBelow
		return out
	}
	return found{exists: true}
}

// query answers a stored query. If there is none and strict-queries is off, the name may be that of a service.
func (r *records) query(v *viewer, q question, domain string, kind uint16) found {
	store := r.cfg.Queries
	if store == nil {
		return found{}
	}
	if store.IsService(q.name) {
		if strings.Contains(q.name, ".") {
			return found{topic: catalog.TopicService(q.name)}
		}
		out := r.service(v, q, domain, kind, "")
		from := out.from
		out.from.current = func() bool { return store.IsService(q.name) && r.isCurrent(&from) }
		return out
	}
	stored, err := store.Resolve(q.name)
	if err != nil { // the store holds the queries too
		return found{topic: catalog.TopicService(q.name)}
	}
	call := storedquery.Call{Client: q.client, Sees: v.seesInstance}
	result, err := store.Run(context.Background(), &stored.Service, call)
	if err != nil {
		return found{failed: true}
	}
	out := r.queryAnswer(result.Instances, q, domain, kind, r.queryTTL(stored.Service.Service, stored.DNS.TTL))
	out.sorted, out.byClient = result.Sorted, result.ByClient
	if result.Remote == nil || !out.exists {
		out.topic = catalog.TopicService(stored.Service.Service)
	}
	return out
}

// queryAnswer returns the records of the instances that a stored query has chosen.
func (r *records) queryAnswer(chosen []catalog.Instance, q question, domain string, kind uint16, ttl uint32) found {
	q.chosen = true
	return r.instances(nil, chosen, q, domain, kind, ttl)
}

// queryTTL returns the TTL of a stored query, or else that of its service.
func (r *records) queryTTL(service, text string) uint32 {
	const most = 1<<31 - 1 // RFC 2181, 8
	if ttl, err := time.ParseDuration(text); err == nil && ttl >= 0 {
		return uint32(min(ttl/time.Second, most))
	}
	return r.cfg.serviceTTL(strings.ToLower(service))
}
