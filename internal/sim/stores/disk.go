package stores

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

// journal is what a data directory has of a running node: a state, and its changes.
type journal struct {
	records [][]byte
	steps   int
}

// saveEvery is how many steps of a node share one save of its changes.
const saveEvery = 32

// saveChanges is called after each step.
func (n *node) saveChanges() {
	if n.journal.steps%saveEvery == 0 {
		n.appendChanges()
	}
	n.journal.steps++
}

func (n *node) appendChanges() {
	changes := n.Changes()
	if changes == nil {
		n.journal.records = n.records()
		return
	}
	n.journal.records = append(n.journal.records, collect(changes)...)
}

// save keeps what a node knows for its next life. It checks that the changes add up to that.
func (n *node) save() {
	n.appendChanges()
	n.disk = n.records()
	recovered, err := facts.Recover(n.journal.records)
	if err != nil || !slices.EqualFunc(collect(recovered), n.disk, bytes.Equal) {
		panic(fmt.Sprintf("the saved changes of node %d do not add up to its state; error: %v", n.index, err))
	}
}

func (n *node) records() [][]byte {
	state := n.State()
	return collect(state.Records())
}

func collect(records iter.Seq[[]byte]) (all [][]byte) {
	for b := range records {
		all = append(all, slices.Clone(b))
	}
	return all
}
