package mutants

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// quickly makes the compiler use less CPU, which is most of what a mutant costs. Stack traces need no debug
// information, and the builds already run side by side.
const quickly = "-gcflags=./...=-dwarf=false -c=1"

// Build lays the patch over the source at root and builds the victim, with the
// changed files beside it in dir. It returns the path of the binary, which ends
// in the name of the mutant.
func (m *Mutant) Build(root, dir string) (string, error) {
	dir, err := filepath.Abs(dir) // the compiler runs at root
	if err != nil {
		return "", err
	}
	list, err := m.overlay(root, dir)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, m.Name)
	cmd := exec.Command("go", "build", quickly, "-overlay", list, "-o", binary, "./sim/mutants/victim")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", m.Name, err, out)
	}
	return binary, nil
}

// RunTest runs the tests that [Mutant.Test] names on the patched source, with the changed files in dir, which
// must be absolute.
func (m *Mutant) RunTest(root, dir string) (End, error) {
	list, err := m.overlay(root, dir)
	if err != nil {
		return End{}, err
	}
	cmd := exec.Command("go", "test", quickly, "-vet=off", "-failfast", "-overlay", list, m.Test)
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

// overlay writes the changed files to dir, and returns the path of their list for go build -overlay.
func (m *Mutant) overlay(root, dir string) (string, error) {
	sources := filepath.Join(dir, m.Name+".src")
	if err := os.MkdirAll(sources, 0o755); err != nil {
		return "", err
	}
	changed, err := m.Apply(func(path string) ([]byte, error) { return os.ReadFile(filepath.Join(root, path)) })
	if err != nil {
		return "", err
	}
	overlay := struct{ Replace map[string]string }{make(map[string]string)}
	for path, text := range changed {
		copied := filepath.Join(sources, strings.ReplaceAll(path, "/", "_"))
		if err := os.WriteFile(copied, text, 0o644); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, path)] = copied
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	list := filepath.Join(sources, "overlay.json")
	return list, os.WriteFile(list, text, 0o644)
}

// Root returns where the module of the working directory is.
func Root() (string, error) {
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", err
	}
	return filepath.Dir(strings.TrimSpace(string(mod))), nil
}
