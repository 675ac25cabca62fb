package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// saveDelay is how long a data directory gathers the changes for which nobody waits.
const saveDelay = time.Second

var errDiskHangs = fmt.Errorf("%w: it hangs", hearsay.ErrDiskDegraded)

// journal has the shared facts that one run of a node in a [Lab] has saved. It gets them when a data directory
// would, so that a crash loses the same writes.
type journal struct {
	saved      facts.State
	edition    uint64        // of saved
	loading    catchup.Saved // at the last save
	isDue      bool          // a save is scheduled
	stuckSince member.Time   // when the first write began to wait for a disk that hangs; 0 if none has
}

func newJournal(m *core.Machine) *journal {
	return &journal{saved: m.SharedState(), edition: m.SharedEdition()}
}

// flush saves the shared facts of a running node, if it has a journal and its disk works.
func (n *node) flush() {
	if j := n.journal; j != nil && n.machine != nil && !n.hung {
		j.saved, j.edition, j.loading = n.machine.SharedState(), n.machine.SharedEdition(), n.machine.Loading().Saved
		j.stuckSince = 0
	}
}

// saveInBackground follows each step of a node that has a journal.
func (n *node) saveInBackground() {
	j := n.journal
	if n.machine.Loading().Saved != j.loading { // a disk never says that it has a cluster's data before it does
		n.flush()
	}
	if j.isDue || n.machine.SharedEdition() == j.edition {
		return
	}
	j.isDue = true
	n.app.After(saveDelay, func() {
		j.isDue = false
		n.flush()
	})
}

// Save implements [kv.Replica].
func (r replica) Save(ctx context.Context) (saved bool, err error) {
	c := r.lab.cluster
	if !c.opts.KeepDisk {
		return false, nil
	}
	host := c.nodes[r.index]
	j := host.journal
	if host.hung && j.stuckSince == 0 {
		j.stuckSince = c.now
		r.lab.After(saveLimit, func() {}) // so that the wait looks at the time then
	}
	err = r.wait(ctx, func() bool { return !r.closed && (!host.hung || c.now.Sub(j.stuckSince) >= saveLimit) })
	switch {
	case err != nil && !errors.Is(err, ErrWouldWait):
		return false, err
	case host.hung:
		return false, errDiskHangs
	}
	host.flush()
	return true, nil
}
