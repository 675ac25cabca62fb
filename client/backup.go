package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Backup writes an [api.Backup] in JSON, for [Client.Restore]. If the token may not read some
// records, they are left out, and [Client.OnProblem] says so.
func (c *Client) Backup(ctx context.Context, to io.Writer) error {
	return c.download(ctx, "backup", api.Prefix+"kv/backup", to)
}

// RestoreOptions are the options of [Client.Restore].
type RestoreOptions struct {
	DryRun     bool // only report what would change
	KeepOthers bool // do not delete the keys that the backup lacks
	KeysOnly   bool // leave policies, tokens and prepared queries as they are
	Unrevoke   bool // bring back policies and tokens that the cluster has revoked
}

// Restore makes the shared facts equal to a backup. A backup that is malformed or truncated changes
// nothing. If the call fails later, it can be repeated.
func (c *Client) Restore(ctx context.Context, from io.Reader, o RestoreOptions) (api.RestoreReport, error) {
	q := url.Values{"dry-run": {strconv.FormatBool(o.DryRun)}, "keep-others": {strconv.FormatBool(o.KeepOthers)}}
	for name, set := range map[string]bool{"keys-only": o.KeysOnly, "unrevoke": o.Unrevoke} {
		if set { // earlier agents refuse them
			q.Set(name, "true")
		}
	}
	return upload[api.RestoreReport](ctx, c, "restore", api.Prefix+"kv/restore?"+q.Encode(), from)
}

// MergedKeys returns the keys that begin with start and hold a counter, a set or a register, in
// order. [Client.Keys] leaves them out, and [Client.WatchKey] has their values.
func (c *Client) MergedKeys(ctx context.Context, start string) ([]api.KVKey, error) {
	q := url.Values{"prefix": {start}, "merged": {"true"}}
	return ask[[]api.KVKey](ctx, c, http.MethodGet, api.Prefix+"kv/keys?"+q.Encode(), nil)
}
