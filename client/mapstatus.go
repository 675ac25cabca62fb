package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// MapStatuses returns the state of all sharded maps of the cluster, ordered by name, whether agents or programs hold
// them. It takes two seconds if a member does not answer.
func (c *Client) MapStatuses(ctx context.Context) ([]api.MapStatus, error) {
	return ask[[]api.MapStatus](ctx, c, http.MethodGet, api.Prefix+"maps", nil)
}

// MapStatus is [Client.MapStatuses] for one map. The reason of the error is [api.ReasonUnknownMap] if there is none.
func (c *Client) MapStatus(ctx context.Context, name string) (api.MapStatus, error) {
	return ask[api.MapStatus](ctx, c, http.MethodGet, api.Prefix+"maps/"+segment(name), nil)
}

// MapLocate returns the members that should have a key of a map. The reason of the error is [api.ReasonUnknownMap] if there is
// no such map, and [api.ReasonUnreachable] if none of its members can tell.
func (c *Client) MapLocate(ctx context.Context, name, key string) (api.MapLocation, error) {
	return ask[api.MapLocation](ctx, c, http.MethodGet, withQuery(api.Prefix+"maps/"+segment(name)+"/locate", url.Values{"key": {key}}), nil)
}
