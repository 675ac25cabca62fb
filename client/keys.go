package client

import (
	"context"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const keysPath = api.Prefix + "keys"

// RingKeys returns the keys that seal the traffic of the cluster, the primary one first.
func (c *Client) RingKeys(ctx context.Context) ([]api.RingKey, error) {
	return ask[[]api.RingKey](ctx, c, http.MethodGet, keysPath, nil)
}

// RingStatus returns which member has which ring keys.
func (c *Client) RingStatus(ctx context.Context) (api.RingStatus, error) {
	return ask[api.RingStatus](ctx, c, http.MethodGet, keysPath+"/status", nil)
}

// InstallRingKey gives a key to all members, a new one if the request names none.
func (c *Client) InstallRingKey(ctx context.Context, r api.RingRequest) (api.RingStep, error) {
	return ask[api.RingStep](ctx, c, http.MethodPost, keysPath+"/install", r)
}

// UseRingKey makes all members seal with a key. The reason of the error is
// [api.ReasonBlocked] if a member does not have it.
func (c *Client) UseRingKey(ctx context.Context, r api.RingRequest) (api.RingStep, error) {
	return ask[api.RingStep](ctx, c, http.MethodPost, keysPath+"/use", r)
}

// RemoveRingKey makes all members forget a key. The reason of the error is
// [api.ReasonBlocked] if a member needs it.
func (c *Client) RemoveRingKey(ctx context.Context, r api.RingRequest) (api.RingStep, error) {
	return ask[api.RingStep](ctx, c, http.MethodPost, keysPath+"/remove", r)
}

// Readmit gives the primary key to a member, by name or ID, that was away when the key was put to
// use.
func (c *Client) Readmit(ctx context.Context, nameOrID string) (api.RingStep, error) {
	return ask[api.RingStep](ctx, c, http.MethodPost, keysPath+"/readmit", api.RetireRequest{Member: nameOrID})
}

// Expel replaces the ring key by one that some members do not get, now or later. Repeat it until the
// answer says that it is done.
func (c *Client) Expel(ctx context.Context, r api.ExpelRequest) (api.Expulsion, error) {
	return ask[api.Expulsion](ctx, c, http.MethodPost, keysPath+"/expel", r)
}

// Pardon ends the expulsion of a node, by name or ID. [Client.Readmit] can then give it the key.
func (c *Client) Pardon(ctx context.Context, nameOrID string) (api.RingNode, error) {
	return ask[api.RingNode](ctx, c, http.MethodPost, keysPath+"/pardon", api.RetireRequest{Member: nameOrID})
}
