// Package api lists the exported names of the public packages, so that reviewers see each change.
package api

import (
	"flag"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

var update = flag.Bool("update", false, "write exported.txt anew")

const module = "github.com/hearsay-gossip/hearsay"

// promised reports whether programs may use a package.
func promised(path string) bool {
	for _, part := range []string{"/internal", "/examples", "/cmd", "/test"} {
		if rest, ok := strings.CutPrefix(path, module+part); ok && (rest == "" || rest[0] == '/') {
			return false
		}
	}
	return !strings.Contains(path, "/internal/")
}

// load returns the packages of the root module by path.
func load(t *testing.T) map[string]*types.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: "../..", Context: t.Context()}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]*types.Package)
	for _, p := range loaded {
		for _, e := range p.Errors {
			t.Fatalf("%s: %v", p.PkgPath, e)
		}
		all[p.PkgPath] = p.Types
	}
	return all
}

func TestEveryExportedNameIsListed(t *testing.T) {
	var names []string
	all := load(t)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if p := all[path]; promised(path) && p.Name() != "main" {
			for _, name := range exportedOf(p) {
				names = append(names, strings.TrimPrefix(path, "github.com/hearsay-gossip/")+"."+name)
			}
		}
	}
	if *update {
		if err := os.WriteFile("exported.txt", []byte(strings.Join(names, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile("exported.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))
	for _, name := range names {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is new: make it internal, or if users need it run this test with -update", name)
		}
	}
	if !t.Failed() && len(listed) != len(names) {
		t.Error("exported.txt has names that are gone: run this test with -update")
	}
}

// exportedOf returns the exported names of a package, with the fields and methods of its types. An alias
// has them only if it is all that makes its type public.
func exportedOf(p *types.Package) (names []string) {
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		names = append(names, name)
		named, ok := types.Unalias(object.Type()).(*types.Named)
		if _, isType := object.(*types.TypeName); !isType || !ok {
			continue
		}
		if home := named.Obj().Pkg(); home != p && (home == nil || promised(home.Path())) {
			continue
		}
		for _, part := range partsOf(named) {
			if part.Exported() {
				names = append(names, name+"."+part.Name())
			}
		}
	}
	return names
}

func partsOf(named *types.Named) (parts []types.Object) {
	var receiver types.Type = types.NewPointer(named)
	switch u := named.Underlying().(type) {
	case *types.Interface:
		receiver = named
	case *types.Struct:
		for field := range u.Fields() {
			parts = append(parts, field)
		}
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		parts = append(parts, method.Obj())
	}
	slices.SortFunc(parts, func(a, b types.Object) int { return strings.Compare(a.Name(), b.Name()) })
	return parts
}
