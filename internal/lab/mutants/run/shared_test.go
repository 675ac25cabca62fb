package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/mutants"
	"github.com/hearsay-gossip/hearsay/internal/lab/mutants/internal/overlay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// program has a label, and a := that assigns to a named result.
const program = `package main

const base = 1

func value() (n int) {
	n, step := base, 10
	goto end
end:
	n += step
	return
}

func main() { print("is ", value()) }
`

func TestOneBuildRunsEachMutantAlone(t *testing.T) {
	testsize.Large(t)
	const path = "internal/example/main.go"
	b := sharedBuild{read: func(string) ([]byte, error) { return []byte(program), nil }, files: map[string]*source{}}
	cases := []struct {
		name, old, new string
		fits           bool
		prints         string
	}{
		{"step", "10", "20", true, "is 21"},
		{"sign", "+=", "-=", true, "is -9"},
		{"word", "is ", "was ", true, "was 11"},
		{"constant", "base", "other", false, "is 11"},
	}
	for _, c := range cases {
		fits, err := b.addFiles(c.name, overlay.Files{path: []byte(strings.ReplaceAll(program, c.old, c.new))})
		if err != nil || fits != c.fits {
			t.Fatalf("%s fits: %t, %v", c.name, fits, err)
		}
	}
	root, err := mutants.Root()
	if err != nil {
		t.Fatal(err)
	}
	list, err := b.overlay().Write(root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(t.TempDir(), "shared.exe")
	if out, err := exec.CommandContext(t.Context(), "go", "-C", root, "build", "-overlay", list, "-o", binary, path).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, c := range cases {
		cmd := exec.CommandContext(t.Context(), binary)
		cmd.Env = append(os.Environ(), switchVariable+"="+c.name)
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != c.prints {
			t.Errorf("%s prints %q, %v, want %q", c.name, out, err, c.prints)
		}
	}
}
