// Package catchup decides whether a node has its cluster's data: the members, their metadata and the
// shared facts. Until then an empty answer may be wrong. docs/internals/design/startup.md has the reasons.
//
//	state      ready  event                                                           next state
//	searching  no     found: a ready member has the data that the node needs          syncing
//	                  isolated: it bootstraps, and has no members                     alone
//	                  done: it bootstraps among members                               synced
//	syncing    no     done: it has all that its source had when it was asked          synced
//	                  lost: no source is left                                         searching
//	alone      yes    reset: it joins a cluster with facts, or meets one and has none searching
//	                  found: it meets any other member that brings data               joining
//	                  done: its members take their data from it                       synced
//	joining    no     done                                                            synced
//	                  lost                                                            alone
//	                  stalled: nothing has arrived for Patience                       merging
//	synced     yes    found: it joins another cluster, or meets several of its membersmerging
//	merging    yes    outweighed: that cluster is larger, or the node is a newcomer   yielding
//	                  done, lost                                                      synced
//	yielding   no     done, lost                                                      synced
//	                  stalled                                                         merging
//
// So only a newcomer or the smaller of two clusters waits. In joining and yielding it waits at most
// Patience without progress. A node knows the state of a member only if it was told: unknown means not synced.
// A node that is alone already waits between a join that announces facts and the state of that member.
//
//   - machine.go: that table, and the work of each state;
//   - sight.go: the input and the output of a step;
//   - sources.go: from whom a node syncs;
//   - bootstrap.go: when it needs no source;
//   - search.go: what has become of its seeds and former peers;
//   - fetcher.go: when it asks the next source;
//   - lineage.go, saved.go: which clusters' data it has, and what it saves of that;
//   - legacy.go: the metadata in which releases 0.5 and 0.6 publish their state;
//   - status.go: the result.
//
// The package sends nothing. Package loading calls [Machine.Step] with a [Sight], and carries out the [Decision].
package catchup
