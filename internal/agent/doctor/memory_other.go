//go:build !linux

package doctor

// InMemory reports whether a directory is on a file system that loses its files when the host restarts. That is known
// only on Linux.
func InMemory(string) bool { return false }
