//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package atomicfile

// hold has no lock on this system, so only its age shows that a draft is abandoned.
func hold(string) (release func(), sure, taken bool) { return func() {}, false, false }
