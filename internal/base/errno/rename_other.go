//go:build !windows

package errno

import "os"

// Rename is [os.Rename] for a name that must be durable once [SyncDir] has returned.
func Rename(oldName, newName string) error { return os.Rename(oldName, newName) }
