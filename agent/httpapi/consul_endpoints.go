package httpapi

import (
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// Groups of parameters.
const (
	paramsBlocking = "index wait stale consistent dc pretty filter node-meta near"
	paramsService  = paramsBlocking + " tag"
)

// consulEndpoints returns the endpoints of Consul's interface, except /v1/kv/, which
// [consulKV.serve] serves since its paths hold keys. consul_unsupported.go has the features that
// are refused, with the reasons.
func (s *Server) consulEndpoints() []endpoint {
	const v1 = consulPath
	node, log := s.cfg.Node, s.cfg.Logger
	reads := &consulReads{node: node, catalogue: s.catalogue, waiters: s.waiters}
	catalogue := &consulCatalog{node: node, catalogue: s.catalogue, reader: s.facts, reads: reads, log: log}
	health := &consulHealth{node: node, catalogue: s.catalogue, reads: reads}
	queries := &consulQueries{node: node, catalogue: s.catalogue}
	status := &consulStatus{node: node}
	agent := &consulAgent{node: node, agent: s.cfg.Agent, listLeft: s.cfg.ListLeft, prometheus: s.cfg.Metrics, onReload: s.cfg.Reload}
	services := &consulAgentServices{node: node, catalogue: s.catalogue, log: log, waiters: s.waiters}
	monitor := &consulAgentMonitor{tail: s.cfg.Log, waiters: s.waiters}
	events := &consulEvents{node: node, catalog: s.cfg.Catalog, recent: s.cfg.Recent, waiters: s.waiters}
	coordinates := &consulCoordinates{node: node, waiters: s.waiters}
	operator := &consulOperator{node: node, keys: s.cfg.Keys}
	return []endpoint{
		{"GET", v1 + "catalog/services", catalogue.services, "Names of all services with their tags", paramsBlocking, nil, map[string][]string{}},
		{"GET", v1 + "catalog/service/{name}", catalogue.service, "Instances of a service", paramsService, nil, []api.CatalogService{}},
		{"GET", v1 + "catalog/nodes", catalogue.nodes, "All nodes", paramsBlocking, nil, []api.Node{}},
		{"GET", v1 + "catalog/node/{node}", catalogue.oneNode, "A node with its services by ID", paramsBlocking, nil, api.CatalogNode{}},
		{"GET", v1 + "catalog/node-services/{node}", catalogue.nodeServices, "A node with a list of its services", paramsBlocking, nil, api.CatalogNodeServices{}},
		{"GET", v1 + "catalog/datacenters", catalogue.datacenters, "All zones, nearest first", "", nil, []string{}},
		{"PUT", v1 + "catalog/register", catalogue.register, "Register a node that runs no agent", "", api.NodeRegistration{}, true},
		{"PUT", v1 + "catalog/deregister", catalogue.deregister, "Deregister a node that runs no agent, or a service or check there", "", nil, true},

		{"GET", v1 + "health/service/{name}", health.service, "Instances of a service with their checks", paramsService + " passing", nil, []api.ServiceEntry{}},
		{"GET", v1 + "health/checks/{name}", health.checks, "Checks of a service", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "health/node/{node}", health.nodeChecks, "Checks of a node and its services", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "health/state/{state}", health.state, "Checks with a status, or any", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "query/{name}/execute", queries.execute, "Passing instances of a service, nearest first", "near limit dc", nil, api.QueryResult{}},

		{"GET", v1 + "status/leader", status.leader, "The address of this agent", "", nil, ""},
		{"GET", v1 + "status/peers", status.peers, "The addresses of all live members", "", nil, []string{}},

		{"GET", v1 + "agent/self", agent.self, "This agent", "", nil, api.AgentSelf{}},
		{"GET", v1 + "agent/members", agent.members, "All members", "filter pretty", nil, []api.AgentMember{}},
		{"GET", v1 + "agent/services", services.list, "Services of this agent by ID", "filter pretty", nil, map[string]api.AgentService{}},
		{"GET", v1 + "agent/service/{id}", services.one, "A service of this agent", "hash wait pretty", nil, api.AgentService{}},
		{"GET", v1 + "agent/checks", services.checks, "Checks of this agent by ID", "filter pretty", nil, map[string]api.AgentCheck{}},
		{"GET", v1 + "agent/health/service/id/{id}", services.healthByID, "The health of a service, as status 200, 429 or 503", "format", nil, api.ServiceHealth{}},
		{"GET", v1 + "agent/health/service/name/{name}", services.healthByName, "The health of the services with a name, as status 200, 429 or 503", "format", nil, []api.ServiceHealth{}},
		{"PUT", v1 + "agent/service/register", services.register, "Register a service with this agent", "replace-existing-checks", api.ServiceRegistration{}, nil},
		{"PUT", v1 + "agent/service/deregister/{id}", services.deregister, "Deregister a service of this agent", "", nil, nil},
		{"PUT", v1 + "agent/service/maintenance/{id}", services.maintain, "Turn the maintenance mode of a service on or off", "enable reason", nil, nil},
		{"PUT", v1 + "agent/maintenance", services.maintain, "Turn the maintenance mode of the node on or off", "enable reason", nil, nil},
		{"PUT", v1 + "agent/check/register", services.registerCheck, "Add a check", "", api.CheckRegistration{}, nil},
		{"PUT", v1 + "agent/check/deregister/{id}", services.deregisterCheck, "Remove a check", "", nil, nil},
		{"PUT", v1 + "agent/check/pass/{id}", services.reportTTL(catalog.Passing), "Report that a TTL check passes", "note", nil, nil},
		{"PUT", v1 + "agent/check/warn/{id}", services.reportTTL(catalog.Warning), "Report that a TTL check warns", "note", nil, nil},
		{"PUT", v1 + "agent/check/fail/{id}", services.reportTTL(catalog.Critical), "Report that a TTL check is critical", "note", nil, nil},
		{"PUT", v1 + "agent/check/update/{id}", services.updateTTL, "Report the status of a TTL check, with an output", "", nil, nil},
		{"GET", v1 + "agent/metrics", agent.metrics, "Metrics, as text with format=prometheus", "format", nil, api.AgentMetrics{}},
		{"GET", v1 + "agent/version", agent.version, "The version of the agent", "", nil, map[string]string{}},
		{"GET", v1 + "agent/host", agentHost, "The host of the agent", "", nil, map[string]any{}},
		{"GET", v1 + "agent/monitor", monitor.follow, "The log as it is written", "loglevel logjson", nil, nil},
		{"PUT", v1 + "agent/join/{address}", agent.join, "Join the cluster of another node", "", nil, nil},
		{"PUT", v1 + "agent/leave", agent.leave, "Leave the cluster and stop the agent", "", nil, nil},
		{"PUT", v1 + "agent/reload", agent.reload, "Reload the settings", "", nil, nil},
		{"PUT", v1 + "agent/force-leave/{node}", agent.forceLeave, "Mark a dead member as left", "prune", nil, nil},

		{"PUT", firePath + "{name}", events.fire, "Publish the body as a message to all members", "node service tag", nil, api.UserEvent{}},
		{"GET", v1 + "event/list", events.list, "The last 256 messages", "index wait name", nil, []api.UserEvent{}},
		{"GET", v1 + "coordinate/nodes", coordinates.nodes, "The coordinates of all members, from which round-trip times are estimated", "index wait", nil, []api.CoordinateEntry{}},
		{"GET", v1 + "coordinate/node/{node}", coordinates.one, "The coordinate of one member", "index wait", nil, []api.CoordinateEntry{}},
		{"GET", v1 + "coordinate/datacenters", coordinates.areas, "The coordinates of all members, by zone", "index wait", nil, []api.CoordinateArea{}},
		{"GET", v1 + "operator/keyring", operator.keyring, "Fingerprints of the keys of the cluster", "", nil, []api.Keyring{}},
		{"POST", v1 + "operator/keyring", changeKeyring, "Answers 501: see hearsay keys", "", nil, nil},
		{"PUT", v1 + "operator/keyring", changeKeyring, "Answers 501: see hearsay keys", "", nil, nil},
		{"DELETE", v1 + "operator/keyring", changeKeyring, "Answers 501: see hearsay keys", "", nil, nil},
	}
}
