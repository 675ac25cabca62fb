// Package catchup decides whether a node has its cluster's data: the members, their metadata and the
// shared facts. Until then an empty answer may be wrong. docs/internals/adr/0032-loaded.md has the reasons.
//
//	state      entered when
//	searching  the node starts, or loses the members from which it syncs
//	syncing    it meets a loaded member; from loaded, only if that one belongs to an older cluster
//	loaded     it has all that this member had when it was asked, or the founding rule holds
//
// The founding rule says when a node needs no loaded member. Each of its seeds must be itself, or have answered or
// refused the connection, and one must have answered. Its former peers must be present or have ended. After
// [Patience] it does without the absent ones, but a node that has seeds never goes on alone. It then fetches what the
// other starting members have. A node that has seen a cluster and has not finished its first sync from it may have a part
// of the data, and goes on only by [Machine.Bootstrap].
//
//   - machine.go: the states, and the founding rule;
//   - saved.go: what a node saves of that, and tells its members;
//   - search.go: what has become of its seeds and former peers;
//   - fetcher.go: whom it asks for the data, and when;
//   - status.go: the result.
//
// The package sends nothing. Package loading calls [Machine.Step] with a [Sight], and carries out the [Decision].
package catchup
