// Package memberlist runs programs that were written for github.com/hashicorp/memberlist on
// hearsay. It has all exported names of version 0.7.0, with their meaning, and those that
// only Grafana's fork has. A program changes one line of its go.mod:
//
//	replace github.com/hashicorp/memberlist => github.com/hearsay-gossip/hearsay/compat/memberlist VERSION
//
// A node speaks memberlist's protocol beside hearsay's, so a running cluster can be upgraded one
// node at a time, and rolled back. It uses hearsay's when all members do ([Memberlist.Protocol]).
// Until memberlist's is turned off ([Config.DisableLegacyProtocol]), the cluster is only as safe as
// that. docs/from-memberlist.md in the repository has the steps and the differences.
//
// # What hearsay's protocol changes
//
//   - A message that a program queues does not wait for the next gossip interval. It still goes to a
//     few members, within memberlist's limits on traffic, unless [Config.BroadcastToAll] is set.
//   - Members that are slow or lose packets are less often taken for dead. A suspicion is as long as memberlist's.
//   - States of the delegates may have any size up to [Config.StateLimit].
//   - The two sides of a healed partition find each other, without a rejoin by the program, unless it
//     has a [MergeDelegate].
//   - With a key, and memberlist's protocol off, packets are encrypted with session keys and cannot be
//     replayed. States and long messages go over TLS 1.3.
//
// # Metrics
//
// A node reports memberlist's metrics to hashicorp/go-metrics, as memberlist does since v0.7.0, and never
// to armon/go-metrics. Each has the prefix "memberlist." and the labels of [Config.MetricLabels].
//
//	udp.sent, udp.received, tcp.sent   bytes, summed over both protocols
//	tcp.accept, tcp.connect            connections, summed over both protocols
//	msg.alive, msg.suspect, msg.dead   how often a member has entered that state
//	health.score                       the health score of the protocol in use
//	node.instances, queue.broadcasts   members and queued broadcasts of the protocol in use
//	gossip, probeNode, pushPullNode    duration of a gossip round, a probe and a push/pull
//	size.local, size.remote            bytes of the program's state in a push/pull
//	degraded.probe                     probes while the health score was above 0
//	degraded.timeout                   deaths that too few members had confirmed, in memberlist's protocol
//
// # Design
//
// A canary, a rolling upgrade and a rollback all require old and new nodes to form one cluster. Each
// node therefore accepts both protocols on one port, and tells them apart by the first byte. New nodes
// recognize each other by protocol version 200. A bridge between two clusters would be a single point
// of failure, and two bridges would forward messages in a loop.
//
// A node uses hearsay's protocol while that protocol lists every live member, and memberlist's
// otherwise. It never disables memberlist's protocol by itself, because only the operator knows that
// there will be no rollback.
//
// At any time, one of the two failure detectors is responsible for a member. The other detector takes
// over only while both agree, so a change of protocol never causes an event. Translating the decisions
// of one detector for the other would make members flap.
//
// What the program observes follows memberlist's rules:
//
//   - Each call of GetBroadcasts fills one packet for one member. To broadcast to all members by
//     default, the package would have to guess which messages are forwarded copies, and wrong guesses
//     break real programs.
//   - A join is always a push/pull on one stream, so delegates are called in memberlist's order.
//   - A member is reported as gone when memberlist's suspicion would end.
//   - When a partition heals, only the same process is taken back, since another cluster may have
//     reused its name and address. A new process with a dead member's name and address is taken back
//     only if it knows nobody but other lost members, and only while memberlist would still gossip to it.
//
// A process derives its first incarnation number from the clock, so that rumors about its predecessor
// do not apply to it. The number wraps around every eight months. If a process restarts after a crash,
// and the number has wrapped or the clock was set back, its new metadata appears about 6 s late.
//
// memberlist's protocol is implemented in this package itself, because a package that is used through
// the replace directive cannot import its own subpackages.
//
// # Inside
//
// The package uses the exported API of hearsay and nothing below it. Its decisions are made by code
// without locks, clocks or I/O:
//
//	legacy_*.go       memberlist's protocol
//	roster.go         the members that the program sees, and which protocol is in use
//	processes.go      which of hearsay's members has a name
//	budget.go         how many packets of gossip may be sent now
//	advertise.go      which address of the host a node advertises (host.go lists them)
//	echoes.go         which queued messages all members have already
//
// The rest drives them:
//
//	memberlist.go     start and end; the one lock around the first three of these
//	port.go           one address for both protocols (sockets.go, link.go)
//	legacy.go         packets and timers of memberlist's protocol (stream.go)
//	watch.go          hearsay's events
//	upkeep.go         members that only one protocol reaches; metrics
//	update.go         UpdateNode
//	join.go           Join (pushpull.go)
//	gossip.go         messages for all members (broadcast.go)
//	send.go           messages to one member (outbox.go, receive.go, inbox.go)
//	exchange.go       states of the delegates (parcel.go)
//	members.go        what the program is told (notifier.go)
//	wait.go           how all of these wait
package memberlist
