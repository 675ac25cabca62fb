package client

import (
	"context"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Problems returns what is wrong with the agent, the critical problems first. A healthy agent has none.
func (c *Client) Problems(ctx context.Context) ([]api.AgentProblem, error) {
	return ask[[]api.AgentProblem](ctx, c, http.MethodGet, api.Prefix+"problems", nil)
}

// ClusterProblems returns the problems of the agent, and those that the other live members have
// published, ordered by the names of the members. It asks no other member, and does not wait.
func (c *Client) ClusterProblems(ctx context.Context) ([]api.AgentProblem, error) {
	return ask[[]api.AgentProblem](ctx, c, http.MethodGet, api.Prefix+"problems?all", nil)
}
