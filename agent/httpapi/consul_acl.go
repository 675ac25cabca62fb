package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// consulACL serves policies and tokens.
type consulACL struct {
	age     func() staleness
	store   *tokens.Store // nil: rules are off
	waiters *waiters
}

var (
	aclRead, aclWrite = onRecord(acl.Read), onRecord(acl.Write)

	errACLOff = refuse(http.StatusUnauthorized, api.ReasonACLOff, "ACL support disabled")
)

// onRecord needs a level on policies and tokens. It names the one of the path in the audit log, if
// there is such a one: other text may be a secret.
func onRecord(level acl.Level) permission {
	return permission{aboutOf(acl.ACL, level), func(c *caller, r *http.Request) error {
		if store, id := c.server.cfg.Tokens, r.PathValue("id"); store != nil && id != "" {
			_ = store.View(func(d *acl.Directory) error { // while it fails, so does the request
				if p, found := d.Policy(id); found {
					noteObject(r, "policy", p.Name)
				} else if _, found := d.Token(id, store.Now()); found {
					noteObject(r, "token", id)
				}
				return nil
			})
		}
		return c.need(acl.ACL, level, "")
	}}
}

func noteObject(r *http.Request, kind, name string) {
	callerOf(r).object.Store(new(fmt.Sprintf("%s %q", kind, name)))
}

// on wraps a handler that works only while rules are on.
func (h *consulACL) on(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if h.store == nil {
			return errACLOff
		}
		if id := r.PathValue("id"); id != "" {
			_ = h.store.View(func(d *acl.Directory) error { // while it fails, so does the request
				r.SetPathValue("id", d.Spelled(id))
				return nil
			})
		}
		return serve(w, r)
	}
}

// read answers with what look finds. A blocking query first waits for a change of any record.
func (h *consulACL) read(w http.ResponseWriter, r *http.Request, look func(*acl.Directory) (any, error)) error {
	q := r.URL.Query()
	seen, wait, err := h.waiters.blocking(r, q)
	if err != nil {
		return err
	}
	if index, changed := h.store.Changed(); index == seen {
		ctx, cancel := context.WithTimeout(r.Context(), wait)
		defer cancel()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	index, _ := h.store.Changed()
	var answer any
	if err := h.store.View(func(d *acl.Directory) (err error) {
		answer, err = look(d)
		return err
	}); err != nil {
		return err
	}
	setIndex(w, index)
	return answerPretty(w, q.Has("pretty"), answer)
}

// written answers a write.
func (h *consulACL) written(w http.ResponseWriter, receipt tokens.Receipt, answer any) error {
	for _, problem := range receipt.Problems {
		addProblem(w, problem)
	}
	warnOfAge(w, h.age())
	return ok(w, answer)
}

func badACL(text string) error { return fmt.Errorf("%w: %s", acl.ErrInvalid, text) }

func (h *consulACL) bootstrap(http.ResponseWriter, *http.Request) error {
	return refuse(http.StatusForbidden, api.ReasonPermission, "Permission denied: ACL bootstrap no longer allowed: the token in --token-file is the first token")
}

func (h *consulACL) policies(w http.ResponseWriter, r *http.Request) error {
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		var out []api.ACLPolicy
		for _, p := range d.Policies() {
			shape := policyShape(&p)
			shape.Rules = ""
			out = append(out, shape)
		}
		return out, nil
	})
}

func (h *consulACL) policy(w http.ResponseWriter, r *http.Request) error {
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		p, found := d.Policy(r.PathValue("id"))
		if !found {
			return nil, acl.ErrNotFound
		}
		return policyShape(&p), nil
	})
}

func (h *consulACL) policyNamed(w http.ResponseWriter, r *http.Request) error {
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		p, err := d.PolicyNamed(r.PathValue("name"))
		return policyShape(&p), err
	})
}

// putPolicy creates a policy, or replaces the one that the path names.
func (h *consulACL) putPolicy(w http.ResponseWriter, r *http.Request) error {
	var body api.ACLPolicy
	if err := decodeConsul(r, &body); err != nil {
		return err
	}
	p := acl.Policy{ID: r.PathValue("id"), Name: body.Name, Description: body.Description, Rules: body.Rules, Zones: body.Datacenters}
	put := h.store.UpdatePolicy
	switch {
	case p.ID == "" && body.ID != "":
		return badACL("a new policy cannot have an ID")
	case body.ID != "" && !strings.EqualFold(body.ID, p.ID):
		return badACL("the IDs in the path and in the body differ")
	case p.ID == "":
		put = h.store.CreatePolicy
	}
	receipt, err := put(r.Context(), &p)
	if err != nil {
		return err
	}
	noteObject(r, "policy", p.Name)
	return h.written(w, receipt, policyShape(&p))
}

// revoke returns the endpoint that deletes a policy or a token.
func (h *consulACL) revoke(kind string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		receipt, err := h.store.Revoke(r.Context(), kind, r.PathValue("id"))
		if err != nil {
			return err
		}
		return h.written(w, receipt, true)
	}
}

// tokens lists all tokens, or those with the ID in ?policy=.
func (h *consulACL) tokens(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	policy, service := q.Get("policy"), q.Get("servicename")
	if len(slices.DeleteFunc([]string{policy, service, q.Get("role"), q.Get("authmethod")}, func(by string) bool { return by == "" })) > 1 {
		return refuse(http.StatusBadRequest, api.ReasonBadRequest, "can only filter by one of policy, role, servicename and authmethod")
	}
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		out := []api.ACLToken{}
		for _, t := range d.Tokens(h.store.Now()) {
			shape := tokenShape(d, &t, "")
			identifies := slices.ContainsFunc(shape.ServiceIdentities, func(i api.ACLServiceIdentity) bool { return i.ServiceName == service })
			if (policy == "" || slices.Contains(t.Policies, policy)) && (service == "" || identifies) && q.Get("role") == "" && q.Get("authmethod") == "" {
				out = append(out, shape)
			}
		}
		return out, nil
	})
}

func (h *consulACL) token(w http.ResponseWriter, r *http.Request) error {
	return h.readToken(w, r, r.PathValue("id"), api.ACLHidden)
}

// self returns the token of the request. It does not tell the secret of the default token.
func (h *consulACL) self(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	st, secret := c.standing.Load(), cmp.Or(c.secret, api.ACLHidden)
	if st.err != nil {
		return st.err
	}
	if c.secret == "" && st.Accessor == acl.AnonymousToken {
		return refuse(http.StatusForbidden, api.ReasonUnknownACL, acl.ErrNotFound.Error())
	}
	if st.Accessor != acl.ManagementToken {
		return h.readToken(w, r, st.Accessor, secret)
	}
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		t := acl.Token{Accessor: st.Accessor, Description: "Management token of this agent", Policies: []string{acl.ManagementPolicy}, Created: 1, Changed: 1}
		return tokenShape(d, &t, secret), nil
	})
}

func (h *consulACL) readToken(w http.ResponseWriter, r *http.Request, accessor, secret string) error {
	expanded, err := flagOf(r.URL.Query(), "expanded")
	if err != nil {
		return err
	}
	if expanded {
		w.Header().Set(unsupportedHeader, "acl")
		return refuse(http.StatusNotImplemented, api.ReasonBadRequest, "expanded: not supported; read each policy of the token by its ID")
	}
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		t, found := d.Token(accessor, h.store.Now())
		if !found {
			return nil, acl.ErrNotFound
		}
		return tokenShape(d, &t, secret), nil
	})
}

// tokenBody is the body of a write of a token, with the fields that are refused: without them the
// token would have other rights than its creator expects.
type tokenBody struct {
	api.ACLToken
	Roles, NodeIdentities, TemplatedPolicies []json.RawMessage
	Rules                                    string
}

// tokenOfBody reads the body of a write of a token, and finds the policies that it names.
func (h *consulACL) tokenOfBody(w http.ResponseWriter, r *http.Request) (body tokenBody, t acl.Token, err error) {
	if err = decodeConsul(r, &body); err != nil {
		return body, t, err
	}
	if len(body.Roles)+len(body.NodeIdentities)+len(body.TemplatedPolicies)+len(body.Rules) > 0 {
		w.Header().Set(unsupportedHeader, "acl")
		return body, t, refuse(http.StatusNotImplemented, api.ReasonBadRequest, "a token can have only Policies and ServiceIdentities")
	}
	t = acl.Token{Accessor: body.AccessorID, Description: body.Description, Local: body.Local, Expires: body.ExpirationTime.UTC()}
	for _, i := range body.ServiceIdentities {
		t.Services = append(t.Services, acl.Identity{Service: i.ServiceName, Zones: i.Datacenters})
	}
	err = h.store.View(func(d *acl.Directory) (err error) {
		for _, link := range body.Policies[:min(len(body.Policies), acl.LinksMax+1)] {
			p, found := d.Policy(strings.ToLower(link.ID))
			if link.ID == "" {
				if p, err = d.PolicyNamed(link.Name); err != nil && !errors.Is(err, acl.ErrNotFound) {
					return err
				}
				found = err == nil
			}
			if !found {
				return badACL("no such ACL policy: " + quote(cmp.Or(link.ID, link.Name)))
			}
			if !slices.Contains(t.Policies, p.ID) || len(body.Policies) > acl.LinksMax { // too many are refused later
				t.Policies = append(t.Policies, p.ID)
			}
		}
		return nil
	})
	return body, t, err
}

func (h *consulACL) createToken(w http.ResponseWriter, r *http.Request) error {
	body, t, err := h.tokenOfBody(w, r)
	switch {
	case err != nil:
		return err
	case body.ExpirationTTL < 0:
		return badACL("ExpirationTTL is negative")
	case body.ExpirationTTL > 0 && !t.Expires.IsZero():
		return badACL("ExpirationTTL and ExpirationTime cannot both be set")
	case body.ExpirationTTL > 0:
		t.Expires = h.store.Now().Add(time.Duration(body.ExpirationTTL)).UTC()
	}
	return h.issue(w, r, &t, body.SecretID)
}

// cloneToken creates a token with the rights and the expiry of another one.
func (h *consulACL) cloneToken(w http.ResponseWriter, r *http.Request) error {
	var body struct{ Description string }
	if r.ContentLength != 0 {
		if err := decodeConsul(r, &body); err != nil {
			return err
		}
	}
	var t acl.Token
	if err := h.store.View(func(d *acl.Directory) error {
		var found bool
		if t, found = d.Token(r.PathValue("id"), h.store.Now()); !found {
			return acl.ErrNotFound
		}
		return nil
	}); err != nil {
		return err
	}
	t.Accessor, t.Description = "", cmp.Or(body.Description, t.Description)
	return h.issue(w, r, &t, "")
}

// issue stores a new token. It draws the accessor and the secret unless the client has chosen them.
func (h *consulACL) issue(w http.ResponseWriter, r *http.Request, t *acl.Token, secret string) error {
	t.Accessor, secret = cmp.Or(t.Accessor, tokens.NewID()), cmp.Or(secret, tokens.NewID())
	if err := cmp.Or(acl.CheckID("AccessorID", t.Accessor), acl.CheckID("SecretID", secret)); err != nil {
		return err
	}
	if t.Accessor == secret {
		return badACL("AccessorID and SecretID must differ")
	}
	t.Hash = acl.HashOf(secret)
	receipt, err := h.store.CreateToken(r.Context(), t)
	if err != nil {
		return err
	}
	return h.writtenToken(w, r, receipt, t, secret)
}

func (h *consulACL) updateToken(w http.ResponseWriter, r *http.Request) error {
	body, t, err := h.tokenOfBody(w, r)
	t.Accessor = r.PathValue("id")
	switch {
	case err != nil:
		return err
	case body.AccessorID != "" && !strings.EqualFold(body.AccessorID, t.Accessor):
		return badACL("the accessors in the path and in the body differ")
	case body.ExpirationTTL != 0:
		return badACL("ExpirationTime cannot be changed")
	case body.SecretID != "" && body.SecretID != api.ACLHidden:
		t.Hash = acl.HashOf(body.SecretID)
	}
	receipt, err := h.store.UpdateToken(r.Context(), &t)
	if err != nil {
		return err
	}
	return h.writtenToken(w, r, receipt, &t, api.ACLHidden)
}

func (h *consulACL) writtenToken(w http.ResponseWriter, r *http.Request, receipt tokens.Receipt, t *acl.Token, secret string) error {
	noteObject(r, "token", t.Accessor)
	var out api.ACLToken
	if err := h.store.View(func(d *acl.Directory) error {
		out = tokenShape(d, t, secret)
		return nil
	}); err != nil {
		return err
	}
	return h.written(w, receipt, out)
}

// status says what each agent does with policies and tokens.
func (h *consulACL) status(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if err := known(q, "revoked"); err != nil {
		return err
	}
	id := q.Get("revoked")
	if id != "" {
		if err := acl.CheckID("revoked", id); err != nil {
			return err
		}
	}
	members, err := h.store.Status(r.Context(), id)
	if err != nil {
		return err
	}
	return ok(w, listed(members))
}

func policyShape(p *acl.Policy) api.ACLPolicy {
	return api.ACLPolicy{
		ID: p.ID, Name: p.Name, Description: p.Description, Rules: p.Rules, Datacenters: p.Zones,
		Hash: versionHash(p.ID, p.Changed), CreateIndex: p.Created, ModifyIndex: p.Changed,
	}
}

func tokenShape(d *acl.Directory, t *acl.Token, secret string) api.ACLToken {
	out := api.ACLToken{
		AccessorID: t.Accessor, SecretID: secret, Description: t.Description, Local: t.Local, ExpirationTime: t.Expires,
		CreateTime: time.UnixMilli(int64(t.Created)).UTC(), Hash: versionHash(t.Accessor, t.Changed), CreateIndex: t.Created, ModifyIndex: t.Changed,
	}
	if t.Accessor == acl.AnonymousToken && secret != "" {
		out.SecretID = acl.AnonymousSecret
	}
	for _, id := range t.Policies {
		if p, found := d.Policy(id); found {
			out.Policies = append(out.Policies, api.ACLLink{ID: id, Name: p.Name})
		}
	}
	for _, i := range t.Services {
		out.ServiceIdentities = append(out.ServiceIdentities, api.ACLServiceIdentity{ServiceName: i.Service, Datacenters: i.Zones})
	}
	return out
}

// versionHash returns the field Hash, which changes with a record. It says nothing about a secret.
func versionHash(id string, changed uint64) []byte {
	sum := sha256.Sum256(fmt.Append(nil, id, changed))
	return sum[:]
}
