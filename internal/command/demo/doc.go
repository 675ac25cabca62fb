// Package demo shows a cluster of real nodes at work, on the loopback interface of one
// machine, to people who see gossip for the first time.
//
// The nodes are those of the root package, each with its own identity and its own UDP and
// TCP port. Every time and path that is shown comes from them. Only the network's faults
// are simulated: a [network] between the nodes and their sockets drops what it is told to.
//
//	network   cuts, freezes and loses, between transport/udp and the nodes
//	journal   what all nodes noticed, in one place, and when
//	cluster   the nodes: start, kill, restart, leave, cut, heal, write
//	Story     a script on a cluster, told in prose or as one JSON object
//	Live      the same faults by hand, on a terminal and on a page
//	page      the node that is an agent and serves the dashboard, with buttons
//	carts     a client of a sharded map, with a ledger of its writes and a record of the shards that move
//	trails    who told whom each update, suspicion and death, from the reports of package trace
package demo
