//go:build !linux

package atomicfile

import "os"

// createUnnamed returns nil, since only Linux can give a name to an open file that has none.
func createUnnamed(string) (draft *os.File, link func() error) { return nil, nil }
