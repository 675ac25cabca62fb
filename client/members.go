package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// MembersLike returns the members that match a filter, in one of some states or in all if none is
// given. The metadata of dead members and of those that left is not known any more, so no tag of
// the filter matches it.
func (c *Client) MembersLike(ctx context.Context, f api.Filter, states ...string) ([]api.Member, error) {
	q := url.Values{"state": states}
	addFilter(q, &f)
	return ask[[]api.Member](ctx, c, http.MethodGet, withQuery(api.Prefix+"members", q), nil)
}

// addFilter adds a filter to the parameters of a request.
func addFilter(q url.Values, f *api.Filter) {
	q["node"] = f.Names
	for key, value := range f.Tags {
		q.Add("tag", key+"="+value)
	}
	if f.Zone != "" {
		q.Set("zone", f.Zone)
	}
}
