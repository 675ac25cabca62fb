package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const compatDir = "../../compat/memberlist"

// module makes a module that requires memberlist v0.7.0, with copies of some files. They import
// memberlist in the place of compat/memberlist.
func module(t *testing.T, pattern string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("%s: no files: %v", pattern, err)
	}
	for _, name := range names {
		write(t, filepath.Join(dir, filepath.Base(name)), strings.ReplaceAll(read(t, name), hearsay+"/compat/memberlist", memberlist))
	}
	write(t, filepath.Join(dir, "go.mod"), "module example.com/program\n\ngo 1.26.0\n\nrequire "+memberlist+" v0.7.0\n")
	write(t, filepath.Join(dir, "go.sum"), read(t, filepath.Join(compatDir, "go.sum")))
	return dir
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTheOriginalPassesTheBehaviourSuite makes sure that the suite, which the package's own tests
// include, says what memberlist does.
func TestTheOriginalPassesTheBehaviourSuite(t *testing.T) {
	t.Parallel()
	out := onHearsay(t, "--on", "itself", module(t, compatDir+"/internal/behaviour/behaviour_*_test.go"), "test", "-count=1", "-vet=off", "-v", ".")
	passed := strings.Count(out, "\n--- PASS")
	if t.Logf("%d tests pass", passed); passed < 50 || strings.Contains(out, "--- SKIP") {
		t.Errorf("tests are missing or skipped:\n%s", out)
	}
}
