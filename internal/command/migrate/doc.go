// Package migrate moves a host from Consul to hearsay.
//
//	consul.go    requests to the agent of Consul
//	check.go     "hearsay migrate check": what works, differs and blocks the move
//	folder.go    the same for Consul's configuration files
//	settings.go  the settings of hearsay that correspond to those of Consul
//	watches.go   the commands that replace Consul's watches
//	nodes.go     "hearsay migrate nodes": copies external nodes
//	records.go   "hearsay migrate records": reads and converts policies, roles, tokens and prepared queries
//	copy.go      writes them to hearsay
//	keys.go      "hearsay kv import": leaves out what cannot be stored
//	mirror.go    "hearsay mirror": keeps copies of services current
//	back.go      "hearsay mirror --back": the only code that writes to Consul
//	compare.go   "hearsay migrate compare": whether clients get the same from both
package migrate
