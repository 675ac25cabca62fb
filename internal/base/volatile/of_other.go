//go:build !linux

package volatile

// Of returns where a directory is, if that is a volatile place. That is known only on Linux.
func Of(string) Place { return None }
