package problem

import (
	"flag"
	"fmt"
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
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var (
	rewrite = flag.Bool("rewrite", false, "rewrite docs/reference/symptoms.md")
	root    = filepath.Join("..", "..", "..")
)

// warnings returns the constant messages that the packages of an agent log as warnings and errors, and all
// their other constant texts.
func warnings(t *testing.T) (messages, texts []string) {
	t.Helper()
	var files []string
	for _, dir := range []string{".", "agent", "internal", "rotation", "shard", filepath.Join("cmd", "hearsay")} {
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
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if text, isText := constant(n); isText {
				texts = append(texts, text)
			}
			call, isCall := n.(*ast.CallExpr)
			if !isCall || len(call.Args) == 0 {
				continue
			}
			method, isMethod := call.Fun.(*ast.SelectorExpr)
			message, isText := constant(call.Args[0])
			if isMethod && isText && (method.Sel.Name == "Warn" || method.Sel.Name == "Error") {
				messages = append(messages, message)
			}
		}
	}
	return messages, texts
}

func constant(n ast.Node) (string, bool) {
	literal, isLiteral := n.(*ast.BasicLit)
	if !isLiteral || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// declared returns what a pattern captures in some files of the project, sorted and without duplicates.
func declared(t *testing.T, pattern, files string) (names []string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, files))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// listedAs returns the values of a field in all entries, sorted.
func listedAs(field string) (values []string) {
	for _, s := range symptoms() {
		values = append(values, s[field]...)
	}
	slices.Sort(values)
	return values
}

// The introduction of the page explains these two, which stand for any problem.
const anyAlert, anyWarning = "HearsayProblem", "problem began"

func TestSymptomsHaveEachCodeAndAlert(t *testing.T) {
	codes := declared(t, `ProblemCode = "(.*)"`, "client/api/*.go")
	if got := listedAs("code"); !slices.Equal(got, codes) {
		t.Errorf("symptoms.txt has the codes\n%v, want\n%v", got, codes)
	}
	alerts := slices.DeleteFunc(declared(t, `- alert: (\w+)`, "deploy/monitoring/alerts.yml"), func(name string) bool { return name == anyAlert })
	if got := slices.Compact(listedAs("alert")); !slices.Equal(got, alerts) {
		t.Errorf("symptoms.txt has the alerts\n%v, want\n%v", got, alerts)
	}
	for _, k := range Kinds {
		if remedy := k.Remedy(); !strings.HasSuffix(remedy, ".") || strings.Contains(remedy, "](") {
			t.Errorf("the remedy of %s must be whole sentences without links: %q", k.Code, remedy)
		}
	}
	for _, s := range symptoms() {
		for field := range s {
			if !slices.Contains([]string{"section", "code", "alert", "log", "exempt", "means", "do", "see"}, field) {
				t.Errorf("symptoms.txt has an unknown field %q", field)
			}
		}
	}
}

func TestSymptomsHaveEachWarningOfTheLog(t *testing.T) {
	testsize.Slow(t)
	messages, texts := warnings(t)
	if len(messages) < 30 {
		t.Fatalf("only %d warnings were found", len(messages))
	}
	listed := append(listedAs("log"), anyWarning)
	for _, message := range messages {
		if !slices.ContainsFunc(listed, func(begin string) bool { return strings.HasPrefix(message, begin) }) {
			t.Errorf("symptoms.txt has no entry for the warning %q", message)
		}
	}
	for _, begin := range listed { // some messages reach the logger through a variable
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.HasPrefix(text, begin) }) {
			t.Errorf("symptoms.txt has the warning %q, which nothing logs", begin)
		}
	}
}

func TestEachWarningIsAProblemUnlessItIsNoLastingFault(t *testing.T) {
	for _, s := range symptoms() {
		isProblem := kindOf(api.ProblemCode(s.text("code"))) != nil
		isExempt := slices.Contains([]string{"event", "setting", "client"}, s.text("exempt"))
		if len(s["log"]) > 0 && isProblem == isExempt {
			t.Errorf("the warnings %q need either the code of a problem or an exemption", s["log"])
		}
	}
}

const introduction = `<!-- Generated from internal/agent/problem/symptoms.txt, except for the last section. -->
# Symptoms

This page lists every problem, alert and warning that hearsay can report. Search it for the text that you see:

* A **code** in bold identifies a [problem](../troubleshooting.md#look-at-a-cluster) that an agent reports. The parentheses give its severity, and how long the fault must last before it is reported. Codes marked "doctor" are reported only by ['hearsay doctor'](../troubleshooting.md#hearsay-doctor).
* A name that starts with 'Hearsay' is a Prometheus [alert](../troubleshooting.md#metrics-and-alerts). For 'HearsayProblem', and for the log line "problem began", look up the value of the 'code' label or field.
* Text in quotes is the beginning of a warning in the log. Names such as 'err', 'reason' and 'from' refer to fields of that log line.
`

// signs returns how a symptom shows.
func (s symptom) signs() (all []string) {
	if code := s.text("code"); code != "" {
		kind := "doctor"
		if k := kindOf(api.ProblemCode(code)); k != nil {
			kind = k.Severity + after(k.patience)
		}
		all = append(all, fmt.Sprintf("**%s** (%s)", code, kind))
	}
	for _, alert := range s["alert"] {
		all = append(all, "`"+alert+"`")
	}
	for _, message := range s["log"] {
		all = append(all, `"`+message+`"`)
	}
	return all
}

func after(patience time.Duration) string {
	switch {
	case patience >= time.Hour:
		return fmt.Sprintf(", %.0f h", patience.Hours())
	case patience >= time.Minute:
		return fmt.Sprintf(", %.0f min", patience.Minutes())
	case patience > 0:
		return fmt.Sprintf(", %.0f s", patience.Seconds())
	}
	return ""
}

func TestSymptomsAreInTheManual(t *testing.T) {
	var page strings.Builder
	page.WriteString(strings.ReplaceAll(introduction, "'", "`"))
	for _, s := range symptoms() {
		if section := s.text("section"); section != "" {
			fmt.Fprintf(&page, "\n## %s\n\n| you see | what it means, and what to do |\n|---|---|\n", section)
			continue
		}
		advice := slices.Concat(s["means"], s["do"])
		for _, link := range s["see"] {
			advice = append(advice, "See "+link+".")
		}
		fmt.Fprintf(&page, "| %s | %s |\n", strings.Join(s.signs(), ", "), strings.Join(advice, " "))
	}
	path := filepath.Join(root, "docs", "reference", "symptoms.md")
	kept, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// The last section is written by hand. TestEveryReasonIsExplained in test/api checks it.
	const lastHeading = "\n## Reasons of drops\n"
	_, reasons, _ := strings.Cut(string(kept), lastHeading)
	page.WriteString(lastHeading + reasons)
	if *rewrite {
		if err := os.WriteFile(path, []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(kept) != page.String() {
		t.Errorf("%s is outdated: go test ./internal/agent/problem -run Symptoms -rewrite", path)
	}
}
