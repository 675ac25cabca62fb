//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd || windows)

package snapshot

import "os"

// lock does nothing; see [OS].
func lock(*os.File) error { return nil }

func unlock(*os.File) error { return nil }
