//go:build !linux

package powercut

import "testing"

func observeSyncs(t testing.TB, _ func(path string)) {
	t.Helper()
	t.Skip("observing fsync needs Linux")
}
