//go:build !linux

package snapshot

import "os"

// syncData makes a file durable.
func syncData(f *os.File) error { return f.Sync() }
