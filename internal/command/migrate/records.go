package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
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
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// copyIndex is the ModifyIndex of a copy, until it is changed in hearsay. Being the same in all
// datacenters, it also makes their copies of one token equal. It stays the CreateIndex of a policy and a role.
const copyIndex = acl.CopyIndex

// Records are the policies, roles, tokens and prepared queries of a Consul, as hearsay stores them. They keep
// their IDs, so they can be copied as a backup is restored.
type Records struct {
	Policies, Roles, Tokens, Queries int
	// Differs has what is copied with a change, and Blocks what is left out, each as a sentence.
	Differs, Blocks []string

	datacenter string
	backup     api.Backup
	titles     map[string]string // by kind, a slash, and key
	local      map[string]bool   // the keys of local tokens
	secrets    map[string]string // by accessor
	refused    []string          // the IDs of the tokens, policies and roles that are left out
}

// Count returns the number of all records.
func (r *Records) Count() int { return r.Policies + r.Roles + r.Tokens + r.Queries }

// ReadRecords reads all records. It fails if Consul may hide some.
func ReadRecords(ctx context.Context, from *Consul) (*Records, error) {
	me, err := get[self](ctx, from, "agent/self")
	if err != nil {
		return nil, err
	}
	r := &Records{
		backup: api.Backup{Format: 1, Entries: []api.BackupEntry{}, Records: make(map[string][]api.BackupEntry)}, titles: make(map[string]string),
		datacenter: me.Config.Datacenter, local: make(map[string]bool), secrets: make(map[string]string),
	}
	if me.DebugConfig.ACLsEnabled {
		if err := r.readACL(ctx, from); err != nil {
			return nil, err
		}
	}
	queries, err := get[[]consulQuery](ctx, from, "query")
	for i := range queries {
		r.addQuery(&queries[i])
	}
	return r, err
}

func (r *Records) add(kind records.Kind, key, title string, e api.BackupEntry) {
	e.Key, e.Type = api.Bytes(key), "value"
	r.backup.Records[kind.Name] = append(r.backup.Records[kind.Name], e)
	r.titles[kind.Name+"/"+key] = title
}

// consulQuery is a prepared query as Consul lists it.
type consulQuery struct {
	api.StoredQuery
	Service struct {
		api.ServiceQuery
		Namespace, Partition, Peer, SamenessGroup string
	}
}

func (r *Records) addQuery(from *consulQuery) {
	q, s := from.StoredQuery, &from.Service
	title := fmt.Sprintf("prepared query %q (%s)", q.Name, q.ID)
	q.Service, q.Token, q.CreateIndex, q.ModifyIndex = s.ServiceQuery, "", copyIndex, copyIndex
	failover, foreign := &q.Service.Failover, s.Peer != "" || s.SamenessGroup != "" || !isDefault(s.Namespace) || !isDefault(s.Partition)
	for _, target := range failover.Targets {
		failover.Datacenters, foreign = append(failover.Datacenters, target.Datacenter), foreign || target.Peer != ""
	}
	failover.Targets = nil
	err := storedquery.Check(&q)
	if foreign || q.Session != "" || s.Connect {
		err = errors.New("it needs a session, the service mesh, a peer or a namespace")
	}
	if err != nil {
		add(&r.Blocks, "%s is not copied: %v.", title, err)
		return
	}
	if from.Token != "" {
		add(&r.Differs, "%s has a token of its own. In hearsay it runs with that of its caller, who needs the right to read the service.", title)
	}
	text, _ := json.Marshal(q) // cannot fail: strings and numbers
	r.add(records.Queries, strings.ToLower(q.ID), title, api.BackupEntry{Value: text})
	r.Queries++
}

func isDefault(place string) bool { return place == "" || place == "default" }

// consulToken is a token or a role.
type consulToken struct {
	api.ACLToken
	ID, Name string // of a role
	Rules    string // of a legacy token
	Legacy   bool   // stands for Rules in the list of tokens
}

var errWeakToken = errors.New("the Consul hides what the token may not read: set CONSUL_HTTP_TOKEN to a token with the policy global-management")

// readACL adds all policies, roles and tokens.
func (r *Records) readACL(ctx context.Context, from *Consul) error {
	own, err := get[consulToken](ctx, from, "acl/token/self")
	if err != nil && !hasStatus(err, http.StatusForbidden) {
		return err
	}
	if !slices.ContainsFunc(own.Policies, func(p api.ACLLink) bool { return p.ID == acl.ManagementPolicy }) {
		return errWeakToken
	}
	c := converter{Records: r, directory: acl.NewDirectory()}
	r.backup.Records[records.ACL.Name] = []api.BackupEntry{}
	// A token that is made meanwhile must not name a role or a policy that is read too early to be there.
	tokens, err := getAll(ctx, from, "acl/tokens", "acl/token/", func(t *consulToken) (string, bool) { return t.AccessorID, t.SecretID != "" })
	roles, errRoles := get[[]consulToken](ctx, from, "acl/roles")
	policies, errPolicies := getAll(ctx, from, "acl/policies", "acl/policy/", func(p *api.ACLPolicy) (string, bool) { return p.ID, false })
	if err := cmp.Or(err, errRoles, errPolicies); err != nil {
		return err
	}
	for i := range policies {
		p := &policies[i]
		c.addPolicy(&acl.Policy{ID: policyID(p.ID), Name: p.Name, Description: p.Description, Rules: p.Rules, Zones: p.Datacenters}, nil)
	}
	for i := range roles {
		role := &roles[i]
		grants, err := c.grantsOf(role.ACLToken)
		c.addPolicy(&acl.Policy{IsRole: true, ID: role.ID, Name: role.Name, Description: role.Description, Grants: grants}, err)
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
}

// policyID returns the ID of a policy in hearsay, which has only one of Consul's built-in ones.
func policyID(id string) string {
	if !acl.IsBuiltIn(id) || id == acl.ManagementPolicy {
		return id
	}
	sum := sha256.Sum256([]byte(id))
	return acl.UUID([16]byte(sum[:16]))
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// addPolicy adds a policy or a role, unless it has a fault.
func (c *converter) addPolicy(p *acl.Policy, fault error) {
	if p.ID == acl.ManagementPolicy {
		return
	}
	title := fmt.Sprintf("%s %q", acl.Noun(p.Kind()), p.Name)
	p.Name, p.Created, p.Changed = notInName.ReplaceAllString(p.Name, "-"), copyIndex, copyIndex
	record, warnings, err := c.directory.AdmitPolicy(p)
	err = cmp.Or(fault, err)
	if err != nil {
		c.refused = append(c.refused, p.ID)
		add(&c.Blocks, "%s is not copied: %v.", title, err)
		return
	}
	for _, warning := range warnings {
		add(&c.Differs, "%s: %s.", title, warning)
	}
	c.store(p.Kind()+p.ID, title, record, time.Time{})
	if p.IsRole {
		c.Roles++
	} else {
		c.Policies++
	}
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
	grants, err := c.grantsOf(from.ACLToken)
	t.Grants = grants
	if from.Legacy || from.Rules != "" || from.AccessorID == "" {
		err = errors.New("it is a legacy token; give it policies in Consul first")
	}
	if err == nil {
		record, err = c.directory.AdmitToken(t, time.Now())
	}
	if err != nil {
		c.refused = append(c.refused, t.Accessor)
		add(&c.Blocks, "%s is not copied: %v.", title, err)
		return
	}
	c.store(acl.TokenKey+t.Accessor, title, record, t.Expires)
	c.local[acl.TokenKey+t.Accessor] = t.Local
	c.secrets[t.Accessor] = from.SecretID
	c.Tokens++
}

// grantsOf returns what a token or a role gives. It fails if some of that is not copied, since it may deny something.
func (c *converter) grantsOf(from api.ACLToken) (acl.Grants, error) {
	for _, link := range slices.Concat(from.Policies, from.Roles) {
		if slices.Contains(c.refused, policyID(link.ID)) {
			return acl.Grants{}, fmt.Errorf("its policy or role %q is not", link.Name)
		}
	}
	from.Policies, from.Roles = c.existing(acl.PolicyKey, from.Policies), c.existing(acl.RoleKey, from.Roles)
	return c.directory.GrantsOf(&from)
}

// existing returns links with hearsay's IDs, without those to what Consul has deleted while it was read.
func (c *converter) existing(kind string, links []api.ACLLink) (kept []api.ACLLink) {
	for _, link := range links {
		if p, err := c.directory.Policy(kind, policyID(link.ID)); err == nil {
			kept = append(kept, api.ACLLink{ID: p.ID})
		}
	}
	return kept
}
