package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/ignored"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// consulACL serves policies, roles and tokens.
type consulACL struct{ *backend }

var (
	aclRead, aclWrite = onRecord(acl.Read), onRecord(acl.Write)

	errACLOff = refuse(http.StatusUnauthorized, api.ReasonACLOff, "ACL support disabled")
)

// onRecord needs a level on policies and tokens. It names the one of the path in the audit log, if
// there is such a one: other text may be a secret.
func onRecord(level acl.Level) permission {
	return permission{aboutOf(acl.ACL, level), func(c *caller, r *http.Request) error {
		if store, id := c.server.cfg.Tokens, r.PathValue("id"); store != nil && id != "" {
			_, _ = tokens.ReadKnown(store, func(d *acl.Directory) (none struct{}, _ error) { // it cannot fail
				if p, err := d.Policy(d.KindOf(id), id); err == nil {
					noteObject(r, acl.Noun(p.Kind()), p.Name)
				} else if _, err := d.Token(id, store.Now()); err == nil {
					noteObject(r, "token", id)
				}
				return none, nil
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
	return ifOffered(h.cfg.Tokens != nil, errACLOff, func(w http.ResponseWriter, r *http.Request) error {
		if id := r.PathValue("id"); id != "" {
			id, _ = tokens.ReadKnown(h.cfg.Tokens, func(d *acl.Directory) (string, error) { return d.Spelled(id), nil }) // it cannot fail
			r.SetPathValue("id", id)
		}
		return serve(w, r)
	})
}

// read answers with what look finds. A blocking query first waits for a change of any record.
func (h *consulACL) read(w http.ResponseWriter, r *http.Request, look func(*acl.Directory) (any, error)) error {
	q := r.URL.Query()
	seen, wait, err := h.waiters.blocking(r, q)
	if err != nil {
		return err
	}
	if index, changed := h.cfg.Tokens.Changed(); index == seen {
		ctx, cancel := context.WithTimeout(r.Context(), wait)
		defer cancel()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	index, _ := h.cfg.Tokens.Changed()
	answer, err := tokens.ReadStored(h.cfg.Tokens, look)
	if err != nil {
		return err
	}
	warnOfLoading(w, h.cfg.Tokens.Ready()) // the records may be those of its disk
	setIndex(w, index)
	return ok(w, answer)
}

// written answers a write with what shape returns.
func (h *consulACL) written(w http.ResponseWriter, receipt tokens.Receipt, shape func(*acl.Directory) any) error {
	answer, err := tokens.ReadKnown(h.cfg.Tokens, func(d *acl.Directory) (any, error) { return shape(d), nil })
	if err != nil {
		return err
	}
	addProblem(w, receipt.Problems...)
	h.warnOfAgent(w)
	return ok(w, answer)
}

func justTrue(*acl.Directory) any { return true }

func badACL(text string) error { return fmt.Errorf("%w: %s", acl.ErrInvalid, text) }

func (h *consulACL) bootstrap(http.ResponseWriter, *http.Request) error {
	return refuse(http.StatusForbidden, api.ReasonPermission, "Permission denied: ACL bootstrap no longer allowed: the token in --token-file is the first token")
}

// policies returns the endpoint that lists policies without their rules, or roles. ?policy= selects roles by that ID.
func (h *consulACL) policies(kind string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		filter := r.URL.Query().Get("policy")
		return h.read(w, r, func(d *acl.Directory) (any, error) {
			out := []any{}
			for _, p := range d.Policies(kind) {
				p.Rules = ""
				if !p.IsRole || passes(filter, p.Policies) {
					out = append(out, policyShape(d, &p))
				}
			}
			return out, nil
		})
	}
}

// passes reports whether a filter is empty, or among some values.
func passes(filter string, values []string) bool {
	return filter == "" || slices.Contains(values, filter)
}

// policy returns the endpoint that reads a policy or a role, by the {id} or the {name} of the path.
func (h *consulACL) policy(kind string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return h.read(w, r, func(d *acl.Directory) (any, error) {
			p, err := d.Policy(kind, r.PathValue("id"))
			if name := r.PathValue("name"); name != "" {
				p, err = d.PolicyNamed(kind, name)
			}
			return policyShape(d, &p), err
		})
	}
}

func (h *consulACL) putPolicy(w http.ResponseWriter, r *http.Request) error {
	var body api.ACLPolicy
	text, err := decodeConsul(r, &body)
	if err != nil {
		return err
	}
	if err := h.checkIgnored(w, r, ignored.Find[api.ACLPolicy](text), aclScope{datacenters: body.Datacenters}); err != nil {
		return err
	}
	return h.put(w, r, &acl.Policy{ID: body.ID, Name: body.Name, Description: body.Description, Rules: body.Rules, Zones: body.Datacenters})
}

func (h *consulACL) putRole(w http.ResponseWriter, r *http.Request, body tokenBody) error {
	if err := h.checkIgnored(w, r, ignoredInGrants[api.ACLRole](body.text), aclScope{grants: body.token.Grants}); err != nil {
		return err
	}
	return h.put(w, r, &acl.Policy{IsRole: true, ID: body.ID, Name: body.Name, Description: body.Description, Grants: body.token.Grants})
}

// put creates a policy or a role, or replaces the one that the path names.
func (h *consulACL) put(w http.ResponseWriter, r *http.Request, p *acl.Policy) error {
	id := r.PathValue("id")
	switch {
	case id == "" && p.ID != "":
		return badACL("a new " + acl.Noun(p.Kind()) + " cannot have an ID")
	case p.ID != "" && !strings.EqualFold(p.ID, id):
		return badACL("the IDs in the path and in the body differ")
	}
	p.ID = id
	receipt, err := h.cfg.Tokens.PutPolicy(r.Context(), p)
	if err != nil {
		return err
	}
	noteObject(r, acl.Noun(p.Kind()), p.Name)
	return h.written(w, receipt, func(d *acl.Directory) any { return policyShape(d, p) })
}

// revoke returns the endpoint that deletes a policy, a role or a token.
func (h *consulACL) revoke(kind string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		mayBeElsewhere := h.staleness().Age > 0 || federation.IsForwarded(r) // another datacenter may have records of its own
		receipt, err := h.cfg.Tokens.Revoke(r.Context(), kind, r.PathValue("id"), mayBeElsewhere)
		if errors.Is(err, acl.ErrNotFound) { // Nomad takes Consul's text for success, so an earlier revocation must be saved by now
			return cmp.Or(h.confirm(w, r), refuse(http.StatusNotFound, api.ReasonUnknownACL, "Cannot find "+acl.Noun(kind)+" to delete"))
		}
		if err != nil {
			return err
		}
		return h.written(w, receipt, justTrue)
	}
}

// tokens lists all tokens, or those with a policy, a role or a service identity.
func (h *consulACL) tokens(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	policy, role, service, method := q.Get("policy"), q.Get("role"), q.Get("servicename"), q.Get("authmethod")
	if len(slices.DeleteFunc([]string{policy, role, service, method}, func(by string) bool { return by == "" })) > 1 {
		return badRequest("can only filter by one of policy, role, servicename and authmethod")
	}
	return h.read(w, r, func(d *acl.Directory) (any, error) {
		out := []api.ACLToken{}
		for _, t := range d.Tokens(h.cfg.Tokens.Now()) {
			identifies := service == "" || slices.ContainsFunc(t.Services, func(i acl.Identity) bool { return i.Service == service })
			if identifies && passes(policy, t.Policies) && passes(role, t.Roles) && method == "" {
				if mayReadSecrets(r) {
					t.Secret = h.cfg.Tokens.SecretOf(&t)
				}
				out = append(out, tokenShape(d, &t, t.Secret))
			}
		}
		return out, nil
	})
}

func (h *consulACL) token(w http.ResponseWriter, r *http.Request) error {
	return h.readToken(w, r, r.PathValue("id"), "")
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
		t := acl.Token{Accessor: st.Accessor, Description: "Management token of this agent", Created: 1, Changed: 1}
		t.Policies = []string{acl.ManagementPolicy}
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
		t, err := d.Token(accessor, h.cfg.Tokens.Now())
		if err != nil {
			return nil, err
		}
		t.Secret = secret
		return h.showToken(w, r, d, &t), nil
	})
}

// tokenBody is the body of a write of a token or a role.
type tokenBody struct {
	api.ACLToken
	ID, Name string // of a role
	Rules    string // of a legacy token

	text  []byte    // the JSON from which the fields were decoded
	token acl.Token // what the fields say, with the policies and roles that they name
}

// body reads such a body.
func (h *consulACL) body(w http.ResponseWriter, r *http.Request) (body tokenBody, err error) {
	if body.text, err = decodeConsul(r, &body); err != nil {
		return body, err
	}
	if body.Rules != "" { // without them the token would have other rights than its creator expects
		w.Header().Set(unsupportedHeader, "acl")
		return body, refuse(http.StatusNotImplemented, api.ReasonBadRequest, "only a policy can have Rules")
	}
	hasName := slices.ContainsFunc(slices.Concat(body.Policies, body.Roles), func(l api.ACLLink) bool { return l.ID == "" })
	if err := h.cfg.Tokens.Ready(); err != nil && hasName { // the cluster may have given the name to another record
		return body, err
	}
	body.token = acl.Token{Accessor: body.AccessorID, Description: body.Description, Local: body.Local, Expires: body.ExpirationTime.UTC()}
	body.token.Grants, err = tokens.ReadKnown(h.cfg.Tokens, func(d *acl.Directory) (acl.Grants, error) { return d.GrantsOf(&body.ACLToken) })
	return body, err
}

func (h *consulACL) createToken(w http.ResponseWriter, r *http.Request, body tokenBody) error {
	t := body.token
	switch {
	case body.ExpirationTTL < 0:
		return badACL("ExpirationTTL is negative")
	case body.ExpirationTTL > 0 && !t.Expires.IsZero():
		return badACL("ExpirationTTL and ExpirationTime cannot both be set")
	case body.ExpirationTTL > 0:
		t.Expires = h.cfg.Tokens.Now().Add(time.Duration(body.ExpirationTTL)).UTC()
	}
	if err := h.checkIgnored(w, r, ignoredInGrants[api.ACLToken](body.text), aclScope{grants: t.Grants, expires: t.Expires, local: t.Local}); err != nil {
		return err
	}
	return h.issue(w, r, &t, body.SecretID)
}

// cloneToken creates a token with the rights and the expiry of another one.
func (h *consulACL) cloneToken(w http.ResponseWriter, r *http.Request) error {
	type cloneBody struct{ Description string }
	var body cloneBody
	var fields []ignored.Field
	if r.ContentLength != 0 {
		text, err := decodeConsul(r, &body)
		if err != nil {
			return err
		}
		fields = ignored.Find[cloneBody](text)
	}
	t, err := tokens.Read(h.cfg.Tokens, func(d *acl.Directory) (acl.Token, error) { return d.Token(r.PathValue("id"), h.cfg.Tokens.Now()) })
	if err != nil {
		return err
	}
	if err := h.checkIgnored(w, r, fields, aclScope{grants: t.Grants, expires: t.Expires, local: t.Local}); err != nil {
		return err
	}
	t.Accessor, t.Description = "", cmp.Or(body.Description, t.Description)
	return h.issue(w, r, &t, "")
}

// issue stores a new token. It draws the accessor and the secret unless the client has chosen them.
func (h *consulACL) issue(w http.ResponseWriter, r *http.Request, t *acl.Token, secret string) error {
	isChosen := t.Accessor != "" || secret != ""
	if err := h.cfg.Tokens.Ready(); err != nil && isChosen { // it may be in use, or revoked
		return err
	}
	t.Accessor, secret = cmp.Or(t.Accessor, tokens.NewID()), cmp.Or(secret, tokens.NewID())
	if err := cmp.Or(acl.CheckID("AccessorID", t.Accessor), acl.CheckID("SecretID", secret)); err != nil {
		return err
	}
	if t.Accessor == secret {
		return badACL("AccessorID and SecretID must differ")
	}
	t.Hash, t.Secret = acl.HashOf(secret), secret
	return h.putToken(w, r, t, h.cfg.Tokens.CreateToken)
}

func (h *consulACL) updateToken(w http.ResponseWriter, r *http.Request, body tokenBody) error {
	t := body.token
	t.Accessor = r.PathValue("id")
	switch {
	case body.AccessorID != "" && !strings.EqualFold(body.AccessorID, t.Accessor):
		return badACL("the accessors in the path and in the body differ")
	case body.ExpirationTTL != 0:
		return badACL("ExpirationTime cannot be changed")
	case body.SecretID != "" && body.SecretID != api.ACLHidden:
		t.Hash, t.Secret = acl.HashOf(body.SecretID), body.SecretID
	}
	if fields := ignoredInGrants[api.ACLToken](body.text); len(fields) > 0 {
		stored, err := tokens.Read(h.cfg.Tokens, func(d *acl.Directory) (acl.Token, error) { return d.Token(t.Accessor, h.cfg.Tokens.Now()) })
		if err != nil {
			return err
		}
		if err := h.checkIgnored(w, r, fields, aclScope{grants: t.Grants, expires: stored.Expires, local: stored.Local}); err != nil {
			return err
		}
	}
	return h.putToken(w, r, &t, h.cfg.Tokens.UpdateToken)
}

// putToken stores a token with a method of the store, and answers with it.
func (h *consulACL) putToken(w http.ResponseWriter, r *http.Request, t *acl.Token, put func(context.Context, *acl.Token) (tokens.Receipt, error)) error {
	receipt, err := put(r.Context(), t)
	if err != nil {
		return err
	}
	noteObject(r, "token", t.Accessor)
	return h.written(w, receipt, func(d *acl.Directory) any { return h.showToken(w, r, d, t) })
}

// showToken returns a token with its secret, if the request has brought it or the caller may read it.
func (h *consulACL) showToken(w http.ResponseWriter, r *http.Request, d *acl.Directory, t *acl.Token) api.ACLToken {
	secret := t.Secret
	if secret == "" && mayReadSecrets(r) {
		if secret = h.cfg.Tokens.SecretOf(t); secret == "" {
			addProblem(w, h.cfg.Tokens.ExplainHidden(t)...)
		}
	}
	return tokenShape(d, t, cmp.Or(secret, api.ACLHidden))
}

func mayReadSecrets(r *http.Request) bool {
	return callerOf(r).has(acl.Access{Resource: acl.ACL, Level: acl.Write})
}

// keepSecrets stores the secrets in the body.
func (h *consulACL) keepSecrets(w http.ResponseWriter, r *http.Request, secrets []string) error {
	receipt, err := h.cfg.Tokens.KeepSecrets(r.Context(), secrets...)
	if err != nil {
		return err
	}
	return h.written(w, receipt, justTrue)
}

// status says what each agent does with policies and tokens.
func (h *consulACL) status(w http.ResponseWriter, r *http.Request) error {
	id := r.URL.Query().Get("revoked")
	if err := acl.CheckID("revoked", id); id != "" && err != nil {
		return err
	}
	members, err := h.cfg.Tokens.Status(r.Context(), id)
	return reply(w, shapes.List(members), err)
}

// policyShape returns an [api.ACLPolicy] or an [api.ACLRole].
func policyShape(d *acl.Directory, p *acl.Policy) any {
	hash := versionHash(p.ID, p.Changed)
	if !p.IsRole {
		return api.ACLPolicy{
			ID: p.ID, Name: p.Name, Description: p.Description, Rules: p.Rules, Datacenters: p.Zones,
			Hash: hash, CreateIndex: p.Created, ModifyIndex: p.Changed,
		}
	}
	g := d.Shape(&p.Grants)
	return api.ACLRole{
		ID: p.ID, Name: p.Name, Description: p.Description, Hash: hash, CreateIndex: p.Created, ModifyIndex: p.Changed,
		Policies: g.Policies, ServiceIdentities: g.ServiceIdentities, NodeIdentities: g.NodeIdentities, TemplatedPolicies: g.TemplatedPolicies,
	}
}

func tokenShape(d *acl.Directory, t *acl.Token, secret string) api.ACLToken {
	out := d.Shape(&t.Grants)
	out.AccessorID, out.SecretID, out.Description, out.Local = t.Accessor, secret, t.Description, t.Local
	out.CreateTime, out.ExpirationTime = time.UnixMilli(int64(t.Created)).UTC(), t.Expires
	out.Hash, out.CreateIndex, out.ModifyIndex = versionHash(t.Accessor, t.Changed), t.Created, t.Changed
	out.EditedCopy = t.Copied
	if t.Accessor == acl.AnonymousToken && secret != "" {
		out.SecretID = acl.AnonymousSecret
	}
	return out
}

// versionHash returns the field Hash, which changes with a record. It says nothing about a secret.
func versionHash(id string, changed uint64) []byte {
	sum := sha256.Sum256(fmt.Append(nil, id, changed))
	return sum[:]
}
