package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// The reason of an error is [api.ReasonUnknownACL] if no policy or token has the ID or name.

// Policies returns all policies, without their rules.
func (c *Client) Policies(ctx context.Context) ([]api.ACLPolicy, error) {
	return ask[[]api.ACLPolicy](ctx, c, http.MethodGet, api.ACLPath+"policies", nil)
}

// Policy returns a policy by its ID or name.
func (c *Client) Policy(ctx context.Context, idOrName string) (api.ACLPolicy, error) {
	p, err := ask[api.ACLPolicy](ctx, c, http.MethodGet, api.ACLPath+"policy/"+segment(idOrName), nil)
	if ReasonOf(err) != api.ReasonUnknownACL {
		return p, err
	}
	return ask[api.ACLPolicy](ctx, c, http.MethodGet, api.ACLPath+"policy/name/"+segment(idOrName), nil)
}

// CreatePolicy creates a policy, and returns it with its ID.
func (c *Client) CreatePolicy(ctx context.Context, p api.ACLPolicy) (api.ACLPolicy, error) {
	return ask[api.ACLPolicy](ctx, c, http.MethodPut, api.ACLPath+"policy", p)
}

// UpdatePolicy replaces the policy with the ID of p.
func (c *Client) UpdatePolicy(ctx context.Context, p api.ACLPolicy) (api.ACLPolicy, error) {
	return ask[api.ACLPolicy](ctx, c, http.MethodPut, api.ACLPath+"policy/"+segment(p.ID), p)
}

// DeletePolicy deletes a policy for good. Tokens that have it lose its rules.
func (c *Client) DeletePolicy(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, api.ACLPath+"policy/"+segment(id), nil, nil)
}

// Tokens returns all tokens, without their secrets.
func (c *Client) Tokens(ctx context.Context) ([]api.ACLToken, error) {
	return ask[[]api.ACLToken](ctx, c, http.MethodGet, api.ACLPath+"tokens", nil)
}

// Token returns a token by its accessor. The accessor "self" stands for the client's own token.
func (c *Client) Token(ctx context.Context, accessor string) (api.ACLToken, error) {
	return ask[api.ACLToken](ctx, c, http.MethodGet, api.ACLPath+"token/"+segment(accessor), nil)
}

// CreateToken creates a token, and returns it with its secret, which cannot be read later.
func (c *Client) CreateToken(ctx context.Context, t api.ACLToken) (api.ACLToken, error) {
	return ask[api.ACLToken](ctx, c, http.MethodPut, api.ACLPath+"token", t)
}

// UpdateToken replaces the description, policies and service identities of the token with the
// accessor of t.
func (c *Client) UpdateToken(ctx context.Context, t api.ACLToken) (api.ACLToken, error) {
	return ask[api.ACLToken](ctx, c, http.MethodPut, api.ACLPath+"token/"+segment(t.AccessorID), t)
}

// DeleteToken revokes a token for good.
func (c *Client) DeleteToken(ctx context.Context, accessor string) error {
	return c.call(ctx, http.MethodDelete, api.ACLPath+"token/"+segment(accessor), nil, nil)
}

// ACLStatus returns what each agent does with policies and tokens. If revoked is the ID of a token
// or a policy, it also says which agents have its revocation. It takes two seconds if an agent does
// not answer.
func (c *Client) ACLStatus(ctx context.Context, revoked string) ([]api.ACLMember, error) {
	return ask[[]api.ACLMember](ctx, c, http.MethodGet, api.Prefix+"acl/status?revoked="+url.QueryEscape(revoked), nil)
}

// ACLReplication returns how current the policies and tokens are that come from the primary datacenter.
func (c *Client) ACLReplication(ctx context.Context) (api.ACLReplication, error) {
	return ask[api.ACLReplication](ctx, c, http.MethodGet, api.ACLPath+"replication", nil)
}
