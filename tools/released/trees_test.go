package released

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const checkout = "../.."

// unpack returns the name of the release, and a directory with its source.
func unpack(t *testing.T) (name, source string) {
	t.Helper()
	all := strings.Fields(run(t, checkout, "tools/release"))
	name, source = all[len(all)-1], t.TempDir()
	if *release != "" {
		name = *release
	}
	if !slices.Contains(all, name) {
		t.Fatalf("%s is none of the releases %s", name, all)
	}
	run(t, checkout, "tools/release", source, name)
	return name, source
}

// layout has the folders of a release's tests.
type layout struct{ api, e2e string }

func layoutOf(source string) layout {
	if _, err := os.Stat(filepath.Join(source, "apitest")); err == nil {
		return layout{api: "apitest", e2e: "e2e"} // up to release 0.8
	}
	return layout{api: "test/api", e2e: "test/e2e"}
}

// grafted returns the tests that are built with today's packages, and their equipment.
func (l layout) grafted() []string {
	return []string{l.api, l.e2e, "compat/memberlist/internal/behaviour", "internal/lab"}
}

// graft returns a copy of the checkout that has the tests of a release in the place of its own.
func graft(t *testing.T, source string) string {
	t.Helper()
	tree := t.TempDir()
	const copyTo = `git ls-files -z --cached --others --exclude-standard | tar -c --null -T - --ignore-failed-read | tar -x -C "$0"`
	run(t, checkout, "bash", "-o", "pipefail", "-c", copyTo, tree)
	folders := layoutOf(source)
	for _, dir := range folders.grafted() {
		must(t, os.RemoveAll(filepath.Join(tree, dir)))
		must(t, os.CopyFS(filepath.Join(tree, dir), os.DirFS(filepath.Join(source, dir))))
	}
	inside, err := filepath.Glob(filepath.Join(tree, folders.api, "inside*_test.go")) // what they use is promised to nobody
	must(t, err)
	for _, file := range inside {
		must(t, os.Remove(file))
	}
	must(t, os.MkdirAll(filepath.Join(tree, "internal/loading"), 0o700))
	must(t, os.WriteFile(filepath.Join(tree, "internal/loading/loading.go"), []byte(loading), 0o600))
	return tree
}

// loading has the internal names that the tests of release 0.5 use, and that are in core/catchup now.
const loading = `package loading

import "github.com/hearsay-gossip/hearsay/core/catchup"

const Key, Searching, Patience = catchup.Key, catchup.MarkSearching, catchup.Patience

var ErrRefused, ErrNoName = catchup.ErrRefused, catchup.ErrNoName
`

// redirect is a file for the tests of cmd/hearsay, whose scripts run the test binary under the name hearsay.
const redirect = `package main

import (
	"os"
	"path/filepath"
	"syscall"
)

func init() {
	if filepath.Base(os.Args[0]) == "hearsay" {
		panic(syscall.Exec(%q, os.Args, os.Environ()))
	}
}
`

// redirectScripts makes the scripts in the source of a release run today's program. Their own commands go on
// using the release's package client, as old programs would.
func redirectScripts(t *testing.T, source, today string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "hearsay")
	run(t, today, "go", "build", "-trimpath", "-o", program, "./cmd/hearsay")
	must(t, os.WriteFile(filepath.Join(source, "cmd/hearsay/redirect_test.go"), fmt.Appendf(nil, redirect, program), 0o600))
}

// anyFailure matches a line of a script that accepts each exit code but 0.
var anyFailure = regexp.MustCompile(`^((?:\[\S+\] )*)! exec `)

// prepareScripts makes such lines accept only the code that the release gave: 1, unless codes has another.
// It leaves out the corrected lines. Both name a line as in "kv.txt:90".
func prepareScripts(t *testing.T, source string, codes map[string][]string, corrected []string) {
	t.Helper()
	scripts, err := filepath.Glob(filepath.Join(source, "cmd/hearsay/testdata/script/*.txt"))
	must(t, err)
	for _, script := range scripts {
		lines := strings.Split(read(t, script), "\n")
		for i, line := range lines {
			place, code := fmt.Sprint(filepath.Base(script), ":", i+1), "1"
			if other := codes[place]; other != nil {
				code = other[0]
			}
			lines[i] = anyFailure.ReplaceAllString(line, `${1}exec sh -c '"$$@"; test $$? = `+code+`' sh `)
			if slices.Contains(corrected, place) {
				lines[i] = ""
			}
		}
		must(t, os.WriteFile(script, []byte(strings.Join(lines, "\n")), 0o600))
	}
}

// run returns what a command prints.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
