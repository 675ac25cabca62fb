package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

type tokenCmd struct {
	Create tokenCreateCmd `cmd:"" help:"Create a token, and print its secret. By default, the cluster stores only a hash of the secret."`
	List   tokenListCmd   `cmd:"" help:"List the tokens."`
	Read   tokenReadCmd   `cmd:"" help:"Show a token."`
	Self   tokenSelfCmd   `cmd:"" help:"Show the token that this command uses."`
	Update tokenUpdateCmd `cmd:"" help:"Replace the permissions or the description of a token."`
	Delete tokenDeleteCmd `cmd:"" help:"Revoke a token."`
}

// tokenRights is what create and update take.
type tokenRights struct {
	Policy      []string `placeholder:"NAME" help:"Policies to attach to the token."`
	Role        []string `placeholder:"NAME" help:"Roles to attach to the token."`
	Service     []string `placeholder:"NAME" help:"Services that the token may register. This also allows it to discover all services and nodes."`
	Description *string  `placeholder:"TEXT" help:"Description of the token."`
	JSON        bool     `name:"json" help:"Print the token as JSON."`
}

func (r *tokenRights) apply(t *api.ACLToken) {
	t.Policies, t.Roles = linksTo(r.Policy), linksTo(r.Role)
	t.ServiceIdentities, t.NodeIdentities, t.TemplatedPolicies = nil, nil, nil
	for _, name := range list(r.Service) {
		t.ServiceIdentities = append(t.ServiceIdentities, api.ACLServiceIdentity{ServiceName: name})
	}
}

func linksTo(names []string) (links []api.ACLLink) {
	for _, name := range list(names) {
		links = append(links, api.ACLLink{Name: name})
	}
	return links
}

func (r *tokenRights) given() bool { return len(list(slices.Concat(r.Policy, r.Role, r.Service))) > 0 }

type tokenCreateCmd struct {
	connection
	tokenRights
	TTL   time.Duration `name:"ttl" placeholder:"TIME" help:"Time after which the token expires."`
	Local bool          `help:"Do not replicate the token to other datacenters."`
}

func (c *tokenCreateCmd) Run(t *terminal) error {
	if !c.given() {
		return usagef("want --policy, --role or --service")
	}
	token := api.ACLToken{ExpirationTTL: api.ACLDuration(c.TTL), Local: c.Local}
	c.apply(&token)
	setIf(&token.Description, c.Description)
	create := func(ctx context.Context, cl *client.Client) (api.ACLToken, error) { return cl.CreateToken(ctx, token) }
	return show(t, reading{c.connection, c.JSON}, create, func(t *terminal, token api.ACLToken) error {
		fmt.Fprintf(t.stderr, "accessor %s\n", escape(token.AccessorID))
		return t.println(token.SecretID)
	})
}

// accessor names a token on the command line.
type accessor struct {
	Accessor string `arg:"" help:"Accessor ID of the token, or 'anonymous' for the anonymous token."`
}

func (a *accessor) find(ctx context.Context, cl *client.Client) (api.ACLToken, error) {
	id := a.Accessor
	if id == acl.AnonymousSecret {
		id = acl.AnonymousToken
	}
	token, err := cl.Token(ctx, id)
	if client.ReasonOf(err) == api.ReasonUnknownACL { // the text is not repeated: it may be a secret
		err = errors.New("no token has this accessor: hearsay acl token list shows all")
	}
	return token, err
}

type tokenUpdateCmd struct {
	connection
	tokenRights
	NoRights bool `help:"Remove all permissions from the token."`
	accessor
}

func (c *tokenUpdateCmd) Run(t *terminal) error {
	newRights, contradicts := c.given() || c.NoRights, c.given() && c.NoRights
	changes := newRights || c.Description != nil
	if contradicts || !changes {
		return usagef("want --description, or new rights: --policy, --role and --service, or --no-rights")
	}
	return show(t, reading{c.connection, c.JSON}, func(ctx context.Context, cl *client.Client) (api.ACLToken, error) {
		token, err := c.find(ctx, cl)
		if err != nil {
			return token, err
		}
		setIf(&token.Description, c.Description)
		if newRights {
			c.apply(&token)
		}
		return cl.UpdateToken(ctx, token)
	}, printToken)
}

type tokenListCmd struct{ reading }

func (c *tokenListCmd) Run(t *terminal) error {
	return showTable(t, c.reading, method((*client.Client).Tokens), tokenRows)
}

func tokenRows(all []api.ACLToken) [][]string {
	rows := [][]string{{"ACCESSOR", "RIGHTS", "EXPIRES", "DESCRIPTION"}}
	for i := range all {
		token := &all[i]
		expires := "never"
		if !token.ExpirationTime.IsZero() {
			expires = token.ExpirationTime.Format(time.RFC3339)
		}
		rows = append(rows, []string{token.AccessorID, rightsOf(token), expires, token.Description})
	}
	return rows
}

func rightsOf(token *api.ACLToken) string {
	var rights []string
	for _, p := range token.Policies {
		rights = append(rights, p.Name)
	}
	for _, r := range token.Roles {
		rights = append(rights, "role:"+r.Name)
	}
	for _, s := range token.ServiceIdentities {
		rights = append(rights, "service:"+s.ServiceName)
	}
	for _, n := range token.NodeIdentities {
		rights = append(rights, "node:"+n.NodeName)
	}
	for _, p := range token.TemplatedPolicies {
		rights = append(rights, strings.TrimSuffix(p.TemplateName+":"+p.TemplateVariables.Name, ":"))
	}
	return cmp.Or(strings.Join(rights, ","), "-")
}

type tokenReadCmd struct {
	reading
	accessor
}

func (c *tokenReadCmd) Run(t *terminal) error { return show(t, c.reading, c.find, printToken) }

func printToken(t *terminal, token api.ACLToken) error {
	return table(t.stdout, tokenRows([]api.ACLToken{token}))
}

type tokenSelfCmd struct{ reading }

func (c *tokenSelfCmd) Run(t *terminal) error {
	return (&tokenReadCmd{c.reading, accessor{"self"}}).Run(t)
}

type tokenDeleteCmd struct {
	connection
	accessor
}

func (c *tokenDeleteCmd) Run(t *terminal) error {
	return revoke(t, &c.connection, func(ctx context.Context, cl *client.Client) (string, error) {
		token, err := c.find(ctx, cl)
		if err != nil {
			return "", err
		}
		return token.AccessorID, cl.DeleteToken(ctx, token.AccessorID)
	})
}
