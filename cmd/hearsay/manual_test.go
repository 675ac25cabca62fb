package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// warnings returns the constant messages that the packages of an agent log as warnings and errors, with the
// file of each.
func warnings(t *testing.T) map[string]string {
	t.Helper()
	root := filepath.Join("..", "..")
	var files []string
	for _, dir := range []string{".", "agent", "internal", "rotation", filepath.Join("cmd", "hearsay")} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, d fs.DirEntry, err error) error {
			if d.IsDir() && dir == "." && path != root {
				return fs.SkipDir
			}
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	found := make(map[string]string)
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			if !isCall || len(call.Args) == 0 {
				return true
			}
			method, isMethod := call.Fun.(*ast.SelectorExpr)
			text, isText := call.Args[0].(*ast.BasicLit)
			if isMethod && isText && text.Kind == token.STRING && (method.Sel.Name == "Warn" || method.Sel.Name == "Error") {
				if message, err := strconv.Unquote(text.Value); err == nil {
					found[message] = path
				}
			}
			return true
		})
	}
	return found
}

func TestManualSaysWhatToDoAboutEachWarning(t *testing.T) {
	testsize.Slow(t)
	manual, err := os.ReadFile(filepath.Join("..", "..", "docs", "monitoring.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, lines, _ := strings.Cut(string(manual), "\n## Lines of the log\n")
	lines, _, _ = strings.Cut(lines, "\n## ")
	var told []string
	for row := range strings.Lines(lines) {
		if cells := strings.Split(row, " | "); len(cells) == 2 {
			for _, quoted := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[0], -1) {
				told = append(told, quoted[1])
			}
		}
	}
	all := warnings(t)
	if len(all) < 30 {
		t.Fatalf("only %d warnings were found", len(all))
	}
	for message, path := range all {
		if !slices.ContainsFunc(told, func(begin string) bool { return strings.HasPrefix(message, begin) }) {
			t.Errorf("%s logs %q: docs/monitoring.md does not say what to do", path, message)
		}
	}
}
