// Package releases names the releases with which tests compare today's code, and lists the deliberate breaks since the last one.
package releases

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var commit = regexp.MustCompile(`(?m)^\t([0-9a-f]{7})[0-9a-f]{33}\b`)

// All returns the releases that tools/release lists, oldest first. It needs neither git nor a shell.
func All(t testing.TB) (names []string) {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		script, missing := os.ReadFile(filepath.Join(dir, "tools", "release"))
		if missing != nil {
			continue
		}
		for _, found := range commit.FindAllSubmatch(script, -1) {
			names = append(names, string(found[1]))
		}
		break
	}
	if len(names) == 0 {
		t.Fatalf("no releases were found in tools/release: %v", err)
	}
	return names
}

// Last returns the last release.
func Last(t testing.TB) string {
	t.Helper()
	all := All(t)
	return all[len(all)-1]
}

// Since returns a release and all later ones.
func Since(t *testing.T, first string) []string {
	t.Helper()
	all := All(t)
	return all[slices.Index(all, first):]
}
