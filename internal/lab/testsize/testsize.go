// Package testsize tells tests how much time they may take.
//
//	go test -short           no slow tests; CI uses this under the race detector
//	make test                neither medium nor large tests
//	go test, make check      all but the large tests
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

// Medium skips a test in a plain make test. It is for tests that take about 0.2 s of CPU or more.
// Every other command runs them, including go test and the steps of CI that leave out the large tests.
func Medium(t testing.TB) {
	t.Helper()
	if OnlySmall() {
		t.Skip("a medium test: run it without SMALL_TESTS")
	}
}

// OnlySmall reports whether medium tests are skipped: SMALL_TESTS is set, and LARGE_TESTS is not.
func OnlySmall() bool {
	return os.Getenv("SMALL_TESTS") != "" && os.Getenv("LARGE_TESTS") == ""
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
