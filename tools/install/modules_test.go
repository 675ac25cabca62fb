package install

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// checkoutOnly lists the modules that serve this repository alone, with the reason.
// Users install all others.
var checkoutOnly = map[string]string{
	"bench":            "measures the code of the checkout, beside other libraries",
	"bench/programs":   "the same, with what programs do on memberlist",
	"deploy":           "makes packages",
	"test/e2e/browser": "tests in a browser",
	"test/e2e/clients": "tests with programs that were written for Consul",
	"tools":            "linters, and tests of the repository",
}

// nested is a module of this repository.
type nested struct {
	path string // its module path
	dir  string // relative to the root, which is ""
}

// userModules returns the modules that users install, the root first.
func userModules(t *testing.T) []nested {
	t.Helper()
	all := []nested{{path: root}}
	unused := make(map[string]bool)
	for dir := range checkoutOnly {
		unused[dir] = true
	}
	for name := range strings.Lines(run(t, nil, repository, "git", "ls-files", "*/go.mod")) {
		dir := path.Dir(strings.TrimSpace(name))
		if checkoutOnly[dir] != "" {
			delete(unused, dir)
			continue
		}
		text, err := os.ReadFile(filepath.Join(repository, filepath.FromSlash(dir), "go.mod"))
		if err != nil {
			t.Fatal(err)
		}
		m, err := installable(dir, text, onMain)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	for dir := range unused {
		t.Errorf("checkoutOnly names %s, which is no module", dir)
	}
	return all
}

// onMain reports whether a commit came before the present one.
func onMain(commit string) bool {
	cmd := exec.Command("git", "merge-base", "--is-ancestor", commit, "HEAD")
	cmd.Dir = repository
	return cmd.Run() == nil
}

// installable reads the go.mod of a module that users install. The go command
// refuses to install a module with a replace directive, and cannot fetch a commit
// that others do not have yet.
func installable(dir string, text []byte, published func(commit string) bool) (nested, error) {
	f, err := modfile.Parse(dir+"/go.mod", text, nil)
	if err != nil {
		return nested{}, err
	}
	m := nested{path: f.Module.Mod.Path, dir: dir}
	if want := path.Join(root, dir); m.path != want {
		return m, fmt.Errorf("%s/go.mod: module %s cannot be fetched from there, want %s", dir, m.path, want)
	}
	if len(f.Replace) > 0 {
		return m, fmt.Errorf("%s/go.mod: users cannot install a module with a replace directive", dir)
	}
	if i := slices.IndexFunc(f.Require, func(r *modfile.Require) bool { return r.Mod.Path == root }); i >= 0 {
		version := f.Require[i].Mod.Version
		commit, err := module.PseudoVersionRev(version)
		if err != nil {
			commit = version // a tag
		}
		if !published(commit) {
			return m, fmt.Errorf("%s/go.mod: requires %s of the root, which is not on main", dir, version)
		}
	}
	return m, nil
}

func TestNestedModulesThatCannotBeInstalledAreRefused(t *testing.T) {
	const require = "\nrequire " + root + " v0.0.0-20261219101010-"
	for text, want := range map[string]string{
		"module " + root + "/compat" + require + "0123456789ab\n":                              "",
		"module " + root + "/compat\n":                                                         "",
		"module " + root + "/compat" + require + "ba9876543210\n":                              "not on main",
		"module " + root + "/compat" + require + "0123456789ab\nreplace " + root + " => ../\n": "replace",
		"module example.com/compat\n":                                                          "cannot be fetched",
	} {
		_, err := installable("compat", []byte(text), func(commit string) bool { return commit == "0123456789ab" })
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
