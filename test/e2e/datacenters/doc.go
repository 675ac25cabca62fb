// Package datacenters tests and measures three datacenters of five agents in network namespaces, beside
// two federated datacenters of Consul. It needs root, ip, nft and haproxy, and the build tag
// "datacenters"; .ci/run datacenters runs it, and so does the workload datacenters of the module bench.
// $HEARSAY, $CONSUL and $CONSUL_TEMPLATE may name these programs.
package datacenters
