//go:build unix && !linux

package secretfile

import "os"

// refine leaves the mode as it is: access lists do not show in it here, and
// containers, which mount secrets read-only, run on Linux.
func (*access) refine(*os.File) error { return nil }
