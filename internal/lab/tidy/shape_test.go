package tidy

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

// backDoors checks that no package lends its private parts through a global variable: none is of type any, and no
// init sets one of another package. Package internal/base/hinge does that job with types.
func backDoors(files []File) []Problem {
	var problems []Problem
	for _, f := range files {
		mayHave := f.has("func init()") || f.has(" any\n") || f.has(" any ")
		if path.Ext(f.Path) != ".go" || f.goTest() || f.fixture() || !mayHave {
			continue
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, f.Path, f.Data, parser.SkipObjectResolution)
		if err != nil {
			problems = append(problems, Problem{"door", f.Path, 0, err.Error()})
			continue
		}
		report := func(n ast.Node, what string) {
			problems = append(problems, Problem{"door", f.Path, fset.Position(n.Pos()).Line, what + ": use internal/base/hinge"})
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return n.Name.Name == "init" && n.Recv == nil
			case *ast.FuncLit, *ast.DeclStmt:
				return false
			case *ast.ValueSpec:
				if t, is := n.Type.(*ast.Ident); is && t.Name == "any" {
					report(n, "global variable of type any")
				}
			case *ast.AssignStmt:
				if slices.ContainsFunc(n.Lhs, func(e ast.Expr) bool { return isImported(parsed, e) }) {
					report(n, "init sets a variable of another package")
				}
			}
			return true
		})
	}
	return problems
}

// isImported reports whether an expression is a name of a package that the file imports.
func isImported(file *ast.File, e ast.Expr) bool {
	selector, is := e.(*ast.SelectorExpr)
	if !is {
		return false
	}
	pkg, is := selector.X.(*ast.Ident)
	return is && slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool {
		if i.Name != nil {
			return i.Name.Name == pkg.Name
		}
		return path.Base(strings.Trim(i.Path.Value, `"`)) == pkg.Name
	})
}

var (
	// agentArgument matches the command agent among the arguments of a program.
	agentArgument = regexp.MustCompile(`"agent"[,})]|\bagent --`)
	importsExec   = regexp.MustCompile(`(?m)^(import |\t)"os/exec"$`)
)

// launchers checks that processes of agents are started by internal/lab/launch. Neither the end-to-end tests nor a
// file that has the arguments of an agent may start a command themselves.
func launchers(files []File) []Problem {
	var problems []Problem
	for _, f := range files {
		before, _, starts := bytes.Cut(f.Data, []byte(".Start()"))
		if !starts || path.Ext(f.Path) != ".go" || f.fixture() || !importsExec.Match(f.Data) {
			continue
		}
		if strings.HasPrefix(f.Path, "test/e2e/") || agentArgument.Match(f.Data) {
			problems = append(problems, Problem{"launcher", f.Path, 1 + bytes.Count(before, []byte("\n")), "starts a process: use internal/lab/launch"})
		}
	}
	return problems
}
