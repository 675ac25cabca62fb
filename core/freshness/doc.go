// Package freshness keeps the evidence that a node lacks nothing that its peers have; see
// docs/adr/0023-age-and-paths.md for the promise. It sends nothing. Package core compares with
// peers, and tells it the results.
//
// Evidence is always as of the time at which this node asked, since an answer may have waited for long.
// There are two kinds of it: a peer had the same hash, or all that it listed is here by now.
// Two things hold the evidence back, whatever other peers say: a write that is known to exist and is
// not here, and the loss of half of the members.
//
//   - ledger.go: the evidence, and what holds it back;
//   - lacks.go: the metadata that is known to be missing;
//   - side.go: whether this node is on the smaller side of a partition;
//   - status.go: the result.
package freshness
