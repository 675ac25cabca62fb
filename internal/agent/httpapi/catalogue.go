package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// catalogue is what the node knows of services, for the endpoints that read all of it.
type catalogue struct {
	*catalog.Catalog // nil: endpoints for services answer 501
	node             Node
	save             func(context.Context) error // waits until this agent's services are on disk; may be nil
	changing         sync.Mutex                  // see apply
	registering      registering
	saved            atomic.Uint64 // a revision of the catalogue that is on disk
}

var errNoCatalogue = refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent has no catalog of services")

// offered returns an error if the agent has no catalogue.
func (c *catalogue) offered() error {
	if c.Catalog == nil {
		return errNoCatalogue
	}
	return nil
}

// await is [catalog.Catalog.Wait], but fails if the catalogue is closed. That never blocks, so a caller would spin.
func (c *catalogue) await(ctx context.Context, topic catalog.Topic, seen uint64) error {
	isPresent := seen == c.Index(topic)
	if c.Wait(ctx, topic, seen) == seen && isPresent && ctx.Err() == nil {
		return catalog.ErrClosed
	}
	return nil
}

// apply makes a change unless may refuses it. No other request comes between the two, so the change
// hits the service that the decision was about.
func (c *catalogue) apply(may, call func(*catalog.Catalog) error) error {
	if c.Catalog == nil {
		return errNoCatalogue
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	if err := may(c.Catalog); err != nil {
		return err
	}
	return call(c.Catalog)
}

// change changes the services of this agent, and returns when that is on disk. Applications
// register only once, so a registration must survive if the agent is killed a moment later. So must
// the report of a failure.
func (c *catalogue) change(r *http.Request, may, call func(*catalog.Catalog) error) error {
	if err := c.apply(may, call); err != nil {
		return err
	}
	return c.awaitSave(r)
}

// awaitSave returns when all changes of this agent's services are on disk.
func (c *catalogue) awaitSave(r *http.Request) error {
	if err := c.flush(r.Context()); err != nil {
		return Unsaved(err)
	}
	return nil
}

// flush is awaitSave with the error of the disk.
func (c *catalogue) flush(ctx context.Context) error {
	revision := c.Revision()
	if c.save == nil || revision <= c.saved.Load() {
		return nil
	}
	if err := c.save(ctx); err != nil {
		return err
	}
	c.saved.Store(revision)
	return nil
}

// Unsaved returns the error for a change of this agent's own state that its disk has not taken.
func Unsaved(cause error) error {
	return refuse(http.StatusInternalServerError, api.ReasonUnsaved, "the change is in effect, but a restart of the agent may lose it: "+cause.Error())
}

const (
	// panicHeader is set on an answer about a service whose instances are a last resort.
	panicHeader = "X-Hearsay-Panic"
	// unreachableHeader says how many members may be on the other side of a partition.
	unreachableHeader = "X-Hearsay-Unreachable"
)

// doubts sets the headers that say what is doubtful about an answer with held last resorts.
func (c *catalogue) doubts(w http.ResponseWriter, held int) {
	if held > 0 {
		w.Header().Set(panicHeader, "true")
	}
	if n := c.Unreachable(); n > 0 {
		w.Header().Set(unreachableHeader, strconv.Itoa(n))
	}
}

// has reports whether a caller sees a service or a node with a name, or a service of this agent with
// that ID.
func (c *catalogue) has(who *caller, name string) bool {
	if c.Catalog == nil {
		return false
	}
	if own, _, found := c.OwnService(name); found {
		name = own.Name
	}
	return len(c.Service(name).Instances) > 0 && who.sees(acl.Service, name) || c.NodeNamed(name) != nil && who.sees(acl.Node, name)
}

// keepsCheck reports whether a service of this agent has a check after a registration that brings none.
func (c *catalogue) keepsCheck(id string, replaceChecks bool) (keeps bool) {
	if c.Catalog != nil {
		services.Enter(c.Own, func(m *services.Machine) { keeps = m.KeepsCheck(id, replaceChecks) })
	}
	return keeps
}

// hasCheck reports whether a service of a node has a check.
func (c *catalogue) hasCheck(node, serviceID string) bool {
	if c.Catalog == nil {
		return false
	}
	v, _ := c.Node(node)
	return v != nil && slices.ContainsFunc(v.Checks, func(k *catalog.Check) bool { return k.ServiceID == serviceID })
}

// instances returns the instances of a service that match a request.
func (c *catalogue) instances(a *ask, name string) (found []catalog.Instance, index uint64, held int) {
	find := c.Service
	if a.consul { // only Consul's interface has the service "consul"
		find = c.Resolve
	}
	answer := find(name)
	found = slices.Grow(found, len(answer.Instances))
	for i := range answer.Instances {
		if a.wants(&answer.Instances[i]) {
			found = append(found, a.checkReader().instance(&answer.Instances[i]))
		}
	}
	sortNear(c.node, a.near, found, func(i *catalog.Instance) member.NodeID { return i.Node.Member })
	return found, answer.Index, heldFor(a.caller, name, answer)
}

// heldFor returns how many instances of a service are a last resort, if the caller may know.
func heldFor(c *caller, name string, answer *catalog.Answer) int {
	if answer.Held == 0 || !c.sees(acl.Service, name) {
		return 0
	}
	return answer.Held
}
