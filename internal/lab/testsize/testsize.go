// Package testsize tells tests how much time they may take.
//
//	go test -short           no slow tests; CI uses this under the race detector
//	make check, make test    all but the large tests
//	make test LARGE_TESTS=1  all tests, with all their seeds; CI runs this
package testsize

import (
	"os"
	"testing"
)

// Slow skips a test under -short. It is for tests that take more than 0.3 s, waiting included.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("a slow test: run it without -short")
	}
}

// Large skips a test unless LARGE_TESTS is set. It is for tests that take a second of CPU or more, mostly
// to repeat at scale what other tests show.
func Large(t testing.TB) {
	t.Helper()
	if !Pick(false, false, true) {
		t.Skip("a large test: run it with LARGE_TESTS=1, and without -short")
	}
}

// Pick returns the value for this run, such as a number of random seeds.
func Pick[T any](short, usual, large T) T {
	switch {
	case testing.Short():
		return short
	case os.Getenv("LARGE_TESTS") == "":
		return usual
	}
	return large
}
