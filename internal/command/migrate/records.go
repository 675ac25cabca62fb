package migrate

import (
	"bytes"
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
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
)

// copyIndex is the ModifyIndex of a copy, until it is changed in hearsay. Being the same in all
// datacenters, it also makes their copies of one token equal.
const copyIndex = 1

// Records are the policies, tokens and prepared queries of a Consul, as hearsay stores them. They keep
// their IDs, so they can be copied as a backup is restored.
type Records struct {
	Policies, Tokens, Queries int
	// Differs has what is copied with a change, and Blocks what is left out, each as a sentence.
	Differs, Blocks []string

	backup api.Backup
	titles map[string]string // by kind, a slash, and key
}

// ReadRecords reads all records. It fails if Consul may hide some.
func ReadRecords(ctx context.Context, from *Consul) (*Records, error) {
	me, err := get[self](ctx, from, "agent/self")
	if err != nil {
		return nil, err
	}
	r := &Records{
		backup: api.Backup{Format: 1, Entries: []api.BackupEntry{}, Records: make(map[string][]api.BackupEntry)}, titles: make(map[string]string),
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

// Copy writes the records to hearsay, and deletes the copies of those that Consul no longer has. It returns
// a line for each change. With dryRun it changes nothing.
func (r *Records) Copy(ctx context.Context, to *client.Client, dryRun bool) (changes []string, err error) {
	var report api.RestoreReport
	if len(r.backup.Records) > 0 { // otherwise a comparison needs no right to write
		text, _ := json.Marshal(r.backup) // cannot fail: strings and times
		report, err = to.Restore(ctx, bytes.NewReader(text), client.RestoreOptions{DryRun: dryRun, KeepOthers: true})
	}
	if client.ReasonOf(err) == api.ReasonACLOff {
		return nil, errors.New("the Consul has ACLs, and hearsay has not: start its agents with --acl enforce")
	} else if err != nil {
		return nil, err
	}
	for _, c := range report.Records {
		add(&changes, "%s: %s", r.titles[string(c.Key)], map[string]string{"create": "only in Consul", "change": "differs"}[c.Action])
	}
	if more := report.RecordsChanged - len(report.Records); more > 0 {
		add(&changes, "%d more records differ", more)
	}
	gone, err := r.gone(ctx, to)
	for _, title := range slices.Sorted(maps.Keys(gone)) {
		if err == nil && !dryRun {
			err = gone[title]()
		}
		add(&changes, "%s: deleted in Consul", title)
	}
	return changes, err
}

// gone returns the copies in hearsay whose originals are gone, each with the call that deletes it.
func (r *Records) gone(ctx context.Context, to *client.Client) (map[string]func() error, error) {
	all := make(map[string]func() error)
	note := func(kind records.Kind, prefix, what, id string, index uint64, remove func(context.Context, string) error) {
		if index == copyIndex && !acl.IsBuiltIn(id) && r.titles[kind.Name+"/"+prefix+id] == "" {
			all[what+" "+id] = func() error { return remove(ctx, id) }
		}
	}
	queries, err := to.StoredQueries(ctx)
	for i := range queries {
		note(records.Queries, "", "prepared query", queries[i].ID, queries[i].ModifyIndex, to.DeleteStoredQuery)
	}
	if _, hasACL := r.backup.Records[records.ACL.Name]; err != nil || !hasACL {
		return all, err
	}
	tokens, errTokens := to.Tokens(ctx)
	for i := range tokens {
		note(records.ACL, acl.TokenKey, "token", tokens[i].AccessorID, tokens[i].ModifyIndex, to.DeleteToken)
	}
	policies, errPolicies := to.Policies(ctx)
	for i := range policies {
		if p := &policies[i]; p.Description != identityPolicy { // another token may get that identity later
			note(records.ACL, acl.PolicyKey, "policy", p.ID, p.ModifyIndex, to.DeletePolicy)
		}
	}
	return all, errors.Join(errTokens, errPolicies)
}
