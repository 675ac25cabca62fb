package client

import (
	"context"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Doctor makes the agent and a sample of the members try their network paths and disks. It returns
// what they find, with the problems of all agents. It takes up to 14 s.
func (c *Client) Doctor(ctx context.Context) (api.Diagnosis, error) {
	return ask[api.Diagnosis](ctx, c, http.MethodPost, api.Prefix+"doctor", struct{}{})
}

// RecentLog returns the last lines of the agent's log as text, from level info on.
func (c *Client) RecentLog(ctx context.Context) ([]byte, error) {
	return c.page(ctx, http.MethodGet, api.Prefix+"log")
}
