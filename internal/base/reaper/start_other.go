//go:build !linux

package reaper

// Start does nothing: only on Linux do programs run as process 1.
func Start() {}
