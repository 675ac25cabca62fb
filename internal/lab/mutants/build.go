package mutants

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/mutants/internal/overlay"
)

// Build lays the patch over the source at root and builds the victim, with the
// changed files beside it in dir. It returns the path of the binary, which ends
// in the name of the mutant.
func (m *Mutant) Build(root, dir string) (string, error) {
	dir, err := filepath.Abs(dir) // the compiler runs at root
	if err != nil {
		return "", err
	}
	files, err := m.patched(root)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, m.Name)
	if err := files.BuildVictim(root, binary); err != nil {
		return "", err
	}
	return binary, nil
}

// RunTest runs the tests that [Mutant.Test] names on the patched source, with the changed files in dir, which
// must be absolute.
func (m *Mutant) RunTest(root, dir string) (End, error) {
	files, err := m.patched(root)
	if err != nil {
		return End{}, err
	}
	list, err := files.Write(root, filepath.Join(dir, m.Name+".src"))
	if err != nil {
		return End{}, err
	}
	cmd := exec.Command("go", append([]string{"test", "-vet=off", "-failfast", "-overlay", list}, strings.Fields(m.Test)...)...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if _, failed, found := strings.Cut(string(out), "--- FAIL: "); found {
		return End{Runs: 1, Invariant: "test", What: strings.Fields(failed)[0]}, nil
	}
	if err != nil {
		return End{}, fmt.Errorf("%s: %w\n%s", m.Name, err, out)
	}
	return End{Runs: 1}, nil
}

// patched returns the files that the patch changes in the source at root.
func (m *Mutant) patched(root string) (overlay.Files, error) {
	return m.Apply(func(path string) ([]byte, error) { return os.ReadFile(filepath.Join(root, path)) })
}

// Root returns where the module of the working directory is.
func Root() (string, error) {
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", err
	}
	return filepath.Dir(strings.TrimSpace(string(mod))), nil
}
