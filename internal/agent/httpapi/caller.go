package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// caller is the client of one request with its rights. Handlers ask it what they may do and show.
// Without rules and audit log, a request without a token may have none; a nil caller may do everything. Its methods are safe
// for concurrent use.
type caller struct {
	server *Server
	secret string // as the request has it; may be empty
	// unruled is why the request would be refused if rules were off.
	unruled   error
	reads     bool // the method changes nothing
	diagnoses bool // see admitDiagnosis
	// standing is fixed for a read, so that an answer is made with one set of rights.
	standing atomic.Pointer[standing]

	cancel context.CancelFunc
	ended  atomic.Pointer[error] // why the request was interrupted

	asked  atomic.Pointer[acl.Access] // what was needed last
	missed atomic.Pointer[acl.Access] // what was first refused or hidden, or would have been
	object atomic.Pointer[string]     // for the audit log, in the place of asked
	looked atomic.Bool                // the token mattered

	noted *decisions // see noting
}

// standing is what a token is good for at one moment.
type standing struct {
	acl.Grant
	// err is set if the token is unknown, or rules are not loaded. Then Grant is zero.
	err error
	// holder is set if the request brought a valid token.
	holder bool
	// lenient lets pass what no rule allows, except changes and reads of the rules themselves.
	lenient bool
}

// undecided reports whether the request must be refused because rules are not loaded.
func (st *standing) undecided() bool { return !st.lenient && errors.Is(st.err, tokens.ErrLoading) }

type callerKey struct{}

func callerOf(r *http.Request) *caller {
	c, _ := r.Context().Value(callerKey{}).(*caller)
	return c
}

// known refuses a token that is unknown.
func (c *caller) known() error {
	c.looked.Store(true)
	if st := c.standing.Load(); !st.lenient {
		return st.err
	}
	return nil
}

// need refuses a request unless its token has a level on an object.
func (c *caller) need(resource acl.Resource, level acl.Level, name string) error {
	return c.needAccess(acl.Access{Resource: resource, Level: level, Name: name})
}

func (c *caller) needAccess(a acl.Access) error {
	if c == nil {
		return nil
	}
	c.looked.Store(true)
	c.asked.Store(&a)
	st := c.standing.Load()
	if st.Allows(a) {
		return nil
	}
	c.missed.CompareAndSwap(nil, &a)
	return st.refusal(a)
}

// refusal returns the answer to an access that no rule allows; nil if it passes all the same.
func (st *standing) refusal(a acl.Access) error {
	switch {
	case st.lenient && a.Resource != acl.ACL:
		return nil
	case st.err != nil:
		return st.err
	case !st.holder:
		return refuse(http.StatusForbidden, api.ReasonPermission, "Permission denied: requests without a token lack "+a.String())
	}
	return refuse(http.StatusForbidden, api.ReasonPermission, "Permission denied: token "+st.Accessor+" lacks "+a.String())
}

// needOwner needs write on a service, or on the node if there is no service.
func (c *caller) needOwner(node, service string) error {
	if service == "" {
		return c.need(acl.Node, acl.Write, node)
	}
	return c.need(acl.Service, acl.Write, service)
}

// reliesOnRules reports whether the request needs what the cluster's policies and tokens say. Call it
// after the permission of the endpoint has been checked.
func (c *caller) reliesOnRules() bool {
	if c == nil || c.diagnoses || c.server.cfg.Tokens == nil || !c.looked.Load() || c.standing.Load().Accessor == acl.ManagementToken {
		return false
	}
	asked := c.asked.Load()
	aboutRules := asked != nil && asked.Resource == acl.ACL // never allowed without a rule
	return c.server.cfg.Tokens.Enforces() || c.unruled != nil || aboutRules
}

// has reports whether a rule allows an access. Unlike the other methods it leaves no trace in the audit log.
// Whatever shapes an answer that may be shared must be decided here.
func (c *caller) has(a acl.Access) bool {
	if c == nil {
		return true
	}
	allowed := c.standing.Load().Allows(a)
	if c.noted != nil {
		c.noted.note(a, allowed)
	}
	return allowed
}

// sees reports whether an answer may list an object.
func (c *caller) sees(resource acl.Resource, name string) bool {
	return c.seesAccess(acl.Access{Resource: resource, Level: acl.Read, Name: name})
}

func (c *caller) seesAccess(a acl.Access) bool {
	if c.has(a) {
		return true
	}
	if c.missed.Load() == nil {
		c.missed.CompareAndSwap(nil, new(a))
	}
	return c.standing.Load().lenient
}

func (c *caller) seesInstance(i *catalog.Instance) bool {
	return c.sees(acl.Service, i.Service.Name) && c.sees(acl.Node, i.Node.Name)
}

func (c *caller) seesCheck(k *catalog.Check) bool {
	return c.sees(acl.Node, k.Node) && (k.ServiceID == "" || c.sees(acl.Service, k.ServiceName))
}

func (c *caller) seesMember(m hearsay.Member) bool { return c.sees(acl.Node, m.Name) }

// allServices is the access to the metadata that the agent keeps for itself: it holds the services.
var allServices = acl.Access{Resource: acl.Service, Level: acl.Read, Below: true}

// seen returns the items that a caller sees. It does not change the list, which may be shared.
func seen[T any](items []T, sees func(T) bool) []T {
	hidden := func(item T) bool { return !sees(item) }
	if !slices.ContainsFunc(items, hidden) {
		return items
	}
	return slices.DeleteFunc(slices.Clone(items), hidden)
}

// noting returns a caller with the same rights, for one goroutine, that notes its decisions.
func (c *caller) noting(to *decisions) *caller {
	if c == nil {
		return nil
	}
	witness := &caller{noted: to}
	witness.standing.Store(c.standing.Load())
	return witness
}
