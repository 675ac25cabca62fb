package core

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

// A member that catches up has the roots of the writer before its readers see the writes.
func TestEqualRootsEndNoWait(t *testing.T) {
	all := newThrong(t, 2)
	writer, peer, w := all.machines[0], all.machines[1], new(Confirm)
	all.step(writer, &Write{Change: facts.Change{Key: "k", Value: "v"}})
	all.step(writer, w)
	writer.compareRoots(all.now, Peer{ID: peer.cfg.ID}, writer.SharedRoots())
	all.step(writer, Flush{})
	if w.Done {
		t.Error("the wait has ended before the member has answered")
	}
	all.settle(10 * time.Millisecond)
	if !w.Done || w.Lacking != nil {
		t.Errorf("after the answer, done is %t and %v are lacking", w.Done, w.Lacking)
	}
}
