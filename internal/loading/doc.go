// Package loading decides when a node that has just started knows what its cluster knows: the
// members, their metadata and the shared facts. Until then an empty answer may be wrong.
//
// A node is loaded when it has all that a loaded member had when the node asked it. A node that is
// not loaded says so in its metadata, under [Key], so that nobody takes its few facts for those of
// the cluster.
//
// Somebody has to be first. If no member is loaded, a node waits for those that it expects, its
// seeds and the peers of its last run, for [Patience] at most. It then fetches what the other
// starting members have, and counts as loaded. A node that is alone although it has seeds is never
// first, even if their names do not exist.
//
// The package does no I/O. A driver calls [Machine.Step] with the time and a [Sight], and carries
// out the [Decision].
package loading
