package migrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

// Copy writes the records to hearsay, and deletes the copies of those that Consul no longer has. It returns
// a line for each change, and for each difference that it cannot remove. With dryRun it changes nothing.
//
// Only tokens are deleted even if the write fails. Other records may have a replacement that was not written.
func (r *Records) Copy(ctx context.Context, to *client.Client, dryRun bool) (changes, conflicts []string, err error) {
	c := copier{Records: r, to: to, gone: make(map[string]func() error), written: make(map[string]bool)}
	if len(r.backup.Records) > 0 { // otherwise a comparison needs no right to write
		if err := c.meet(ctx); err != nil {
			return nil, nil, err
		}
		c.errWrite = c.write(ctx, dryRun)
	}
	errs := []error{c.errWrite, c.readBack(ctx)}
	if !dryRun {
		errs = append(errs, c.keepSecrets(ctx))
	}
	for _, title := range slices.Sorted(maps.Keys(c.gone)) {
		add(&c.changes, "%s: deleted in Consul", title)
		if dryRun {
			continue
		}
		if err := c.gone[title](); err != nil {
			errs = append(errs, fmt.Errorf("%s is still valid in hearsay: %w", title, err))
		}
	}
	return c.changes, c.conflicts, errors.Join(errs...)
}

// copier is one round of copying.
type copier struct {
	*Records
	to *client.Client
	// secondary is set if hearsay gets all but local tokens from its primary datacenter. A second writer would
	// leave copies that the primary does not know, and so never revokes.
	secondary          bool
	errWrite           error
	gone               map[string]func() error // the copies whose originals are gone, each with the call that deletes it
	written            map[string]bool         // by kind, a slash, and key
	hidden             []string                // the secrets that hearsay does not show
	changes, conflicts []string
}

func (c *copier) hasACL() bool {
	_, has := c.backup.Records[records.ACL.Name]
	return has
}

// requireDatacenter returns an error if hearsay is of another datacenter than Consul.
func requireDatacenter(ctx context.Context, to *client.Client, consuls string) error {
	info, err := to.Info(ctx)
	if err != nil {
		return err
	}
	if info.Datacenter != "" && !strings.EqualFold(info.Datacenter, consuls) {
		return fmt.Errorf("this Consul is of the datacenter %s, and this hearsay of %s: name a Consul agent of %[2]s, or start hearsay with --datacenter %[1]s", consuls, info.Datacenter)
	}
	return nil
}

// meet makes sure that hearsay is the right one, and finds out whether it is secondary.
func (c *copier) meet(ctx context.Context) error {
	if err := requireDatacenter(ctx, c.to, c.datacenter); err != nil || !c.hasACL() {
		return err
	}
	replication, err := c.to.ACLReplication(ctx)
	if client.ReasonOf(err) == api.ReasonACLOff {
		return errors.New("the Consul has ACLs, and hearsay has not: start its agents with --acl enforce")
	}
	c.secondary = replication.Enabled
	return err
}

func (c *copier) write(ctx context.Context, dryRun bool) error {
	b := c.backup
	if c.secondary {
		b.Records = maps.Clone(b.Records)
		b.Records[records.ACL.Name] = slices.DeleteFunc(slices.Clone(b.Records[records.ACL.Name]),
			func(e api.BackupEntry) bool { return !c.local[string(e.Key)] })
	}
	text, _ := json.Marshal(b) // cannot fail: strings and times
	report, err := c.to.Restore(ctx, bytes.NewReader(text), client.RestoreOptions{DryRun: dryRun, KeepOthers: true})
	for _, change := range report.Records {
		c.written[string(change.Key)] = true
		add(&c.changes, "%s: %s", c.titles[string(change.Key)], map[string]string{"create": "only in Consul", "change": "differs"}[change.Action])
	}
	if more := report.RecordsChanged - len(report.Records); more > 0 {
		add(&c.changes, "further records that differ: %d", more)
	}
	return err
}

// hiddenSecrets is the warning for agents without a key for secrets.
const hiddenSecrets = "Without acl-secrets-key-file, hearsay returns the text <hidden> for the secret of a token. A program that reads secrets back, " +
	"as Terraform's data source consul_acl_token_secret_id does, then hands that text to applications as their token. " +
	"Give all agents the same one, and run hearsay migrate records again."

// keepSecrets makes the secrets of the copies readable, or warns that they are not.
func (c *copier) keepSecrets(ctx context.Context) error {
	const batch = 500 // well within api.BodyMax
	for secrets := range slices.Chunk(c.hidden, batch) {
		err := c.to.KeepSecrets(ctx, secrets)
		if client.ReasonOf(err) == api.ReasonNoSecretsKey {
			c.Differs = append(c.Differs, hiddenSecrets)
			return nil
		}
		if err != nil {
			return fmt.Errorf("store secrets: %w", err)
		}
	}
	return nil
}

// identityPolicy is the description of a policy that release 0.4 has made for a node identity or a template.
const identityPolicy = "Stands for an identity or a templated policy of Consul"

// follows reports whether a token, a policy or a role is a copy that ends with its original. An edited copy does, too, but it
// may stand in for an original that cannot be copied. Keeping other edited copies would preserve rights that Consul has revoked.
func (c *copier) follows(id string, modifyIndex uint64, wasCopied bool) bool {
	return modifyIndex == copyIndex || (wasCopied && !slices.Contains(c.refused, id))
}

// readBack compares what hearsay lists with the originals.
func (c *copier) readBack(ctx context.Context) error {
	listed, names := make(map[string]bool), make(map[string]string)
	// note takes a record. stays says that this copier must not delete it.
	note := func(key, what, name, id string, isCopy bool, remove func(context.Context, string) error, stays bool) {
		listed[key] = true
		if !stays && isCopy && !acl.IsBuiltIn(id) && c.titles[key] == "" {
			c.gone[what+" "+id] = func() error { return remove(ctx, id) }
			return
		}
		if other := names[what+strings.ToLower(name)]; name != "" && other != "" {
			add(&c.conflicts, "%s %q: both %s and %s have this name in hearsay; delete or rename one", what, name, other, id)
		}
		names[what+strings.ToLower(name)] = id
	}
	queries, err := c.to.StoredQueries(ctx)
	for i := range queries {
		q := &queries[i]
		note(records.Queries.Name+"/"+q.ID, "prepared query", q.Name, q.ID, q.ModifyIndex == copyIndex, c.to.DeleteStoredQuery, c.errWrite != nil)
	}
	if err != nil || !c.hasACL() {
		return err
	}
	prefix := records.ACL.Name + "/"
	tokens, errTokens := c.to.Tokens(ctx)
	for i := range tokens {
		t := &tokens[i]
		if secret := c.secrets[t.AccessorID]; t.SecretID == "" && secret != "" && !acl.IsBuiltIn(t.AccessorID) {
			c.hidden = append(c.hidden, secret)
		}
		isCopy := c.follows(t.AccessorID, t.ModifyIndex, t.EditedCopy)
		note(prefix+acl.TokenKey+t.AccessorID, "token", "", t.AccessorID, isCopy, c.to.DeleteToken, c.secondary && !t.Local)
	}
	rulesStay := c.secondary || c.errWrite != nil
	policies, errPolicies := c.to.Policies(ctx)
	for _, p := range policies {
		isIdentity := p.Description == identityPolicy // tokens that were made in hearsay may have it
		note(prefix+acl.PolicyKey+p.ID, "policy", p.Name, p.ID, c.follows(p.ID, p.ModifyIndex, p.CreateIndex == copyIndex), c.to.DeletePolicy, rulesStay || isIdentity)
	}
	roles, errRoles := c.to.Roles(ctx)
	for i := range roles {
		role := &roles[i]
		note(prefix+acl.RoleKey+role.ID, "role", role.Name, role.ID, c.follows(role.ID, role.ModifyIndex, role.CreateIndex == copyIndex), c.to.DeleteRole, rulesStay)
	}
	if err := cmp.Or(errTokens, errPolicies, errRoles); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(c.titles)) {
		if strings.HasPrefix(key, prefix) && !listed[key] && !c.written[key] {
			add(&c.conflicts, "%s: hearsay has revoked it, or lacks it in its primary datacenter", c.titles[key])
		}
	}
	return nil
}
