package httpapi

import (
	"fmt"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// contract is what Consul's clients rely on, as numbered rows: for each letter, how many there are.
// Tests here and in packages dns, check and catalog name the rows that they cover, such as E15 or K2.
var contract = map[string]int{
	"E": 33, // HTTP endpoints
	"H": 4,  // HTTP headers
	"Q": 15, // query parameters
	"D": 8,  // DNS names
	"K": 7,  // kinds of checks
	"I": 5,  // results that have an index for blocking reads
}

var rowID = regexp.MustCompile(`\b([EHQDKI])([0-9]+)\b(?: to [EHQDKI]([0-9]+))?`)

// Each row of the contract is named by a test, and each endpoint is requested by some row.
func TestEachRowOfTheContractHasATest(t *testing.T) {
	named, asked := make(map[string]bool), make(map[string]bool)
	name := func(text string) {
		for _, m := range rowID.FindAllStringSubmatch(text, -1) {
			from, _ := strconv.Atoi(m[2])
			to, _ := strconv.Atoi(m[3])
			for i := from; i <= max(from, to); i++ {
				named[m[1]+strconv.Itoa(i)] = true
			}
		}
	}
	s := New(Config{Metrics: http.NotFoundHandler(), Logger: discard})
	for _, pattern := range []string{"consul_*_test.go", "../dns/*_test.go", "../check/*_test.go", "../catalog/*_test.go"} {
		files, err := filepath.Glob(pattern)
		check(t, err)
		for _, path := range files {
			file, err := parser.ParseFile(gotoken.NewFileSet(), path, nil, parser.ParseComments)
			check(t, err)
			for _, c := range file.Comments {
				name(c.Text())
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if text, ok := literal(n); ok {
					name(text)
				}
				if row, ok := n.(*ast.CompositeLit); ok && len(row.Elts) > 2 {
					method, _ := literal(row.Elts[1])
					path, _ := literal(row.Elts[2])
					path, _, _ = strings.Cut(path, "?")
					if e, _, _ := s.table.find(method, path); e != nil {
						asked[e.method+" "+e.path] = true
					}
				}
				return true
			})
		}
	}
	for kind, rows := range contract {
		for i := range rows {
			if id := fmt.Sprint(kind, i+1); !named[id] {
				t.Errorf("no test names row %s", id)
			}
		}
	}
	for _, e := range s.consulEndpoints() {
		if !asked[e.method+" "+e.path] {
			t.Errorf("no row requests %s %s", e.method, e.path)
		}
	}
}

// literal returns the text of a string literal. For a concatenation it returns the first part.
func literal(n ast.Node) (string, bool) {
	if sum, ok := n.(*ast.BinaryExpr); ok {
		begin, ok := literal(sum.X)
		return begin + "…", ok
	}
	l, ok := n.(*ast.BasicLit)
	if !ok || l.Kind != gotoken.STRING {
		return "", false
	}
	text, err := strconv.Unquote(l.Value)
	return text, err == nil
}
