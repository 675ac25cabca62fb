package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// modfile writes a go.mod for a module of the checkout that takes the root module from the
// checkout, too, and returns its path. The module's own go.mod requires a fixed commit.
func modfile(t *testing.T, module string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(module, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "go.mod")
	command(t, dir, "go", "mod", "edit", "-replace="+hearsay+"="+checkout(t), file)
	return file
}

// moved are the fields whose type comes from another package in the fork. memberlist has moved
// it, too, in version 0.7.0.
var moved = regexp.MustCompile(`^\w+\.MetricLabels: changed from \[\]github.com/hashicorp/go-metrics/compat.Label `)

// originals are the modules whose exported names the package has.
var originals = map[string]string{
	"memberlist": memberlist + "@v0.7.0",
	"fork":       "github.com/grafana/memberlist@v0.3.1-0.20260515134459-1798cf41aca7",
}

func TestEveryExportedNameIsThere(t *testing.T) {
	dir := "../../compat/memberlist"
	ours := load(t, dir, "-mod=mod", "-modfile="+modfile(t, dir))
	for name, module := range originals {
		t.Run(name, func(t *testing.T) {
			theirs := load(t, download(t, module))
			for _, change := range apidiff.Changes(theirs.Types, ours.Types).Changes {
				if !change.Compatible && !moved.MatchString(change.Message) {
					t.Error(change.Message)
				}
			}
			if names := theirs.Types.Scope().Names(); len(names) < 50 {
				t.Errorf("%d names compared only", len(names))
			}
		})
	}
}

func load(t *testing.T, dir string, flags ...string) *packages.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps, Dir: dir, Context: t.Context(),
		BuildFlags: flags, Env: append(os.Environ(), "GOWORK=off"),
	}, ".")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded {
		for _, e := range p.Errors {
			t.Fatalf("%s: %v", p.PkgPath, e)
		}
	}
	return loaded[0]
}
