// Package federation forwards requests between datacenters, each of which is a cluster. A request for
// another datacenter takes this way:
//
//	any agent                  a gateway of its cluster     a gateway of the other cluster
//	stage ─ line ─ relay ────► stage ─ link ──────────────► server ─ the HTTP interface
//	            direct messages              HTTP/2, mutual TLS
//
// Package watch joins equal blocking queries and keeps the last responses. stage.go drives it in both
// places, and rights.go lets tokens share its watches. line.go and link.go are the two hops, each with a
// heartbeat; relay.go and conn.go are their encodings.
//
// settings.go reads the settings, and says what a link allows. directory.go follows which members are
// gateways and how their links are. catalog.go reads services and nodes, for DNS and for stored queries.
package federation
