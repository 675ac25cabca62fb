package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

type policyCmd struct {
	Create policyCreateCmd `cmd:"" help:"Create a policy, and print its ID."`
	List   policyListCmd   `cmd:"" help:"List the policies."`
	Read   policyReadCmd   `cmd:"" help:"Print the rules of a policy."`
	Update policyUpdateCmd `cmd:"" help:"Replace the rules or the description of a policy."`
	Delete policyDeleteCmd `cmd:"" help:"Delete a policy."`
}

// policyText is what create and update take.
type policyText struct {
	Description *string `placeholder:"TEXT" help:"Description of the policy."`
	File        string  `placeholder:"FILE" help:"Read the rules from a file."`
	JSON        bool    `name:"json" help:"Print the policy as JSON."`
	Name        string  `arg:"" help:"Name of the policy."`
	Rules       source  `arg:"" optional:"" help:"Rules in HCL or JSON, such as 'key_prefix \"app/\" { policy = \"read\" }'; - reads them from standard input."`
}

func (p *policyText) hasRules() bool { return p.Rules.given || p.File != "" }

// rules returns the text of the rules. It accepts the encodings that editors produce.
func (p *policyText) rules(t *terminal) (string, error) {
	const most = 4 * acl.RulesMax // in UTF-32
	text, err := p.Rules.read(t, p.File, most+1)
	switch {
	case err != nil:
		return "", err
	case len(text) > most:
		return "", fmt.Errorf("the rules have more than %d bytes; split them into several policies", acl.RulesMax)
	}
	return plaintext.Decode(text)
}

func printPolicyID(t *terminal, p api.ACLPolicy) error { return t.println(p.ID) }

type policyCreateCmd struct {
	connection
	policyText
}

func (c *policyCreateCmd) Run(t *terminal) error {
	if !c.hasRules() {
		return usagef("want rules, - for standard input, or --file")
	}
	rules, err := c.rules(t)
	if err != nil {
		return err
	}
	p := api.ACLPolicy{Name: c.Name, Rules: rules}
	setIf(&p.Description, c.Description)
	return show(t, reading{c.connection, c.JSON}, func(ctx context.Context, cl *client.Client) (api.ACLPolicy, error) {
		return cl.CreatePolicy(ctx, p)
	}, printPolicyID)
}

type policyUpdateCmd struct {
	connection
	policyText
}

func (c *policyUpdateCmd) Run(t *terminal) error {
	if !c.hasRules() && c.Description == nil {
		return usagef("want rules, - for standard input, --file or --description")
	}
	rules, err := c.rules(t)
	if err != nil {
		return err
	}
	return show(t, reading{c.connection, c.JSON}, func(ctx context.Context, cl *client.Client) (api.ACLPolicy, error) {
		p, err := findPolicy(ctx, cl, c.Name)
		if err != nil {
			return p, err
		}
		if setIf(&p.Description, c.Description); c.hasRules() {
			p.Rules = rules
		}
		return cl.UpdatePolicy(ctx, p)
	}, printPolicyID)
}

func findPolicy(ctx context.Context, cl *client.Client, name string) (api.ACLPolicy, error) {
	p, err := cl.Policy(ctx, name)
	if client.ReasonOf(err) == api.ReasonUnknownACL {
		err = fmt.Errorf("no policy has the name or ID %q", name)
	}
	return p, err
}

type policyListCmd struct{ reading }

func (c *policyListCmd) Run(t *terminal) error {
	all, err := ask(t, &c.connection, method((*client.Client).Policies))
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b api.ACLPolicy) int { return strings.Compare(a.Name, b.Name) })
	rows := [][]string{{"NAME", "ID", "DESCRIPTION"}}
	for _, p := range all {
		rows = append(rows, []string{p.Name, p.ID, p.Description})
	}
	return t.show(c.JSON, all, rows)
}

type policyReadCmd struct {
	connection
	JSON bool   `name:"json" help:"Print the policy as JSON."`
	Name string `arg:"" help:"Name or ID of the policy."`
}

func (c *policyReadCmd) Run(t *terminal) error {
	return show(t, reading{c.connection, c.JSON}, func(ctx context.Context, cl *client.Client) (api.ACLPolicy, error) {
		return findPolicy(ctx, cl, c.Name)
	}, printRules)
}

func printRules(t *terminal, p api.ACLPolicy) error {
	var text strings.Builder
	for line := range strings.Lines(p.Rules) {
		cells := strings.Split(strings.TrimRight(line, "\r\n"), "\t") // tabs stay, so that the output can be used as rules
		for i := range cells {
			cells[i] = escape(cells[i])
		}
		text.WriteString(strings.Join(cells, "\t") + "\n")
	}
	return t.printf("%s", &text)
}

type policyDeleteCmd struct {
	connection
	Name string `arg:"" help:"Name or ID of the policy."`
}

func (c *policyDeleteCmd) Run(t *terminal) error {
	return revoke(t, &c.connection, func(ctx context.Context, cl *client.Client) (string, error) {
		p, err := findPolicy(ctx, cl, c.Name)
		if err != nil {
			return "", err
		}
		return p.ID, cl.DeletePolicy(ctx, p.ID)
	})
}

type roleCmd struct {
	Put    rolePutCmd    `cmd:"" help:"Create a role or replace its policies, and print its ID."`
	List   roleListCmd   `cmd:"" help:"List the roles."`
	Delete roleDeleteCmd `cmd:"" help:"Delete a role."`
}

// roleName names a role on the command line.
type roleName struct {
	Name string `arg:"" help:"Name or ID of the role."`
}

// find returns a role without an ID if there is none.
func (n *roleName) find(ctx context.Context, cl *client.Client) (api.ACLRole, error) {
	all, err := cl.Roles(ctx)
	all = slices.DeleteFunc(all, func(r api.ACLRole) bool { return r.ID != n.Name && !strings.EqualFold(r.Name, n.Name) })
	switch len(all) {
	case 0:
		return api.ACLRole{Name: n.Name}, err
	case 1:
		return all[0], nil
	}
	return api.ACLRole{}, fmt.Errorf("several roles have the name %q: give an ID", n.Name)
}

type rolePutCmd struct {
	connection
	Policy      []string `required:"" placeholder:"NAME" help:"Policies to attach to the role. The role keeps its service and node identities."`
	Description *string  `placeholder:"TEXT" help:"Description of the role."`
	roleName
}

func (c *rolePutCmd) Run(t *terminal) error {
	role, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.ACLRole, error) {
		role, err := c.find(ctx, cl)
		if err != nil {
			return role, err
		}
		role.Policies = linksTo(c.Policy)
		setIf(&role.Description, c.Description)
		return cl.PutRole(ctx, role)
	})
	if err != nil {
		return err
	}
	return t.println(role.ID)
}

type roleListCmd struct{ reading }

func (c *roleListCmd) Run(t *terminal) error {
	all, err := ask(t, &c.connection, method((*client.Client).Roles))
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b api.ACLRole) int { return strings.Compare(a.Name, b.Name) })
	rows := [][]string{{"NAME", "ID", "RIGHTS", "DESCRIPTION"}}
	for _, r := range all {
		gives := api.ACLToken{Policies: r.Policies, ServiceIdentities: r.ServiceIdentities, NodeIdentities: r.NodeIdentities, TemplatedPolicies: r.TemplatedPolicies}
		rows = append(rows, []string{r.Name, r.ID, rightsOf(&gives), r.Description})
	}
	return t.show(c.JSON, all, rows)
}

type roleDeleteCmd struct {
	connection
	roleName
}

func (c *roleDeleteCmd) Run(t *terminal) error {
	return revoke(t, &c.connection, func(ctx context.Context, cl *client.Client) (string, error) {
		role, err := c.find(ctx, cl)
		if role.ID == "" {
			return "", cmp.Or(err, fmt.Errorf("no role has the name or ID %q", c.Name))
		}
		return role.ID, cl.DeleteRole(ctx, role.ID)
	})
}
