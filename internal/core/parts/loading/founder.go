package loading

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
)

// saveMax is how long a founder waits for its disk before it tells the members all the same. It is enough for
// two syncs of a slow disk, and one that hangs delays the other new nodes by this much.
const saveMax = 500 * time.Millisecond

// awaitDisk hides from the members that this node has bootstrapped a cluster with facts, until that is saved. They
// would save that they need this cluster's data, and after a crash of all no disk would say that it has that.
func (l *Loader) awaitDisk(now member.Time, d *catchup.Decision) {
	hasBootstrapped := d.Settled && l.status.Saved.State == catchup.Searching
	if hasBootstrapped && l.saves && d.Report.Facts != 0 {
		l.saving.Start(now, saveMax)
	}
	if l.saving.Running(now) {
		d.AwaitsDisk, d.Settled, d.Report = true, false, catchup.Report{Readiness: catchup.Expecting}
		l.nextLook.Hasten(l.saving.End())
	}
}

// OnFoundingSaved notes that the disk has the node's state, or has failed.
func (l *Loader) OnFoundingSaved(now member.Time) {
	l.saving.Stop()
	l.nextLook.Hasten(now)
}
