package secretfile

import "os"

// IsOneShot reports whether a path names a pipe or the like. What a second read of that gives says nothing about
// what the next process will get.
func IsOneShot(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}
