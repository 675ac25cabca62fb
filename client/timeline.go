package client

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// TimelineOptions select entries of a timeline. An entry must match all fields that are set.
type TimelineOptions struct {
	// Since and Until are each a time in RFC 3339, or a duration such as "20m", which counts back from the agent's clock.
	Since, Until string
	// Node is the name of a node. Service is the name of a service, or the ID of an instance.
	Node, Service string
	// Key is a key, or a folder of keys.
	Key string
	// Search has words that must all be in the text of an entry, in any case.
	Search string
	// After is the Revision of an earlier result. It selects the entries that are new or have changed since.
	After uint64
	// Limit is how many entries are returned, the latest ones. The default and the maximum are 20,000.
	Limit int
}

// Timeline returns what has happened in the cluster, as far as the agent has seen it and the token may read it.
func (c *Client) Timeline(ctx context.Context, o TimelineOptions) (api.Timeline, error) {
	q := url.Values{"since": {o.Since}, "until": {o.Until}, "node": {o.Node}, "service": {o.Service}, "key": {o.Key}, "search": {o.Search}}
	maps.DeleteFunc(q, func(_ string, values []string) bool { return values[0] == "" })
	if o.After > 0 {
		q.Set("after", strconv.FormatUint(o.After, 10))
	}
	if o.Limit != 0 {
		q.Set("limit", strconv.Itoa(o.Limit))
	}
	return ask[api.Timeline](ctx, c, http.MethodGet, withQuery(api.Prefix+"timeline", q), nil)
}

// ChecksSince returns since when each check has had its status, for the checks of which the agent knows that.
func (c *Client) ChecksSince(ctx context.Context) ([]api.CheckSince, error) {
	return ask[[]api.CheckSince](ctx, c, http.MethodGet, api.Prefix+"checks/since", nil)
}

// History returns the changes of a key. They include old values if the key is below a prefix of the agent's setting
// kv-history, and the token may write it.
func (c *Client) History(ctx context.Context, key string) (api.KVHistory, error) {
	return ask[api.KVHistory](ctx, c, http.MethodGet, withQuery(api.Prefix+"kv/history", url.Values{"key": {key}}), nil)
}

// HistoryBelow returns the latest changes of the keys that begin with a prefix, without values. If the agent keeps old
// values of these keys, it also names those whose changes the timeline has summarized.
func (c *Client) HistoryBelow(ctx context.Context, prefix string) (api.KVHistory, error) {
	return ask[api.KVHistory](ctx, c, http.MethodGet, withQuery(api.Prefix+"kv/history", url.Values{"key": {prefix}, "recurse": {"true"}}), nil)
}

// Undo writes the previous value of a key again, also after a deletion, and returns the change that had first set that
// value. Of the terms it uses Copies and Wait. The reason of the error is [api.ReasonNoUndo] if the agent has no such
// value. Other errors are those of [Client.Put].
//
// An undo is a write like any other, so a second one brings back the value that the first has replaced.
func (c *Client) Undo(ctx context.Context, key string, terms Terms) (origin api.KVChange, err error) {
	q := make(url.Values)
	terms.addCopies(q)
	resp, err := c.send(ctx, http.MethodPost, withQuery(api.Prefix+"kv/undo", q), api.KVUndoRequest{Key: key})
	if err != nil {
		return origin, err
	}
	err = errors.Join(unconfirmed(resp), decode(ctx, resp, &origin))
	return origin, err
}

// Undelete lists the keys that a deletion has removed. If the request has the Plan of such a list, it restores them. Of the
// terms it uses Copies and Wait. The reason of the error is [api.ReasonNoUndo] if the agent knows no such deletion, or if
// the plan is out of date. Other errors are those of [Client.Put].
func (c *Client) Undelete(ctx context.Context, r api.KVUndeleteRequest, terms Terms) (found api.KVUndeletion, err error) {
	q := make(url.Values)
	terms.addCopies(q)
	resp, err := c.send(ctx, http.MethodPost, withQuery(api.Prefix+"kv/undelete", q), r)
	if err != nil {
		return found, err
	}
	err = errors.Join(unconfirmed(resp), decode(ctx, resp, &found))
	return found, err
}
