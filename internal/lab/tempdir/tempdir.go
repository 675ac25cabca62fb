// Package tempdir keeps the data directories of tests on a disk. Many systems have /tmp in memory, which every agent
// would report as a problem.
package tempdir

import (
	"os"

	"github.com/hearsay-gossip/hearsay/internal/agent/doctor"
)

// onDisk is the directory for temporary files that outlast a restart.
const onDisk = "/var/tmp"

// UseDisk moves the temporary directory of this process to a disk, if it is in memory. Call it in TestMain.
func UseDisk() {
	if doctor.InMemory(os.TempDir()) {
		_ = os.Setenv("TMPDIR", onDisk) // it fails only for a malformed name or value
	}
}
