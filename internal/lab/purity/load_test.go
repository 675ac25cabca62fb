package purity

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// pkg is one package without its tests.
type pkg struct {
	files []*ast.File
	types *types.Package
	info  *types.Info
}

// listed is what go list says of a package.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	DepOnly                 bool
}

// load type-checks the packages that match some patterns in the module at root. Their imports come from the
// build cache.
func load(fset *token.FileSet, root string, patterns []string) (all []*pkg, err error) {
	var complaints bytes.Buffer
	list := exec.Command("go", append([]string{"list", "-deps", "-export", "-json"}, patterns...)...)
	list.Dir, list.Stderr = root, &complaints
	out, err := list.Output()
	if err != nil || bytes.Contains(complaints.Bytes(), []byte("matched no packages")) {
		return nil, fmt.Errorf("go list %v: %s", patterns, &complaints)
	}
	exports := make(map[string]string)
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var l listed
		if err := packages.Decode(&l); err != nil {
			return nil, err
		}
		exports[l.ImportPath] = l.Export
		if l.DepOnly {
			continue
		}
		p, err := l.load(fset, imports)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

func (l *listed) load(fset *token.FileSet, imports types.Importer) (*pkg, error) {
	if _, err := os.ReadDir(l.Dir); err != nil { // so that a new file ends a cached result of go test
		return nil, err
	}
	p := &pkg{info: &types.Info{
		Types: make(map[ast.Expr]types.TypeAndValue), Defs: make(map[*ast.Ident]types.Object), Uses: make(map[*ast.Ident]types.Object),
	}}
	for _, name := range l.GoFiles {
		f, err := parser.ParseFile(fset, filepath.Join(l.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		p.files = append(p.files, f)
	}
	var err error
	p.types, err = (&types.Config{Importer: imports}).Check(l.ImportPath, fset, p.files, p.info)
	return p, err
}
