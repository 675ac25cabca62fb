package doctor

import "github.com/hearsay-gossip/hearsay/internal/base/diskspace"

// freeSpace returns how many bytes a user other than root may still write to a directory.
func freeSpace(dir string) (bytes float64, known bool) {
	space := diskspace.Of(dir)
	return float64(space.Free), space.Total > 0
}
