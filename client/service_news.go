package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// ServiceNews returns the instances of all services, and then those of each service that changes.
// The sequence ends like that of [Client.Events].
func (c *Client) ServiceNews(ctx context.Context) iter.Seq2[api.ServiceNews, error] {
	return eventsAt[api.ServiceNews](ctx, c, http.MethodGet, api.Prefix+"services/watch", nil)
}
