package api

import (
	"go/types"
	"strings"

	"golang.org/x/exp/apidiff"
)

// moves are the types that have moved to an internal package, and left an alias of the same name
// behind. Programs see no difference, but apidiff takes them for other types.
type moves map[*types.TypeName]*types.Package

func movedTypes(released, present map[string]*types.Package) moves {
	all := make(moves)
	for path, old := range released {
		if present[path] == nil || !promised(path) {
			continue
		}
		for _, name := range old.Scope().Names() {
			was, isType := old.Scope().Lookup(name).(*types.TypeName)
			now, stays := present[path].Scope().Lookup(name).(*types.TypeName)
			if !isType || was.IsAlias() || !stays || !now.Exported() {
				continue
			}
			if to, named := types.Unalias(now.Type()).(*types.Named); named && to.Obj().Name() == name && strings.Contains(to.Obj().Pkg().Path(), "/internal/") {
				all[was] = present[to.Obj().Pkg().Path()]
			}
		}
	}
	return all
}

// explain reports whether a change of a type is nothing but a move.
func (m moves) explain(message string) bool {
	_, change, _ := strings.Cut(message, ": changed from ")
	moved := false
	for was, to := range m {
		moved = moved || strings.Contains(change, was.Name())
		change = strings.NewReplacer(was.Pkg().Path()+"."+was.Name(), was.Name(), to.Path()+"."+was.Name(), was.Name()).Replace(change)
	}
	from, to, _ := strings.Cut(change, " to ")
	return moved && from == to
}

// changes returns the incompatible changes of the types of a package that have moved, and of their
// constants.
func (m moves) changes(old *types.Package) (messages []string) {
	compared := make(map[*types.Package]bool)
	for was, to := range m {
		if was.Pkg() != old || compared[to] {
			continue
		}
		compared[to] = true
		for _, change := range apidiff.Changes(old, to).Changes {
			if o := old.Scope().Lookup(subject(change.Message)); o != nil && !change.Compatible && m.covers(o) {
				messages = append(messages, change.Message)
			}
		}
	}
	return messages
}

// covers reports whether an object is a type that has moved, or a constant of one.
func (m moves) covers(o types.Object) bool {
	_, isVariable := o.(*types.Var)
	named, ok := o.Type().(*types.Named)
	return ok && !isVariable && m[named.Obj()] != nil
}
