package snippets

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var released = flag.Bool("released", false, "compile the programs of the last release; it needs the commit of that release")

// shown matches the files of programs that users copy: the examples, and the Example functions of public packages.
var shown = regexp.MustCompile(`^examples/.*\.go$|(^|/)example\w*_test\.go$`)

// isShown reports whether users may copy a Go file of the release.
func isShown(file string) bool {
	isTestOfExample := strings.HasPrefix(file, "examples/") && strings.HasSuffix(file, "_test.go")
	return shown.MatchString(file) && !isTestOfExample && !strings.HasPrefix(file, "test/")
}

func TestProgramsOfTheLastReleaseCompile(t *testing.T) {
	if !*released {
		t.Skip("it needs -released")
	}
	source := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), root+"/tools/release", source).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	broken := newChecker(t, ".", packages).checkPages(t, source)
	programs := shownPrograms(t, source)
	if len(programs) < 15 {
		t.Errorf("only %d programs were found", len(programs))
	}
	for _, dir := range slices.Sorted(maps.Keys(programs)) {
		broken = append(broken, checkProgram(t, source, dir, programs[dir])...)
	}
	releases.CheckBreaks(t, "program", broken)
}

// shownPrograms returns the files that users may copy, by their directories.
func shownPrograms(t *testing.T, source string) map[string][]string {
	t.Helper()
	programs := make(map[string][]string)
	err := fs.WalkDir(os.DirFS(source), ".", func(file string, _ fs.DirEntry, err error) error {
		if isShown(file) {
			programs[path.Dir(file)] = append(programs[path.Dir(file)], file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return programs
}

// checkProgram returns the errors of a package of the release, with today's version of what it imports.
func checkProgram(t *testing.T, source, dir string, files []string) (errs []string) {
	t.Helper()
	c := new(checker)
	var parsed []*ast.File
	var imports []string
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(source, file))
		if err != nil {
			t.Fatal(err)
		}
		f, err := parser.ParseFile(&c.files, file, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, f)
		for _, spec := range f.Imports {
			imports = append(imports, strings.Trim(spec.Path.Value, `"`))
		}
	}
	within := "."
	if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil {
		within = dir
	}
	c.load(t, within, imports)
	config := types.Config{Importer: c.importer, Error: func(err error) { errs = append(errs, oneLine(err)) }}
	_, _ = config.Check(dir, &c.files, parsed, nil) // errs has all errors
	return errs
}
