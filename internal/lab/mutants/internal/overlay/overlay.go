// Package overlay builds the module with some of its files replaced, and leaves the source as it is.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Files holds the replaced or added files, by their paths below the root of the module.
type Files map[string][]byte

// Write stores the files in dir, which must be absolute. It returns the argument for go build -overlay.
func (files Files) Write(root, dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	overlay := struct{ Replace map[string]string }{make(map[string]string)}
	for path, text := range files {
		copied := filepath.Join(dir, strings.ReplaceAll(path, "/", "_"))
		if err := os.WriteFile(copied, text, 0o644); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, path)] = copied
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	list := filepath.Join(dir, "overlay.json")
	return list, os.WriteFile(list, text, 0o644)
}

// BuildVictim builds the program that runs the swarm, and keeps the files next to it. binary must be absolute.
func (files Files) BuildVictim(root, binary string) error {
	list, err := files.Write(root, binary+".src")
	if err != nil {
		return err
	}
	out, err := exec.Command("go", "-C", root, "build", "-overlay", list, "-o", binary, "./internal/lab/mutants/victim").CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", filepath.Base(binary), err, out)
	}
	return nil
}
