//go:build e2e && large && linux

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// libraries are the libraries that a program that embeds memberlist can be built with,
// each with its flags for tools/onhearsay.
var libraries = []struct {
	name  string
	flags []string
}{{name: "hearsay"}, {"memberlist", []string{"--on", "itself"}}}

// embedder builds a command of a program that embeds memberlist, and returns the path of
// the binary. It passes flags to tools/onhearsay.
func embedder(t *testing.T, flags []string, program, pkg string) string {
	t.Helper()
	file := filepath.Join(filepath.Dir(binary), filepath.Base(pkg)+"-"+filepath.Base(t.Name()))
	args := append(append([]string(nil), flags...), program, "build", "-o", file, pkg)
	if out, err := exec.CommandContext(t.Context(), "../../tools/onhearsay", args...).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", pkg, err, out)
	}
	return file
}
