package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

// grants are what a token or a role of Consul gives.
type grants struct {
	Policies, Roles   []api.ACLLink
	ServiceIdentities []api.ACLServiceIdentity
	NodeIdentities    []struct{ NodeName, Datacenter string }
	TemplatedPolicies []struct {
		TemplateName      string
		TemplateVariables struct{ Name string }
		Datacenters       []string
	}
}

type consulToken struct {
	grants
	AccessorID, SecretID, Description string
	Rules                             string // of a legacy token
	Local                             bool
	CreateTime, ExpirationTime        time.Time
}

type consulRole struct {
	grants
	ID string
}

var errWeakToken = errors.New("the Consul hides what the token may not read: set CONSUL_HTTP_TOKEN to a token with the policy global-management")

// readACL adds all policies and tokens. A token gets what its roles give.
func (r *Records) readACL(ctx context.Context, from *Consul) error {
	own, err := get[consulToken](ctx, from, "acl/token/self")
	if err != nil && !hasStatus(err, http.StatusForbidden) {
		return err
	}
	if !slices.ContainsFunc(own.Policies, func(p api.ACLLink) bool { return p.ID == acl.ManagementPolicy }) {
		return errWeakToken
	}
	c := converter{Records: r, directory: acl.NewDirectory(), roles: make(map[string]*grants), failed: make(map[string]bool)}
	r.backup.Records[records.ACL.Name] = []api.BackupEntry{}
	// A token that is made meanwhile must not name a role or a policy that is read too early to be there.
	tokens, err := getAll(ctx, from, "acl/tokens", "acl/token/", func(t *consulToken) (string, bool) { return t.AccessorID, t.SecretID != "" })
	roles, errRoles := get[[]consulRole](ctx, from, "acl/roles")
	policies, errPolicies := getAll(ctx, from, "acl/policies", "acl/policy/", func(p *api.ACLPolicy) (string, bool) { return p.ID, false })
	if err := cmp.Or(err, errRoles, errPolicies); err != nil {
		return err
	}
	for i := range roles {
		c.roles[roles[i].ID] = &roles[i].grants
	}
	if len(roles) > 0 {
		add(&r.Differs, "Roles (%d) are not copied. Each token gets what its roles give now.", len(roles))
	}
	for i := range policies {
		p := &policies[i]
		c.addPolicy(&acl.Policy{ID: policyID(p.ID), Name: p.Name, Description: p.Description, Rules: p.Rules, Zones: p.Datacenters})
	}
	for i := range tokens {
		c.addToken(&tokens[i])
	}
	return nil
}

// getAll reads a list, and then each item that is not complete there. It skips those that are gone by then.
func getAll[T any](ctx context.Context, from *Consul, list, one string, idOf func(*T) (id string, complete bool)) (all []T, err error) {
	listed, err := get[[]T](ctx, from, list)
	for _, item := range listed {
		if id, complete := idOf(&item); id != "" && !complete {
			item, err = get[T](ctx, from, one+id)
		}
		switch {
		case err == nil:
			all = append(all, item)
		case hasStatus(err, http.StatusNotFound):
			err = nil
		default: // also 403, which older releases answer for what is gone, and for a token that was revoked meanwhile
			return nil, err
		}
	}
	return all, err
}

// converter checks each record as an agent would.
type converter struct {
	*Records
	directory *acl.Directory
	roles     map[string]*grants
	failed    map[string]bool // policies that are left out
}

// derivedID returns the same ID for the same text.
func derivedID(text string) string {
	sum := sha256.Sum256([]byte(text))
	return acl.UUID([16]byte(sum[:16]))
}

// policyID returns the ID of a policy in hearsay, which has only one of Consul's built-in ones.
func policyID(id string) string {
	if acl.IsBuiltIn(id) && id != acl.ManagementPolicy {
		return derivedID(id)
	}
	return id
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

func (c *converter) addPolicy(p *acl.Policy) {
	if _, has := c.directory.Policy(p.ID); has {
		return
	}
	title := fmt.Sprintf("policy %q", p.Name)
	p.Name, p.Created, p.Changed = notInName.ReplaceAllString(p.Name, "-"), copyIndex, copyIndex
	record, warnings, err := c.directory.AdmitPolicy(p)
	if err != nil {
		c.failed[p.ID] = true
		add(&c.Blocks, "%s is not copied: %v.", title, err)
		return
	}
	for _, warning := range warnings {
		add(&c.Differs, "%s: %s.", title, warning)
	}
	c.store(acl.PolicyKey+p.ID, title, record, time.Time{})
	c.Policies++
}

func (c *converter) store(key, title, record string, expires time.Time) {
	_, _ = c.directory.Set(key, record) // it has admitted the record
	c.add(records.ACL, key, title, api.BackupEntry{Value: api.Bytes(record), Expires: expires})
}

func (c *converter) addToken(from *consulToken) {
	t := &acl.Token{
		Accessor: from.AccessorID, Hash: acl.HashOf(from.SecretID), Description: from.Description, Local: from.Local,
		Expires: from.ExpirationTime.UTC(), Created: uint64(max(from.CreateTime.UnixMilli(), 1)), Changed: copyIndex,
	}
	if t.Accessor == acl.AnonymousToken { // each datacenter of Consul has made its own
		t.Created = copyIndex
	}
	if !t.Expires.IsZero() && time.Until(t.Expires) <= 0 {
		return
	}
	title, record := fmt.Sprintf("token %s (%.60q)", t.Accessor, t.Description), ""
	err := c.grant(t, &from.grants)
	if from.Rules != "" || from.AccessorID == "" {
		err = errors.New("it is a legacy token; give it policies in Consul first")
	}
	if err == nil {
		record, err = c.directory.AdmitToken(t, time.Now())
	}
	if err != nil {
		add(&c.Blocks, "%s is not copied: %v.", title, err)
		return
	}
	c.store(acl.TokenKey+t.Accessor, title, record, t.Expires)
	c.local[acl.TokenKey+t.Accessor] = t.Local
	c.Tokens++
}

// grant adds rights to a token. It fails if some cannot be added, since they may deny something.
func (c *converter) grant(t *acl.Token, g *grants) error {
	link := func(id string) {
		if !slices.Contains(t.Policies, id) {
			t.Policies = append(t.Policies, id)
		}
	}
	for _, p := range g.Policies {
		if c.failed[p.ID] {
			return fmt.Errorf("its policy %q is not", p.Name)
		}
		link(policyID(p.ID))
	}
	for _, i := range g.ServiceIdentities {
		t.Services = append(t.Services, acl.Identity{Service: i.ServiceName, Zones: i.Datacenters})
	}
	for _, i := range g.NodeIdentities {
		link(c.identity(t, "node-"+i.NodeName, nodeRules(i.NodeName), []string{i.Datacenter}))
	}
	for _, p := range g.TemplatedPolicies {
		switch name := p.TemplateVariables.Name; p.TemplateName {
		case "builtin/service":
			t.Services = append(t.Services, acl.Identity{Service: name, Zones: p.Datacenters})
		case "builtin/node":
			link(c.identity(t, "node-"+name, nodeRules(name), p.Datacenters))
		case "builtin/dns":
			link(c.identity(t, "dns", dnsRules, p.Datacenters))
		default:
			return fmt.Errorf("it has the templated policy %q; give it a plain policy in Consul", p.TemplateName)
		}
	}
	for _, role := range g.Roles {
		if of := c.roles[role.ID]; of != nil { // a role has no roles
			if err := c.grant(t, of); err != nil {
				return err
			}
		}
	}
	return nil
}

// identityPolicy is the description of a policy that stands for an identity or a template.
const identityPolicy = "Stands for an identity or a templated policy of Consul"

const dnsRules = `node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
query_prefix "" { policy = "read" }
`

func nodeRules(node string) string {
	return fmt.Sprintf("node %q { policy = \"write\" }\nservice_prefix \"\" { policy = \"read\" }\n", node)
}

// identity adds a policy with some rules, and returns its ID.
// That of a local token is this datacenter's own, since the primary may have no such policy.
func (c *converter) identity(t *acl.Token, name, rules string, datacenters []string) string {
	id := derivedID(rules + strings.Join(datacenters, ","))
	if t.Local {
		id = derivedID(id + c.datacenter)
		c.local[acl.PolicyKey+id] = true
	}
	c.addPolicy(&acl.Policy{ID: id, Name: fmt.Sprintf("%.100s-%.8s", name, id), Description: identityPolicy, Rules: rules, Zones: datacenters})
	return id
}
