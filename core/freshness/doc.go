// Package freshness keeps the evidence that a node lacks nothing that its peers have; see
// docs/internals/design/startup.md for the promise. It sends nothing. Package evidence compares with
// peers, and tells it the results.
//
// Evidence is always as of the time at which this node asked, since an answer may have waited for long.
// There are two kinds of it: a peer had the same hash, or all that it listed is here by now.
// A write that is not here holds the evidence back, whatever other peers say, once two members have it:
// what one member alone has is that member's problem. The evidence for facts is also held back while
// the census says that this node may be cut off from most members. That for metadata is not.
//
// A node is stale once its evidence is older than three probe periods (gracePeriods in ledger.go). Missing data is
// overdue after the same time.
//
//   - ledger.go: the evidence, and what holds it back;
//   - lacks.go, debts.go: the metadata and the facts that are known to be missing;
//   - secondhand.go: what members tell each other of that;
//   - status.go: the result.
package freshness
