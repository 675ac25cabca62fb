package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/mutants"
	"github.com/hearsay-gossip/hearsay/internal/lab/mutants/internal/overlay"
)

// The switch is a package that exists only in the shared build.
const (
	switchVariable = "MUTANT"
	switchFile     = "internal/mutantswitch/switch.go"
	switchImport   = `; import "github.com/hearsay-gossip/hearsay/internal/mutantswitch"`
	switchSource   = `package mutantswitch; import "os"; var Name = os.Getenv("` + switchVariable + `")`
)

// sharedBuild puts many mutants into one program, since compiling a mutant takes longer than catching it.
//
// A mutant fits if it changes only the bodies of functions. Each such function then begins with a branch that runs
// the changed body if switchVariable names the mutant. Without that variable the program behaves like the original.
type sharedBuild struct {
	read  func(path string) ([]byte, error)
	files map[string]*source // the originals, with their branches
}

// source is a Go file, cut around the bodies of its functions.
type source struct {
	clause    string // the text up to the name of the package
	functions []function
	rest      string
}

type function struct {
	before   string // the text since the previous body
	results  string
	body     string // with its braces
	branches string
}

// add adds a mutant, and reports whether it fits.
func (b *sharedBuild) add(m *mutants.Mutant) (fits bool, err error) {
	changed, err := m.Apply(b.read)
	if err != nil {
		return false, err
	}
	return b.addFiles(m.Name, changed)
}

func (b *sharedBuild) addFiles(name string, changed overlay.Files) (fits bool, err error) {
	mutated := make(map[*source]*source)
	for path, text := range changed {
		original, err := b.original(path)
		if err != nil {
			return false, err
		}
		mutated[original], err = cut(path, string(text))
		if err != nil || !original.equalOutsideBodies(mutated[original]) {
			return false, err
		}
	}
	for original, mutant := range mutated {
		for i, f := range mutant.functions {
			if f.body != original.functions[i].body {
				original.functions[i].branches += f.asBranch(name)
			}
		}
	}
	return true, nil
}

func (b *sharedBuild) original(path string) (*source, error) {
	if s := b.files[path]; s != nil {
		return s, nil
	}
	text, err := b.read(path)
	if err != nil {
		return nil, err
	}
	b.files[path], err = cut(path, string(text))
	return b.files[path], err
}

// asBranch wraps the body in a function literal. In a plain block, its labels would collide with those of the
// original, and its := would shadow the named results.
func (f function) asBranch(mutant string) string {
	if f.results == "" {
		return fmt.Sprintf("if mutantswitch.Name == %q { func() %s(); return };", mutant, f.body)
	}
	return fmt.Sprintf("if mutantswitch.Name == %q { return func() %s %s() };", mutant, f.results, f.body)
}

// overlay returns the switch, and the files that have branches.
func (b *sharedBuild) overlay() overlay.Files {
	files := overlay.Files{switchFile: []byte(switchSource)}
	for path, s := range b.files {
		if !slices.ContainsFunc(s.functions, func(f function) bool { return f.branches != "" }) {
			continue
		}
		text := []byte(s.clause + switchImport)
		for _, f := range s.functions {
			text = fmt.Append(text, f.before, "{", f.branches, strings.TrimPrefix(f.body, "{"))
		}
		files[path] = append(text, s.rest...)
	}
	return files
}

func cut(path, text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	between := func(from, to token.Pos) string { return text[from-file.FileStart : to-file.FileStart] }
	at := file.Name.End()
	s := &source{clause: between(file.FileStart, at)}
	for _, d := range file.Decls {
		decl, isFunction := d.(*ast.FuncDecl)
		if !isFunction || decl.Body == nil {
			continue
		}
		f := function{before: between(at, decl.Body.Pos()), body: between(decl.Body.Pos(), decl.Body.End())}
		if results := decl.Type.Results; results != nil {
			f.results = between(results.Pos(), results.End())
		}
		s.functions = append(s.functions, f)
		at = decl.Body.End()
	}
	s.rest = between(at, file.FileEnd)
	return s, nil
}

func (s *source) equalOutsideBodies(other *source) bool {
	return s.rest == other.rest && slices.EqualFunc(s.functions, other.functions, func(a, b function) bool { return a.before == b.before })
}
