package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// consulQueries serves prepared queries.
type consulQueries struct{ *backend }

// execute answers a prepared query. Without strict-queries, a name that no query has or had stands for its service,
// and returns the passing instances, nearest first.
func (h *consulQueries) execute(w http.ResponseWriter, r *http.Request) error {
	if err := h.catalogue.offered(); err != nil {
		return err
	}
	q := r.URL.Query()
	connect, err := flagOf(q, "connect")
	if err != nil {
		return err
	}
	if connect && q.Get("connect") != "" { // Consul ignores it without a value
		return noMesh(w)
	}
	limit, err := limitIn(q, 0)
	if err != nil {
		return err
	}
	name := r.PathValue("name")
	noteTopic(w, catalog.TopicService(name), true) // for status 404
	if !h.cfg.Queries.IsService(name) {
		return h.executeStored(w, r, limit)
	}
	all := h.catalogue.Resolve(name).Instances
	if !slices.ContainsFunc(all, func(i catalog.Instance) bool { return callerOf(r).sees(acl.Service, i.Service.Name) }) {
		return refuse(http.StatusNotFound, api.ReasonNotFound, "Query not found: no service has the name "+quote(name))
	}
	a := ask{caller: callerOf(r), scope: h.writeScope(r), consul: true, near: cmp.Or(q.Get("near"), "_agent"), passing: true}
	found, index, held := h.catalogue.instances(&a, name)
	found = found[:min(limit, len(found))]
	setIndex(w, index)
	h.catalogue.doubts(w, held)
	noteFound(w, len(found) > 0)
	noteTopic(w, catalog.TopicService(name), len(found) == 0)
	return ok(w, api.QueryResult{Service: name, Nodes: shapes.Each(found, shapes.Entry), Datacenter: h.datacenterNames()[0]})
}

// on returns a handler that needs the store. Its errors get the statuses of Consul.
func (h *consulQueries) on(serve handler) handler {
	return ifOffered(h.cfg.Queries != nil, errNoCatalogue, func(w http.ResponseWriter, r *http.Request) error {
		err := serve(w, r)
		switch {
		case errors.Is(err, storedquery.ErrNotFound) && isRead(r):
			return refuse(http.StatusNotFound, api.ReasonNotFound, err.Error())
		case errors.Is(err, storedquery.ErrNotFound):
			return refuse(http.StatusInternalServerError, api.ReasonNotFound, "Cannot modify non-existent prepared query: "+quote(r.PathValue("id")))
		case errors.Is(err, storedquery.ErrInvalid):
			return refuse(http.StatusInternalServerError, api.ReasonBadRequest, err.Error())
		}
		return err
	})
}

// list returns all queries, or the one with the {id} of the path.
func (h *consulQueries) list(w http.ResponseWriter, r *http.Request) error {
	seenIndex, wait, err := h.waiters.blocking(r, r.URL.Query())
	if err != nil {
		return err
	}
	if err := block(r, seenIndex, wait, h.cfg.Queries.Wait); err != nil {
		return err
	}
	all, index := h.cfg.Queries.List()
	setIndex(w, index)
	if id := r.PathValue("id"); id != "" {
		at := slices.IndexFunc(all, func(q api.StoredQuery) bool { return strings.EqualFold(q.ID, id) })
		if at < 0 {
			return storedquery.ErrNotFound
		}
		if err := callerOf(r).need(acl.Query, acl.Read, all[at].Name); err != nil {
			return err
		}
		all = all[at : at+1]
	}
	all = seen(all, func(q api.StoredQuery) bool { return callerOf(r).sees(acl.Query, q.Name) })
	noteFound(w, len(all) > 0)
	return ok(w, all)
}

func (h *consulQueries) explain(w http.ResponseWriter, r *http.Request) error {
	q, err := h.cfg.Queries.Resolve(r.PathValue("name"))
	if err != nil {
		return err
	}
	if err := callerOf(r).need(acl.Query, acl.Read, q.Name); err != nil {
		return err
	}
	setIndex(w, q.ModifyIndex)
	noteFound(w, true)
	return ok(w, api.QueryExplanation{Query: q})
}

// queryFields are the fields that clients of Consul send in a query. Others are refused: without a
// misplaced or misspelled condition, a query would return instances that it should leave out.
type queryFields struct {
	api.StoredQuery
	RaftIndex any
	Service   struct {
		api.ServiceQuery
		Namespace, Partition, Peer, SamenessGroup string
		Failover                                  struct {
			api.QueryFailover
			Targets []struct{ Datacenter, Namespace, Partition, Peer string }
		}
	}
}

// put creates a query, or replaces the one with the {id} of the path.
func (h *consulQueries) put(w http.ResponseWriter, r *http.Request) error {
	var q api.StoredQuery
	if _, err := decodeKnown(r, &q, new(queryFields)); err != nil {
		return err
	}
	switch id := r.PathValue("id"); {
	case q.Session != "":
		return lacks(w, "sessions", "a lock needs agreement on who holds it")
	case q.Service.Connect:
		return noMesh(w)
	case id == "" && q.ID != "":
		return refuse(http.StatusInternalServerError, api.ReasonBadRequest, "ID must be empty when creating a new prepared query")
	default:
		q.ID = id
	}
	failover := &q.Service.Failover
	for _, target := range failover.Targets {
		failover.Datacenters = append(failover.Datacenters, target.Datacenter)
	}
	failover.Targets = nil
	id, err := h.cfg.Queries.Put(r.Context(), q, mayWriteQuery(r))
	if err != nil {
		return err
	}
	if err := h.confirm(w, r); err != nil {
		return err
	}
	if unknown := h.cfg.Queries.Unknown(&q.Service); len(unknown) > 0 {
		addProblem(w, "failover skips datacenters that are not known here: "+quote(strings.Join(unknown, ", ")))
	}
	if q.ID != "" {
		return nil
	}
	return ok(w, struct{ ID string }{id})
}

func (h *consulQueries) delete(w http.ResponseWriter, r *http.Request) error {
	err := h.cfg.Queries.Delete(r.Context(), r.PathValue("id"), mayWriteQuery(r))
	if err != nil && !errors.Is(err, storedquery.ErrNotFound) {
		return err
	}
	return cmp.Or(h.confirm(w, r), err) // a query may be missing only because of a deletion that is still unsaved
}

func mayWriteQuery(r *http.Request) func(name string) error {
	return func(name string) error { // names have no case, so "DB" would get the traffic for "db"
		if err := callerOf(r).need(acl.Query, acl.Write, strings.ToLower(name)); err != nil {
			return err
		}
		return callerOf(r).need(acl.Query, acl.Write, name)
	}
}

// executeStored answers with the result of a stored query.
func (h *consulQueries) executeStored(w http.ResponseWriter, r *http.Request, limit int) error {
	q, err := h.cfg.Queries.Resolve(r.PathValue("name"))
	if err != nil {
		return err
	}
	params := r.URL.Query()
	client, _ := netip.ParseAddrPort(r.RemoteAddr) // zero for a Unix socket and for a link
	near := client.Addr()
	first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-For"), ",")
	if behind, err := netip.ParseAddr(strings.TrimSpace(first)); err == nil { // it decides only about the order
		near = behind
	}
	found, err := h.cfg.Queries.Run(r.Context(), &q.Service, storedquery.Call{
		Near: params.Get("near"), Client: netip.PrefixFrom(near.Unmap(), near.Unmap().BitLen()), Token: tokenOf(r), Sees: callerOf(r).seesInstance,
	})
	if err != nil {
		return remoteRefusal(err)
	}
	shows := checkReader{callerOf(r), h.writeScope(r)}
	entries := shapes.Each(found.Instances[:min(limit, len(found.Instances))], func(in *catalog.Instance) api.ServiceEntry {
		if found.Remote != nil {
			return *found.Remote.Entries[in.Service]
		}
		shown := shows.instance(in)
		return shapes.Entry(&shown)
	})
	setIndex(w, found.Index)
	noteFound(w, len(entries) > 0)
	topic := catalog.TopicService(q.Service.Service)
	if found.Remote != nil {
		noteRemote(w, found.Datacenter, found.Staleness)
		if len(entries) > 0 {
			topic = catalog.Topic{} // the answer has nothing of this datacenter
		}
	}
	noteTopic(w, topic, len(entries) == 0)
	if h.catalogue.doubts(w, 0); found.Held {
		w.Header().Set(panicHeader, "true")
	}
	return ok(w, api.QueryResult{
		Service: q.Service.Service, Nodes: entries, DNS: q.DNS, Datacenter: found.Datacenter, Failovers: found.Failovers,
	})
}
