// Package loading runs the first sync of a node. Package catchup has the rules for when a node has its cluster's
// data, and sends nothing. This package shows it the members, and carries out what it decides: it publishes the
// node's state in its metadata, and has package fetch ask a member for the data.
//
//   - loader.go: the news that may change a decision, and how often one is made;
//   - look.go: what package catchup sees, and what becomes of its decision;
//   - quiet.go: a node that publishes nothing of its state.
//
// core/testdata/29-first-sync.txt and 30-founding.txt show the result.
package loading
