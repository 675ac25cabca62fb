// Package tempdir keeps the data directories of tests on a disk. Many systems have /tmp in memory, which every agent
// would report as a problem. In a container, /tmp or /var/tmp must be a volume for the same reason.
package tempdir

import (
	"os"

	"github.com/hearsay-gossip/hearsay/internal/base/volatile"
)

// onDisk is the directory for temporary files that outlast a restart.
const onDisk = "/var/tmp"

// UseDisk moves the temporary directory of this process to a disk, unless it is on one. Call it in TestMain.
func UseDisk() {
	if volatile.Of(os.TempDir()) != volatile.None {
		_ = os.Setenv("TMPDIR", onDisk) // it fails only for a malformed name or value
	}
}
