package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Services returns the names of all services in the cluster, with their tags.
func (c *Client) Services(ctx context.Context) (map[string][]string, error) {
	return ask[map[string][]string](ctx, c, http.MethodGet, "/v1/catalog/services?registered", nil)
}

// ServiceSummaries returns all services in the cluster, ordered by name, with how many of their
// instances have which status.
func (c *Client) ServiceSummaries(ctx context.Context) ([]api.ServiceSummary, error) {
	return ask[[]api.ServiceSummary](ctx, c, http.MethodGet, api.Prefix+"services", nil)
}

// Instances returns the instances of a service, with their checks, ordered by node and ID.
func (c *Client) Instances(ctx context.Context, service string) ([]api.ServiceEntry, error) {
	return ask[[]api.ServiceEntry](ctx, c, http.MethodGet, "/v1/health/service/"+segment(service), nil)
}

// InstancesNow returns the instances of a service with their effective status, those with a problem
// first. Unlike [Client.Instances] it includes those that were lost with their nodes.
func (c *Client) InstancesNow(ctx context.Context, service string) ([]api.ServiceInstance, error) {
	return ask[[]api.ServiceInstance](ctx, c, http.MethodGet, api.Prefix+"services/"+segment(service)+"/instances", nil)
}

// Checks returns all checks in the cluster with a status, or all for "any".
func (c *Client) Checks(ctx context.Context, status string) ([]api.HealthCheck, error) {
	return ask[[]api.HealthCheck](ctx, c, http.MethodGet, "/v1/health/state/"+segment(status), nil)
}

// Register registers a service with the agent, and replaces one with the same ID.
func (c *Client) Register(ctx context.Context, r api.ServiceRegistration) error {
	return c.call(ctx, http.MethodPut, "/v1/agent/service/register", r, nil)
}

// RegisterCheck adds a check to a service of the agent's node, or to the node itself.
func (c *Client) RegisterCheck(ctx context.Context, r api.CheckRegistration) error {
	return c.call(ctx, http.MethodPut, "/v1/agent/check/register", r, nil)
}

// Deregister removes a service of the agent.
func (c *Client) Deregister(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodPut, "/v1/agent/service/deregister/"+segment(id), nil, nil)
}

// DeregisterCheck removes a check of the agent.
func (c *Client) DeregisterCheck(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodPut, "/v1/agent/check/deregister/"+segment(id), nil, nil)
}

// RegisterNode registers a node that runs no agent, or adds a service and checks to one.
func (c *Client) RegisterNode(ctx context.Context, r api.NodeRegistration) error {
	return c.call(ctx, http.MethodPut, "/v1/catalog/register", r, nil)
}

// Maintain switches the maintenance mode of a service of the agent's node; an empty ID means
// the node itself.
func (c *Client) Maintain(ctx context.Context, id string, on bool, reason string) error {
	path := "/v1/agent/maintenance"
	if id != "" {
		path = "/v1/agent/service/maintenance/" + segment(id)
	}
	enable := url.Values{"enable": {"false"}}
	if on {
		enable = url.Values{"enable": {"true"}, "reason": {reason}}
	}
	return c.call(ctx, http.MethodPut, path+"?"+enable.Encode(), nil, nil)
}

// Drain puts a service of the agent into maintenance mode, and deregisters it after a time such as
// "30s".
func (c *Client) Drain(ctx context.Context, id, after string) error {
	return c.call(ctx, http.MethodPut, api.Prefix+"services/"+segment(id)+"/drain?"+url.Values{"after": {after}}.Encode(), struct{}{}, nil)
}

// OwnServices returns the services of the agent's node by ID.
func (c *Client) OwnServices(ctx context.Context) (map[string]api.AgentService, error) {
	return ask[map[string]api.AgentService](ctx, c, http.MethodGet, "/v1/agent/services", nil)
}

// OwnChecks returns the checks of the agent's node by ID.
func (c *Client) OwnChecks(ctx context.Context) (map[string]api.AgentCheck, error) {
	return ask[map[string]api.AgentCheck](ctx, c, http.MethodGet, "/v1/agent/checks", nil)
}

// ReportCheck tells the agent the status of a TTL check: "passing", "warning" or "critical".
func (c *Client) ReportCheck(ctx context.Context, id, status, output string) error {
	in := map[string]string{"Status": status, "Output": output}
	return c.call(ctx, http.MethodPut, "/v1/agent/check/update/"+segment(id), in, nil)
}

// ServiceNews returns the instances of all services, and then those of each service that changes.
// The sequence ends like that of [Client.Events].
func (c *Client) ServiceNews(ctx context.Context) iter.Seq2[api.ServiceNews, error] {
	return eventsAt[api.ServiceNews](ctx, c, http.MethodGet, api.Prefix+"services/watch", nil)
}

// StoredQueries returns the stored queries of the agent's datacenter.
func (c *Client) StoredQueries(ctx context.Context) ([]api.StoredQuery, error) {
	return ask[[]api.StoredQuery](ctx, c, http.MethodGet, api.StoredQueryPath, nil)
}

// CreateStoredQuery stores a query, and returns its ID.
func (c *Client) CreateStoredQuery(ctx context.Context, q api.StoredQuery) (string, error) {
	created, err := ask[struct{ ID string }](ctx, c, http.MethodPost, api.StoredQueryPath, q)
	return created.ID, err
}

// UpdateStoredQuery replaces the stored query with the ID of q.
func (c *Client) UpdateStoredQuery(ctx context.Context, q api.StoredQuery) error {
	return c.call(ctx, http.MethodPut, api.StoredQueryPath+"/"+segment(q.ID), q, nil)
}

// DeleteStoredQuery deletes a stored query.
func (c *Client) DeleteStoredQuery(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, api.StoredQueryPath+"/"+segment(id), nil, nil)
}

// ExplainStoredQuery returns the stored query that answers a name or ID, with its template filled in.
func (c *Client) ExplainStoredQuery(ctx context.Context, nameOrID string) (api.StoredQuery, error) {
	out, err := ask[api.QueryExplanation](ctx, c, http.MethodGet, api.StoredQueryPath+"/"+segment(nameOrID)+"/explain", nil)
	return out.Query, err
}

// ExecuteStoredQuery returns the instances that a stored query finds.
func (c *Client) ExecuteStoredQuery(ctx context.Context, nameOrID string) (api.QueryResult, error) {
	return ask[api.QueryResult](ctx, c, http.MethodGet, api.StoredQueryPath+"/"+segment(nameOrID)+"/execute", nil)
}
