package hearsay

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// If this test fails, a field or a method leads from Node to another generic type; see driverOf.
func TestAnImporterCompilesFewFunctions(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const (
		most    = 300
		program = `package app

import "github.com/hearsay-gossip/hearsay"

func F() { hearsay.Start(nil, hearsay.LAN()) }
`
	)
	source := filepath.Join(t.TempDir(), "app.go")
	if err := os.WriteFile(source, []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	listing, err := exec.CommandContext(t.Context(), "go", "build", "-gcflags=-S", source).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, listing)
	}
	count := len(regexp.MustCompile(`(?m)^\S.* STEXT `).FindAll(listing, -1))
	if count == 0 || count > most {
		t.Errorf("a package with one function compiles %d, want 1 to %d", count, most)
	}
}
