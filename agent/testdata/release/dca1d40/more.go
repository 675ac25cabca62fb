package main

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

func init() {
	more = append(more, func(ctx context.Context, _ *agent.Agent, askA, _ *client.Client) {
		editedCopy(ctx, askA)
		backup(ctx, askA) // in the place of the earlier one
	})
}

// editedCopy stores a token as "hearsay migrate records" does, and then changes it.
func editedCopy(ctx context.Context, a *client.Client) {
	const accessor, secret = "44444444-0000-4000-8000-000000000000", "44444444-4444-4444-8444-444444444444"
	record, err := json.Marshal(acl.Token{Accessor: accessor, Hash: acl.HashOf(secret), Created: 1, Changed: acl.CopyIndex})
	must(err)
	var present bytes.Buffer
	must(a.Backup(ctx, &present))
	var b api.Backup
	must(json.Unmarshal(present.Bytes(), &b))
	b.Records[records.ACL.Name] = append(b.Records[records.ACL.Name], api.BackupEntry{Key: api.Bytes(acl.TokenKey + accessor), Type: "value", Value: api.Bytes(record)})
	b.SHA256 = ""
	text, err := json.Marshal(b)
	must(err)
	_, err = a.Restore(ctx, bytes.NewReader(text), client.RestoreOptions{KeepOthers: true})
	must(err)
	_, err = a.UpdateToken(ctx, api.ACLToken{AccessorID: accessor, Description: "edited"})
	must(err)
}
