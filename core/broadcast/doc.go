// Package broadcast carries messages to all members, and queries to some of them. Both are
// broadcasts. A broadcast travels at the speed of the network, in about one copy for each member.
// Members that missed it get it from others, and its sender learns how many have it. The package
// also carries messages to single members.
//
// # Identity
//
// A broadcast is identified by the node that sent it (its origin), the epoch of that node, and a
// sequence number. For each origin a machine keeps a base, up to which every broadcast has come or
// was given up, and a bitmap of the broadcasts above it. So it recognises every duplicate, and its
// memory grows with the number of origins and not of broadcasts.
//
// A broadcast is accepted if its epoch is that of its origin's signed record, or an earlier one that
// this node has known or that a digest lists (heard.go). Every broadcast that a digest lists is
// delivered or reported as missed, unless it was published before this node joined.
//
// Broadcasts themselves are not signed. Sessions between members are authenticated, so only a
// member can forge the broadcasts of another; docs/internals/design/security.md says why that is accepted.
//
// # Parts
//
// A [Machine] passes what arrives to its parts. Each part is a type with fields that only it changes.
// It uses the parts above it in this list, which is also the order in which to read them:
//
//	common    what all parts know: configuration, time, counters                common.go, config.go,
//	                                                                            stats.go
//	window    broadcasts that are kept for repair, and which to drop first      window.go, retention.go,
//	                                                                            pages.go, owed.go
//	links     peers, and what is to be sent to each: lanes of numbered pieces   link.go, lane.go,
//	          that are acknowledged, control messages, timeouts                 timeout.go, packets.go,
//	                                                                            congestion.go
//	receipts  how many members a broadcast has reached, and which messages of   receipts.go,
//	          this node are under way                                           allowance.go
//	directs   messages to single members, on the same links and lanes           direct.go, inbox.go
//	queries   queries that wait for answers, and their filters                  query.go, pending.go
//	intake    takes in broadcasts: joins their chunks, keeps them in the        intake.go, chunks.go,
//	          window, delivers them                                             delivery.go
//	heard     which broadcasts have come, by origin and epoch                   origin.go, heard.go,
//	                                                                            endings.go
//	turns     when publishers and links may send, while the node is congested   admission.go, turns.go
//	repairs   which broadcasts are missing; pulls for them, and answers to      holes.go, repair.go,
//	          the pulls of others                                               pull_answers.go
//	absences  members that were away or are new, and when to tell them          absence.go
//	digests   what was heard, sent to peers and compared with their digests     digests.go,
//	          or read again after a restart                                     heard_before.go
//	tree      the spans of IDs and their delegates, and what to do when         tree.go, push.go,
//	          a delegate is silent                                              acks.go, zones.go,
//	                                                                            handout.go, slow.go,
//	                                                                            narrow.go, detour.go,
//	                                                                            rollback.go
//
// There are three exceptions to the order. window asks links how far the peers lag.
// intake tells digests which broadcasts are new, and repairs
// which are missing. And repairs tells tree when a pull shows that a delegate is silent.
//
// All parts use the counters and buffers of type common. Three records belong to no single part,
// since several work on them: a link with its lanes and pieces (link.go, lane.go), a broadcast
// (window.go), and an origin, which is one member in one epoch (origin.go). Changes that several
// parts make go through the methods of these records. If one part sets a field directly, the
// field's comment names that part in parentheses.
//
// machine.go publishes and receives messages, and calls the parts when they are due.
//
// # The tree
//
// Each node computes the tree from the members that it knows, so the tree needs no messages of
// its own, and no repair. docs/internals/design/broadcast.md compares it with eager push and Plumtree.
//
// # A broadcast on its way
//
// The origin cuts the order of IDs into spans, and sends a [wire.Relay] with the broadcast to one
// member of each, the delegate. A delegate acknowledges the relay and does the same for its own
// span. When all members of the span have answered or were given up, the delegate sends a
// [wire.Report] with their number. If a delegate is silent, others get its span. Members that
// still lack the broadcast learn of it from digests and pull it.
//
// Where members have zones, each other zone gets one copy, with a span that ends at its border; of a
// broadcast for one zone the others get only a notice, without the payload. A large
// broadcast is sent by its origin only once: each chunk goes to another member, with all IDs.
// docs/internals/design/broadcast.md says what each heuristic for large broadcasts gains.
package broadcast
