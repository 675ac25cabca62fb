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

// RemoveMap deletes the files of a map at the agents that the request names, unless they hold the map. If it names none, nothing is
// deleted, and the result has all members with files of the map. It is ordered by name, and has each member's success or failure.
func (c *Client) RemoveMap(ctx context.Context, name string, r api.MapRemoval) ([]api.MapFiles, error) {
	files, err := ask[[]api.MapFiles](ctx, c, http.MethodPost, api.Prefix+"maps/"+segment(name)+"/remove", r)
	return files, blameAge(err, api.ReasonNotFound)
}
