package httpapi

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/member"
)

// hearsayServices serves the services of the cluster, and streams their changes.
type hearsayServices struct{ *backend }

// watch streams the instances of a service as server-sent events: first the present ones,
// and then all of them again whenever one changes. The ID of an event is the index of blocking
// reads. A reader that comes back with it gets no event before the next change.
func (h *hearsayServices) watch(w http.ResponseWriter, r *http.Request, a *ask) error {
	last := r.Header.Get("Last-Event-ID")
	seen, err := strconv.ParseUint(cmp.Or(last, "0"), 10, 64)
	if err != nil {
		return invalid("Last-Event-ID", last)
	}
	name := r.PathValue("name")
	noteTopic(w, catalog.TopicService(name), false)
	return h.waiters.stream(w, r, func(ctx context.Context, send sender) {
		for {
			if h.catalogue.await(ctx, catalog.TopicService(name), seen) != nil {
				return
			}
			news, err := h.newsOf(r, *a, name)
			if err != nil || (news.index != seen && !send(news)) || ctx.Err() != nil {
				return
			}
			seen = news.index
		}
	})
}

// watchAll does the same for all services. The present ones come between a resync and a
// current event, and changes follow. A service that has lost its last instance comes once, without
// instances.
func (h *hearsayServices) watchAll(w http.ResponseWriter, r *http.Request, a *ask) error {
	noteTopic(w, catalog.TopicServices, false)
	return h.waiters.stream(w, r, func(ctx context.Context, send sender) {
		if !send(api.ServiceNews{Kind: api.ChangeResync, Instances: []api.ServiceEntry{}}) {
			return
		}
		known := make(map[string]bool)
		for seen := uint64(0); ctx.Err() == nil; {
			names, index := h.catalogue.Changed(seen, known)
			for _, name := range names {
				news, err := h.newsOf(r, *a, name)
				if err != nil {
					return
				}
				if !news.found && !known[name] {
					continue
				}
				if !send(news) {
					return
				}
				if known[name] = true; !news.found {
					delete(known, name)
				}
			}
			if seen == 0 && !send(api.ServiceNews{Kind: api.ChangeCurrent, Index: index, Instances: []api.ServiceEntry{}}) {
				return
			}
			seen = index
			if h.catalogue.await(ctx, catalog.TopicServices, seen) != nil {
				return
			}
		}
	})
}

// selection reads which instances a request is for.
func (h *hearsayServices) selection(_ http.ResponseWriter, r *http.Request) (*ask, error) {
	q := r.URL.Query()
	passing, err := flagOf(q, "passing")
	return &ask{caller: callerOf(r), passing: passing, tags: q["tag"]}, cmp.Or(err, h.catalogue.offered())
}

// serviceEvent is an [api.ServiceNews] as a line of JSON, which all streams share.
type serviceEvent struct {
	text  []byte
	index uint64
	found bool // it has instances
}

func (h *hearsayServices) newsOf(r *http.Request, a ask, name string) (serviceEvent, error) {
	a.scope = h.writeScope(r) // for each event, since a stream may outlast a token
	e, err := h.shared(api.Prefix+"services/"+name+"/watch", catalog.TopicService(name), a, gzipped.None, func(a *ask) (result, error) {
		found, index, held := h.catalogue.instances(a, name)
		news := &shapes.News{Service: name, Index: index, Held: held, Instances: found}
		return result{parts: encoded.Whole(news), index: index, found: len(found) > 0}, nil
	})
	if err != nil {
		return serviceEvent{}, err
	}
	defer h.cache.release(e)
	return serviceEvent{e.texts[0], e.index, e.found}, nil
}

// summaries counts the instances of each service by status, the lost ones included.
func (h *hearsayServices) summaries(w http.ResponseWriter, r *http.Request) error {
	if err := h.catalogue.offered(); err != nil {
		return err
	}
	tags, _ := h.catalogue.Names()
	lost := make(map[string][]catalog.Instance, len(tags))
	for name := range tags {
		lost[name] = nil
	}
	for _, i := range h.catalogue.Lost("") {
		lost[i.Service.Name] = append(lost[i.Service.Name], i)
	}
	out, caller := make([]api.ServiceSummary, 0, len(lost)), callerOf(r)
	for _, name := range slices.Sorted(maps.Keys(lost)) {
		if !caller.sees(acl.Service, name) {
			continue
		}
		sum := api.ServiceSummary{Name: name, Tags: append([]string{}, tags[name]...)}
		listed, gone := h.withLost(caller, name, lost[name])
		for n := range listed {
			if listed[n].Service.Name == name { // each spelling has a summary of its own
				*countOf(&sum, &listed[n])++
			}
		}
		for n := range gone {
			sum.Lost, sum.Tags = sum.Lost+1, append(sum.Tags, gone[n].Service.Tags...)
		}
		slices.Sort(sum.Tags)
		sum.Tags = slices.Compact(sum.Tags)
		if _, named := tags[name]; named || sum.Lost > 0 {
			out = append(out, sum)
		}
	}
	noteFound(w, len(out) > 0)
	noteTopic(w, catalog.TopicServices, len(out) == 0)
	return ok(w, out)
}

// withLost returns the instances of a service that a caller sees: those that the catalogue lists,
// and those of lost. An instance that runs again on a node of the same name is not lost.
func (h *hearsayServices) withLost(c *caller, name string, lost []catalog.Instance) (listed, gone []catalog.Instance) {
	listed, _, _ = h.catalogue.instances(&ask{caller: c}, name)
	if len(lost) == 0 {
		return listed, nil
	}
	counted := make(map[[2]string]bool)
	for n := range listed {
		counted[[2]string{listed[n].Node.Name, listed[n].Service.ID}] = true
	}
	for n := range lost {
		if key := [2]string{lost[n].Node.Name, lost[n].Service.ID}; !counted[key] && c.seesInstance(&lost[n]) {
			counted[key], gone = true, append(gone, lost[n])
		}
	}
	return listed, gone
}

func countOf(sum *api.ServiceSummary, i *catalog.Instance) *int {
	if i.Held {
		return &sum.LastResort
	}
	switch i.Status {
	case catalog.Passing:
		return &sum.Passing
	case catalog.Warning:
		return &sum.Warning
	case catalog.Maintenance:
		return &sum.Maintenance
	}
	return &sum.Critical
}

// instances lists the instances of a service, the lost ones included, those with a problem first.
func (h *hearsayServices) instances(w http.ResponseWriter, r *http.Request) error {
	if err := h.catalogue.offered(); err != nil {
		return err
	}
	name := r.PathValue("name")
	listed, gone := h.withLost(callerOf(r), name, h.catalogue.Lost(name))
	found := slices.Concat(gone, listed)
	out := make([]api.ServiceInstance, len(found))
	self, ownChecks := h.node.Self().ID, sync.OnceValue(h.ownChecksByID)
	for n := range found {
		i := &found[n]
		out[n] = api.ServiceInstance{
			ID: i.Service.ID, Node: i.Node.Name, Address: net.JoinHostPort(i.Address(), strconv.Itoa(i.Service.Port)),
			Tags: append([]string{}, i.Service.Tags...), Meta: maps.Clone(i.Service.Meta), Status: string(i.Status), Reason: i.Reason,
			Held: i.Held, Lost: n < len(gone), Left: i.Node.State == member.Left,
		}
		if i.Reason != "" && i.Node.Member == self {
			out[n].Reason = i.PresentReason(ownChecks())
		}
	}
	rank := func(i api.ServiceInstance) int {
		if i.Status == string(catalog.Passing) && !i.Held {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(out, func(a, b api.ServiceInstance) int { return rank(a) - rank(b) })
	noteFound(w, len(out) > 0)
	noteTopic(w, catalog.TopicService(name), len(out) == 0)
	return ok(w, out)
}

func (h *hearsayServices) ownChecksByID() map[string]*catalog.Check {
	all := h.catalogue.OwnChecks()
	byID := make(map[string]*catalog.Check, len(all))
	for n := range all {
		byID[all[n].ID] = &all[n].Check
	}
	return byID
}

const (
	drainDefault = 30 * time.Second
	drainMax     = 24 * time.Hour
)

// drain puts a service into maintenance mode, and deregisters it after a while.
func (h *hearsayServices) drain(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	after, err := durationOf(q, "after", drainDefault, drainMax)
	if err != nil {
		return err
	}
	err = h.catalogue.change(r, mayChangeService(r), func(c *catalog.Catalog) error { return c.Drain(r.PathValue("id"), after) })
	return reply(w, struct{}{}, err)
}

// labelPrefix begins the labels that Prometheus' consul_sd gives.
const labelPrefix = "__meta_consul_"

const targetsPath = api.Prefix + "http-sd"

// targets lists all instances as Prometheus' http_sd takes them: one group for each, with the labels that
// its consul_sd gives, so that relabelling carries over.
func (h *hearsayServices) targets(w http.ResponseWriter, r *http.Request, a *ask) error {
	services := itemsOf(r.URL.Query()["service"])
	out, held := []api.TargetGroup{}, 0
	for i := range h.catalogue.Instances() {
		if (len(services) == 0 || slices.ContainsFunc(services, func(name string) bool { return strings.EqualFold(name, i.Service.Name) })) && a.wants(&i) {
			if out = append(out, targetOf(&i)); i.Held {
				held++
			}
		}
	}
	h.catalogue.doubts(w, held)
	noteFound(w, len(out) > 0)
	noteTopic(w, catalog.TopicServices, len(out) == 0)
	return ok(w, out)
}

func targetOf(i *catalog.Instance) api.TargetGroup {
	n, s := i.Node, i.Service
	labels := map[string]string{
		"address": n.Address, "node": n.Name, "tags": "," + strings.Join(s.Tags, ",") + ",", "service": s.Name, "service_id": s.ID,
		"service_address": s.Address, "service_port": strconv.Itoa(s.Port), "health": string(i.Status), "dc": n.Datacenter,
	}
	for prefix, more := range map[string]map[string]string{"metadata_": n.Meta, "service_metadata_": s.Meta, "tagged_address_": n.Tagged} {
		for key, value := range more {
			labels[prefix+labelName(key)] = value
		}
	}
	out := api.TargetGroup{Targets: []string{net.JoinHostPort(i.Address(), strconv.Itoa(s.Port))}, Labels: make(map[string]string, len(labels))}
	for name, value := range labels {
		out.Labels[labelPrefix+name] = value
	}
	return out
}

var unlabelled = regexp.MustCompile(`[^a-zA-Z0-9_]`)

// labelName replaces the characters of a key that the name of a label cannot have.
func labelName(key string) string { return unlabelled.ReplaceAllString(key, "_") }
