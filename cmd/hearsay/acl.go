package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

type aclCmd struct {
	Policy policyCmd    `cmd:"" help:"Create, show, change and delete policies."`
	Role   roleCmd      `cmd:"" help:"Create, list, change and delete roles."`
	Token  tokenCmd     `cmd:"" help:"Create, show, change and revoke tokens."`
	Status aclStatusCmd `cmd:"" help:"Show which agents enforce ACLs, and whether they all have the same rules."`
}

// setIf sets a field if its flag was given.
func setIf(field, flag *string) {
	if flag != nil {
		*field = *flag
	}
}

// revoke deletes a policy, a role or a token, and says which agents have that.
func revoke(t *terminal, c *connection, remove func(context.Context, *client.Client) (id string, err error)) error {
	id, err := ask(t, c, remove)
	if err != nil {
		return err
	}
	members, err := ask(t, c, func(ctx context.Context, cl *client.Client) ([]api.ACLMember, error) { return cl.ACLStatus(ctx, id) })
	if err != nil { // as when a token has revoked itself
		t.warn("deleted, but which agents have that is not known: " + err.Error())
		return nil //nolint:nilerr // the deletion has succeeded
	}
	status := c.target().Command("acl", "status", "--revoked", id)
	confirmed := 0
	var stopped []string
	for _, m := range members {
		switch {
		case m.Mode == tokens.Unknown:
			stopped = append(stopped, m.Member)
		case m.Mode != tokens.Enforce:
			t.warn(fmt.Sprintf("%s does not enforce rules (%s)", m.Member, m.Mode))
		case !m.Revoked:
			t.warn(fmt.Sprintf("%s has not confirmed it (%s); see %s", m.Member, m.State, status))
		}
		if m.Revoked {
			confirmed++
		}
	}
	if len(stopped) > 0 {
		t.warn(fmt.Sprintf("stopped agents have not confirmed it: %s; see %s", tokens.ListOf(stopped), status))
	}
	return t.printf("deleted at %d of %s\n", confirmed, counted(len(members), "agent"))
}

type aclStatusCmd struct {
	connection
	Revoked string `placeholder:"ID" help:"Also show which agents know that this token or policy has been revoked."`
	JSON    bool   `name:"json" help:"Print JSON."`
}

func (c *aclStatusCmd) Run(t *terminal) error {
	members, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ACLMember, error) {
		return cl.ACLStatus(ctx, c.Revoked)
	})
	if err != nil {
		return err
	}
	copies, _ := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.ACLReplication, error) {
		return cl.ACLReplication(ctx) // an agent without ACLs has none
	})
	switch from := "copies from " + escape(copies.SourceDatacenter); {
	case !copies.Enabled:
	case copies.LastErrorMessage != "" && copies.LastSuccess.IsZero():
		t.warn(from + ": lag unknown: " + copies.LastErrorMessage)
	case copies.LastErrorMessage != "":
		t.warn(fmt.Sprintf("%s: lag %v: %s", from, copies.LastError.Sub(copies.LastSuccess).Round(time.Second), copies.LastErrorMessage))
	case !c.JSON:
		fmt.Fprintln(t.stdout, from+": lag 0s")
	}
	rows := [][]string{{"MEMBER", "STATE", "MODE", "RULES", "REVOKED"}}
	for _, m := range members {
		rows = append(rows, []string{m.Member, m.State, m.Mode, cmp.Or(m.Rules, "-"), strconv.FormatBool(m.Revoked)})
	}
	if c.Revoked == "" {
		rows = without(rows, "REVOKED")
	}
	return t.show(c.JSON, members, rows)
}
