package httpapi

import (
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
)

// Groups of parameters.
const (
	paramsBlocking = "index wait stale max_stale consistent dc pretty filter node-meta near"
	paramsACL      = "index wait pretty"
	paramsService  = paramsBlocking + " tag"
)

// consulEndpoints returns the endpoints of Consul's interface, except /v1/kv/, which
// [Server.serveKV] serves since its paths hold keys. consul.go has the features that
// are refused, with the reasons.
func (s *Server) consulEndpoints() []endpoint {
	const v1 = consulPath
	b := s.backend
	catalogue, queries := &consulCatalog{b}, &consulQueries{b}
	agent, services, cluster := &consulAgent{b}, &consulAgentServices{b}, &consulCluster{b}
	events, coordinates, rules := &consulEvents{backend: b}, &consulCoordinates{backend: b}, &consulACL{b}
	return []endpoint{
		{"GET", v1 + "catalog/services", catalogue.services, readableServices, someCatalog, "Names of all services with their tags", paramsBlocking + " registered", nil, map[string][]string{}},
		{"GET", v1 + "catalog/service/{name}", instancesAs(b, shapes.InstanceForm), readableInstances, someCatalog, "Instances of a service", paramsService, nil, []api.CatalogService{}},
		{"GET", v1 + "catalog/nodes", catalogue.nodes, readableNodes, someCatalog, "All nodes", paramsBlocking, nil, []api.Node{}},
		{"GET", v1 + "catalog/node/{node}", catalogue.oneNode, readableInstances, someCatalog, "A node with its services by ID", paramsBlocking, nil, api.CatalogNode{}},
		{"GET", v1 + "catalog/node-services/{node}", catalogue.nodeServices, readableInstances, someCatalog, "A node with a list of its services", paramsBlocking, nil, api.CatalogNodeServices{}},
		{"GET", v1 + "catalog/datacenters", catalogue.datacenters, anyone, someDatacenters, "All datacenters, nearest first", "", nil, []string{}},
		{"PUT", v1 + "catalog/register", catalogue.register, byHandler("node:write for a node and its checks, service:write for a service and its checks"), changedFacts, "Register a node that runs no agent", "", api.NodeRegistration{}, true},
		{"PUT", v1 + "catalog/deregister", withConsulBody(b, catalogue.deregister), byHandler("node:write for a node and its checks, service:write for a service and its checks"), searchedFacts, "Deregister a node that runs no agent, or a service or check there", "", api.NodeDeregistration{}, true},

		{"GET", v1 + "health/service/{name}", instancesAs(b, shapes.EntryForm), readableInstances, someCatalog, "Instances of a service with their checks", paramsService + " passing", nil, []api.ServiceEntry{}},
		{"GET", v1 + "health/checks/{name}", catalogue.checks, readableInstances, someCatalog, "Checks of a service", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "health/node/{node}", catalogue.nodeChecks, readableInstances, someCatalog, "Checks of a node and its services", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "health/state/{state}", catalogue.state, readableInstances, someCatalog, "Checks with a status, or any", paramsBlocking, nil, []api.HealthCheck{}},
		{"GET", v1 + "query/{name}/execute", queries.on(queries.execute), readableInstances, someCatalog, "The result of a prepared query, or else the passing instances of a service", "near limit dc", nil, api.QueryResult{}},
		{"GET", v1 + "query/{name}/explain", queries.on(queries.explain), byHandler("query:read"), someFacts, "The prepared query that answers a name", "dc pretty", nil, api.QueryExplanation{}},
		{"GET", v1 + "query", queries.on(queries.list), byHandler("lists what has query:read"), someFacts, "All prepared queries", "index wait dc pretty", nil, []api.StoredQuery{}},
		{"GET", v1 + "query/{id}", queries.on(queries.list), byHandler("query:read"), someFacts, "One prepared query, as a list", "index wait dc pretty", nil, []api.StoredQuery{}},
		{"POST", v1 + "query", queries.on(queries.put), byHandler("query:write"), searchedFacts, "Store a query", "dc", api.StoredQuery{}, struct{ ID string }{}},
		{"PUT", v1 + "query/{id}", queries.on(queries.put), byHandler("query:write"), searchedFacts, "Replace a prepared query", "dc", api.StoredQuery{}, nil},
		{"DELETE", v1 + "query/{id}", queries.on(queries.delete), byHandler("query:write"), searchedFacts, "Delete a prepared query", "dc", nil, nil},

		{"GET", v1 + "status/leader", cluster.leader, anyone, diagnosis, "The address of this agent", "", nil, ""},
		{"GET", v1 + "status/peers", cluster.peers, anyone, memberView, "The addresses of all live members", "", nil, []string{}},

		{"GET", v1 + "agent/self", agent.self, agentRead, diagnosis, "This agent", "", nil, api.AgentSelf{}},
		{"GET", v1 + "agent/members", agent.members, readableNodes, memberView, "All members; none with wan, or in a named segment", "filter pretty wan segment", nil, []api.AgentMember{}},
		{"GET", v1 + "agent/services", services.on(services.list), readableServices, ownState, "Services of this agent by ID", "filter pretty", nil, map[string]api.AgentService{}},
		{"GET", v1 + "agent/service/{id}", services.on(services.one), byHandler("service:read"), ownState, "A service of this agent", "hash wait pretty", nil, api.AgentService{}},
		{"GET", v1 + "agent/checks", services.on(services.checks), readableInstances, ownChecks, "Checks of this agent by ID", "filter pretty", nil, map[string]api.AgentCheck{}},
		{"GET", v1 + "agent/health/service/id/{id}", services.on(services.healthByID), byHandler("service:read"), ownState, "The health of a service, as status 200, 429 or 503", "format", nil, api.ServiceHealth{}},
		{"GET", v1 + "agent/health/service/name/{name}", services.on(services.healthByName), onPath(acl.Service, acl.Read, "name"), ownState, "The health of the services with a name, as status 200, 429 or 503", "format", nil, []api.ServiceHealth{}},
		{"PUT", v1 + "agent/service/register", services.register, serviceWrite, ownState, "Register a service with this agent", "replace-existing-checks", api.ServiceRegistration{}, nil},
		{"PUT", v1 + "agent/service/deregister/{id}", services.deregister, serviceWrite, ownState, "Deregister a service of this agent", "", nil, nil},
		{"PUT", v1 + "agent/service/maintenance/{id}", services.maintain, serviceWrite, ownState, "Turn the maintenance mode of a service on or off", "enable reason", nil, nil},
		{"PUT", v1 + "agent/maintenance", services.maintain, selfWrite, ownState, "Turn the maintenance mode of the node on or off", "enable reason", nil, nil},
		{"PUT", v1 + "agent/check/register", services.registerCheck, checkWrite, ownState, "Add a check", "", api.CheckRegistration{}, nil},
		{"PUT", v1 + "agent/check/deregister/{id}", services.deregisterCheck, checkWrite, ownState, "Remove a check", "", nil, nil},
		{"PUT", v1 + "agent/check/pass/{id}", services.reportTTL(catalog.Passing), checkWrite, ownState, "Report that a TTL check passes", "note", nil, nil},
		{"PUT", v1 + "agent/check/warn/{id}", services.reportTTL(catalog.Warning), checkWrite, ownState, "Report that a TTL check warns", "note", nil, nil},
		{"PUT", v1 + "agent/check/fail/{id}", services.reportTTL(catalog.Critical), checkWrite, ownState, "Report that a TTL check is critical", "note", nil, nil},
		{"PUT", v1 + "agent/check/update/{id}", withConsulBody(b, services.updateTTL), checkWrite, ownState, "Report the status of a TTL check, with an output", "", api.CheckUpdate{}, nil},
		{"GET", v1 + "agent/metrics", agent.metrics, agentRead, diagnosis, "Metrics, as text with format=prometheus", "format", nil, api.AgentMetrics{}},
		{"GET", v1 + "agent/version", agent.version, anyToken, diagnosis, "The version of the agent", "", nil, map[string]string{}},
		{"GET", v1 + "agent/host", agentHost, operatorRead, diagnosis, "The host of the agent", "", nil, map[string]any{}},
		{"GET", v1 + "agent/monitor", agent.monitor, agentRead, diagnosis, "The log as it is written", "loglevel logjson", nil, nil},
		{"PUT", v1 + "agent/join/{address}", agent.join, agentWrite, ownState, "Join the cluster of another node", "", nil, nil},
		{"PUT", v1 + "agent/leave", agent.leave, agentWrite, ownState, "Leave the cluster and stop the agent", "force", nil, nil},
		{"PUT", v1 + "agent/reload", agent.reload, agentWrite, ownState, "Reload the settings", "", nil, nil},
		{"PUT", v1 + "agent/force-leave/{node}", agent.forceLeave, operatorWrite, ownState, "Mark a dead member as left", "prune", nil, nil},

		{"PUT", firePath + "{name}", events.fire, onPath(acl.Event, acl.Write, "name"), ownState, "Publish the body as a message to all members", "node service tag", anyBytes, api.UserEvent{}},
		{"GET", v1 + "event/list", events.list, readableEvents, ownState, "The last 256 messages", "index wait name", nil, []api.UserEvent{}},
		{"GET", v1 + "coordinate/nodes", with(coordinates.await, coordinates.nodes), readableNodes, memberView, "The coordinates of all members, from which round-trip times are estimated", "index wait segment", nil, []api.CoordinateEntry{}},
		{"GET", v1 + "coordinate/node/{node}", with(coordinates.await, coordinates.one), onPath(acl.Node, acl.Read, "node"), memberView, "The coordinate of one member", "index wait segment", nil, []api.CoordinateEntry{}},
		{"GET", v1 + "coordinate/datacenters", with(coordinates.await, coordinates.areas), readableNodes, memberView, "The coordinates of all members, as the area of this datacenter", "index wait", nil, []api.CoordinateArea{}},
		{"GET", v1 + "operator/keyring", cluster.keyring, keyringRead, memberView, "Fingerprints of the keys of the cluster", "", nil, []api.Keyring{}},
		{"POST", v1 + "operator/keyring", changeKeyring, keyringWrite, ownState, "Answers 501: see hearsay keys", "", nil, nil},
		{"PUT", v1 + "operator/keyring", changeKeyring, keyringWrite, ownState, "Answers 501: see hearsay keys", "", nil, nil},
		{"DELETE", v1 + "operator/keyring", changeKeyring, keyringWrite, ownState, "Answers 501: see hearsay keys", "", nil, nil},

		{"PUT", api.ACLPath + "bootstrap", rules.on(rules.bootstrap), anyone, ownState, "Answers 403: the token of --token-file is the first one", "", nil, nil},
		{"GET", api.ACLPath + "replication", rules.on(s.replication), anyone, diagnosis, "How current the copies from the primary datacenter are", "pretty", nil, api.ACLReplication{}},
		{"GET", api.ACLPath + "policies", rules.on(rules.policies(acl.PolicyKey)), aclRead, guardedFacts, "All policies, without their rules", paramsACL, nil, []api.ACLPolicy{}},
		{"PUT", api.ACLPath + "policy", rules.on(rules.putPolicy), aclWrite, guardedFacts, "Create a policy", "", api.ACLPolicy{}, api.ACLPolicy{}},
		{"GET", api.ACLPath + "policy/{id}", rules.on(rules.policy(acl.PolicyKey)), aclRead, guardedFacts, "One policy", paramsACL, nil, api.ACLPolicy{}},
		{"GET", api.ACLPath + "policy/name/{name}", rules.on(rules.policy(acl.PolicyKey)), aclRead, guardedFacts, "One policy, by its name", paramsACL, nil, api.ACLPolicy{}},
		{"PUT", api.ACLPath + "policy/{id}", rules.on(rules.putPolicy), aclWrite, guardedFacts, "Replace a policy", "", api.ACLPolicy{}, api.ACLPolicy{}},
		{"DELETE", api.ACLPath + "policy/{id}", rules.on(rules.revoke(acl.PolicyKey)), aclWrite, changedFacts, "Delete a policy", "", nil, true},
		{"GET", api.ACLPath + "roles", rules.on(rules.policies(acl.RoleKey)), aclRead, guardedFacts, "All roles", paramsACL + " policy", nil, []api.ACLRole{}},
		{"PUT", api.ACLPath + "role", rules.on(with(rules.body, rules.putRole)), aclWrite, guardedFacts, "Create a role", "", api.ACLRole{}, api.ACLRole{}},
		{"GET", api.ACLPath + "role/{id}", rules.on(rules.policy(acl.RoleKey)), aclRead, guardedFacts, "One role", paramsACL, nil, api.ACLRole{}},
		{"GET", api.ACLPath + "role/name/{name}", rules.on(rules.policy(acl.RoleKey)), aclRead, guardedFacts, "One role, by its name", paramsACL, nil, api.ACLRole{}},
		{"PUT", api.ACLPath + "role/{id}", rules.on(with(rules.body, rules.putRole)), aclWrite, guardedFacts, "Replace a role", "", api.ACLRole{}, api.ACLRole{}},
		{"DELETE", api.ACLPath + "role/{id}", rules.on(rules.revoke(acl.RoleKey)), aclWrite, changedFacts, "Delete a role", "", nil, true},
		{"GET", api.ACLPath + "tokens", rules.on(rules.tokens), aclRead, guardedFacts, "All tokens", paramsACL + " policy role servicename", nil, []api.ACLToken{}},
		{"PUT", api.ACLPath + "token", rules.on(with(rules.body, rules.createToken)), aclWrite, changedFacts, "Create a token", "", api.ACLToken{}, api.ACLToken{}},
		{"GET", api.ACLPath + "token/self", rules.on(rules.self), anyToken, guardedFacts, "The token of the request", paramsACL, nil, api.ACLToken{}},
		{"GET", api.ACLPath + "token/{id}", rules.on(rules.token), aclRead, guardedFacts, "One token, by its accessor", paramsACL, nil, api.ACLToken{}},
		{"PUT", api.ACLPath + "token/{id}/clone", rules.on(rules.cloneToken), aclWrite, guardedFacts, "Create a token with the rights of another one", "", struct{ Description string }{}, api.ACLToken{}},
		{"PUT", api.ACLPath + "token/{id}", rules.on(with(rules.body, rules.updateToken)), aclWrite, guardedFacts, "Replace the description and the rights of a token", "", api.ACLToken{}, api.ACLToken{}},
		{"DELETE", api.ACLPath + "token/{id}", rules.on(rules.revoke(acl.TokenKey)), aclWrite, changedFacts, "Revoke a token", "", nil, true},
	}
}

// etcdEndpoints returns the endpoints of Consul's interface that only an agent with an etcd serves.
func (s *Server) etcdEndpoints() []endpoint {
	const v1, params = consulPath, "index wait consistent pretty"
	sessions, kv := &consulSessions{s.backend}, etcdKV{s.backend}
	writable, readable := byHandler("session:write on the session's node"), byHandler("lists what has session:read")
	return []endpoint{
		{"PUT", v1 + "session/create", withOptionalBody(withConsulBody(s.backend, sessions.create)), writable, inEtcd, "Create a session; needs etcd", "", locks.SessionRequest{}, createdSession{}},
		{"PUT", v1 + "session/renew/{id}", sessions.renew, writable, inEtcd, "Restart the TTL of a session; needs etcd", "", nil, []locks.Session{}},
		{"PUT", v1 + "session/destroy/{id}", sessions.destroy, writable, inEtcd, "End a session and free its locks; needs etcd", "", nil, true},
		{"GET", v1 + "session/info/{id}", sessions.list, readable, inEtcd, "One session, as a list; needs etcd", params, nil, []locks.Session{}},
		{"GET", v1 + "session/node/{node}", sessions.list, readable, inEtcd, "The sessions of a node; needs etcd", params, nil, []locks.Session{}},
		{"GET", v1 + "session/list", sessions.list, readable, inEtcd, "All sessions; needs etcd", params, nil, []locks.Session{}},
		{"PUT", v1 + "txn", withSizeText(withConsulBody(s.backend, kv.transact)), byHandler("key:read or key:write for each operation"), inEtcd, "Apply operations on keys atomically; needs etcd", "pretty", []txnOp{}, txnResponse{}},
	}
}
