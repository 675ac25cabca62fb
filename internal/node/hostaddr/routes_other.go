//go:build !linux && !windows && !darwin && !freebsd && !netbsd && !openbsd && !dragonfly

package hostaddr

// defaultRoutes returns none: there is no table to read.
func defaultRoutes() map[string]uint32 { return nil }
