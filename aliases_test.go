package hearsay

import (
	"bytes"
	"cmp"
	"flag"
	"go/ast"
	"go/format"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the comments of what is declared in another package")

// packages are the directories that declare what this package has aliases of.
var packages = []string{"view", "internal/core", "internal/core/broadcast", "internal/core/swim", "internal/wire"}

// TestAliasesAreDocumented checks that an alias of a type or constant has the same documentation as
// the original, which few readers look up. That includes the fields and methods of types, because
// go doc shows neither for an alias, and links to the methods.
func TestAliasesAreDocumented(t *testing.T) {
	a := aliases{
		fset: token.NewFileSet(), names: make(map[string]string), specs: make(map[string]declared), methods: make(map[string][]*ast.FuncDecl),
	}
	for _, dir := range packages {
		for _, file := range sources(t, dir) {
			a.declare(a.parse(t, file, nil), filepath.Base(dir))
		}
	}
	a.checkComments(t)
}

// Package sim does not repeat the comments of the types that it shares with this package.
func TestAliasesOfTheSimulatorLinkToTheirTypes(t *testing.T) {
	a := aliases{fset: token.NewFileSet()}
	for _, file := range sources(t, "sim") {
		for _, d := range specsOf(a.parse(t, file, nil)) {
			if of := d.aliasOf(); of != "" && d.kind == token.TYPE && !strings.Contains(d.comment.Text(), "["+of+"]") {
				t.Errorf("%s: the comment of %s has no link to %s", file, d.name, of)
			}
		}
	}
}

// checkComments compares the comments of this package's aliases with those of what they stand for.
func (a *aliases) checkComments(t *testing.T) {
	t.Helper()
	files := sources(t, ".")
	for _, file := range files {
		for _, d := range specsOf(a.parse(t, file, nil)) {
			if of := d.aliasOf(); of != "" {
				a.names[a.origin(of)] = d.name
			}
		}
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		want := a.document(t, file, text)
		if bytes.Equal(text, want) {
			continue
		}
		if !*rewrite {
			t.Errorf("%s: comments differ from those of the packages that declare the types: go test . -run Aliases -rewrite", file)
		} else if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func sources(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") })
}

// aliases holds the declarations of other packages, and their names in this one. Names are
// qualified by their package, as in view.Message.
type aliases struct {
	fset    *token.FileSet
	names   map[string]string // in this package, by the name of the origin
	specs   map[string]declared
	methods map[string][]*ast.FuncDecl // exported ones, by type
}

// declared is one type, constant or variable.
type declared struct {
	name    string
	comment *ast.CommentGroup
	value   ast.Expr // of a type, what it is; may be nil
	alias   bool
	grouped bool        // declared between parentheses
	kind    token.Token // TYPE, CONST or VAR
}

// aliasOf returns the qualified name that d stands for; empty if d is no alias.
func (d *declared) aliasOf() string {
	if of, ok := d.value.(*ast.SelectorExpr); ok && d.alias && ast.IsExported(d.name) {
		if pkg, ok := of.X.(*ast.Ident); ok {
			return pkg.Name + "." + of.Sel.Name
		}
	}
	return ""
}

func specsOf(f *ast.File) (all []declared) {
	for _, d := range f.Decls {
		group, ok := d.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range group.Specs {
			one := declared{grouped: group.Lparen.IsValid(), kind: group.Tok}
			switch s := spec.(type) {
			case *ast.TypeSpec:
				one.name, one.comment, one.value, one.alias = s.Name.Name, s.Doc, s.Type, s.Assign.IsValid()
			case *ast.ValueSpec:
				one.name, one.comment, one.alias = s.Names[0].Name, s.Doc, true
				if len(s.Values) == 1 {
					one.value = s.Values[0]
				}
			default:
				continue
			}
			if !one.grouped {
				one.comment = group.Doc
			}
			all = append(all, one)
		}
	}
	return all
}

func (a *aliases) parse(t *testing.T, file string, text []byte) *ast.File {
	t.Helper()
	var src any
	if text != nil {
		src = text
	}
	f, err := parser.ParseFile(a.fset, file, src, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// declare records the declarations in a file of another package.
func (a *aliases) declare(f *ast.File, pkg string) {
	for _, d := range specsOf(f) {
		a.specs[pkg+"."+d.name] = d
	}
	for _, d := range f.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.IsExported() {
			of := f.Recv.List[0].Type
			if p, ok := of.(*ast.StarExpr); ok {
				of = p.X
			}
			if name, ok := of.(*ast.Ident); ok {
				a.methods[pkg+"."+name.Name] = append(a.methods[pkg+"."+name.Name], f)
			}
		}
	}
}

// origin follows a chain of aliases and returns the name of the original declaration.
func (a *aliases) origin(name string) string {
	d := a.specs[name]
	if of := d.aliasOf(); of != "" {
		return a.origin(of)
	}
	return name
}

// here returns this package's name for a name used in pkg. The result is qualified if this package
// has no alias for it.
func (a *aliases) here(pkg, name string) string {
	if !strings.Contains(name, ".") {
		name = pkg + "." + name
	}
	return cmp.Or(a.names[a.origin(name)], name)
}

var (
	typeName = regexp.MustCompile(`\b([a-z]\w*\.)?[A-Z]\w*`)
	link     = regexp.MustCompile(`\[(([a-z]\w*\.)?[A-Z]\w*)((\.\w+)?\])`)
)

// expression returns a type as it is written in this package, with numbers in the place of
// constants.
func (a *aliases) expression(t *testing.T, pkg string, of ast.Expr) string {
	t.Helper()
	var b bytes.Buffer
	if err := printer.Fprint(&b, a.fset, of); err != nil {
		t.Fatal(err)
	}
	return typeName.ReplaceAllStringFunc(b.String(), func(name string) string {
		name = a.here(pkg, name)
		if number, ok := a.specs[name].value.(*ast.BasicLit); ok {
			return number.Value
		}
		return name
	})
}

// prose returns the lines of a comment, with the names that links have in this package.
func (a *aliases) prose(pkg string, of *ast.CommentGroup) string {
	text := ""
	for _, line := range of.List {
		text += link.ReplaceAllStringFunc(line.Text, func(l string) string {
			part := link.FindStringSubmatch(l)
			return "[" + a.here(pkg, part[1]) + part[3]
		}) + "\n"
	}
	return text
}

// fields returns the exported fields of a struct as Go text, with those of embedded structs in their
// place.
func (a *aliases) fields(t *testing.T, origin string) string {
	t.Helper()
	pkg, _, _ := strings.Cut(origin, ".")
	of, ok := a.specs[origin].value.(*ast.StructType)
	if !ok {
		return ""
	}
	fields, last := "", 0
	for _, field := range of.Fields.List {
		if len(field.Names) == 0 {
			fields += a.fields(t, a.origin(types.ExprString(field.Type)))
			continue
		}
		if !field.Names[0].IsExported() {
			continue
		}
		start := field.Pos()
		if field.Doc != nil {
			start = field.Doc.Pos()
		}
		if fields != "" && a.fset.Position(start).Line > last+1 {
			fields += "\n"
		}
		last = a.fset.Position(field.End()).Line
		if field.Doc != nil {
			fields += a.prose(pkg, field.Doc)
		}
		for i, n := range field.Names {
			fields += strings.Repeat(", ", min(i, 1)) + n.Name
		}
		fields += " " + a.expression(t, pkg, field.Type)
		if field.Comment != nil {
			fields += " " + strings.TrimSuffix(a.prose(pkg, field.Comment), "\n")
		}
		fields += "\n"
	}
	return fields
}

// shape returns the exported fields of a type and its exported methods as Go text; empty if it has
// none.
func (a *aliases) shape(t *testing.T, origin string) string {
	t.Helper()
	pkg, name, _ := strings.Cut(origin, ".")
	fields, text := a.fields(t, origin), ""
	if fields != "" {
		text = "type " + a.here(pkg, name) + " struct {\n" + fields + "}\n\n"
	}
	methods := slices.SortedFunc(slices.Values(a.methods[origin]), func(a, b *ast.FuncDecl) int { return cmp.Compare(a.Name.Name, b.Name.Name) })
	for _, m := range methods {
		receiver := m.Recv.List[0]
		text += a.prose(pkg, m.Doc)
		text += "func (" + receiver.Names[0].Name + " " + a.expression(t, pkg, receiver.Type) + ") " + m.Name.Name +
			strings.TrimPrefix(a.expression(t, pkg, m.Type), "func") + "\n"
	}
	formatted, err := format.Source([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v\n%s", origin, err, text)
	}
	return strings.TrimSpace(string(formatted))
}

// document returns the text of a file of this package, in which each alias has the comment of what
// it stands for.
func (a *aliases) document(t *testing.T, file string, text []byte) []byte {
	t.Helper()
	var out []byte
	done := 0
	for _, d := range specsOf(a.parse(t, file, text)) {
		of, known := a.specs[d.aliasOf()]
		switch {
		case !known, of.comment == nil, d.comment == nil:
			continue
		case d.kind == token.VAR: // errors say here which methods return them
			continue
		}
		pkg, name, _ := strings.Cut(d.aliasOf(), ".")
		comment := a.prose(pkg, of.comment)
		comment = strings.Replace(comment, "// "+name, "// "+d.name, 1)
		comment += a.methodLinks(a.origin(d.aliasOf()))
		if shape := a.shape(t, a.origin(d.aliasOf())); shape != "" {
			comment += "//\n//\t" + strings.ReplaceAll(shape, "\n", "\n//\t")
			comment = strings.ReplaceAll(comment, "//\t\n", "//\n")
		}
		comment = strings.TrimSpace(comment)
		if d.grouped {
			comment = strings.ReplaceAll(comment, "\n", "\n\t")
		}
		out = append(out, text[done:a.fset.Position(d.comment.Pos()).Offset]...)
		out = append(out, comment...)
		done = a.fset.Position(d.comment.End()).Offset
	}
	return a.qualifyLinks(append(out, text[done:]...))
}

// linkTo returns a link to a method or field of a type in another package. A link needs the whole path of a package
// that this one may not import.
func linkTo(origin, method string) string {
	pkg, _, _ := strings.Cut(origin, ".")
	if pkg != "view" {
		dir := packages[slices.IndexFunc(packages, func(dir string) bool { return path.Base(dir) == pkg })]
		origin = path.Join("github.com/hearsay-gossip/hearsay", path.Dir(dir), origin)
	}
	return "[" + origin + "." + method + "]"
}

// methodLinks returns a paragraph with links to the methods of a type; empty if it has none.
func (a *aliases) methodLinks(origin string) string {
	var links []string
	for _, m := range a.methods[origin] {
		links = append(links, linkTo(origin, m.Name.Name))
	}
	if links == nil {
		return ""
	}
	slices.Sort(links)
	var lines []string
	for row := range slices.Chunk(links, max(1, 100/len(links[0]+", "))) {
		lines = append(lines, strings.Join(row, ", "))
	}
	return "//\n// Methods: " + strings.Join(lines, ",\n// ") + ".\n"
}

// qualifyLinks makes links to the methods and fields of aliases lead to the original types, since they would otherwise be shown
// as plain text. Blocks of code have no links, and stay as they are.
func (a *aliases) qualifyLinks(text []byte) (out []byte) {
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(strings.TrimSpace(line), "// ") {
			for origin, name := range a.names {
				line = link.ReplaceAllStringFunc(line, func(l string) string {
					if part, found := strings.CutPrefix(l, "["+name+"."); found {
						return linkTo(origin, strings.TrimSuffix(part, "]"))
					}
					return l
				})
			}
		}
		out = append(out, line...)
	}
	return out
}
