package backup

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

// dueKey has the time by which the next backup should have been written. There is one for the cluster, so
// any host that writes backups is enough, and the loss of that host does not hide that they have stopped.
const dueKey = "due"

// SetDue notes that a backup was written, and that the next will follow within a time; 0: none will.
func SetDue(ctx context.Context, node records.Node, within time.Duration) (err error) {
	facts := records.Backups.Facts(node)
	if within == 0 {
		err = records.Backups.Delete(ctx, node, dueKey)
	} else {
		_, err = facts.Put(ctx, dueKey, facts.Now().Add(within).UTC().Format(time.RFC3339))
	}
	return err
}

// Due returns when the next backup is due; zero if none is expected.
func Due(node records.Node) time.Time {
	f, _ := records.Backups.Facts(node).Get(dueKey)
	due, _ := time.Parse(time.RFC3339, f.Value)
	return due
}
