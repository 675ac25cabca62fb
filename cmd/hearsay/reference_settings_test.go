package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
)

// TestReferenceOfSettingsIsCurrent compares the table in docs/reference/settings.md with the declarations.
func TestReferenceOfSettingsIsCurrent(t *testing.T) {
	const head = "| setting | default | meaning |\n|---|---|---|\n"
	path := filepath.Join("..", "..", "docs", "reference", "settings.md")
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, table, _ := strings.Cut(string(page), head)
	_, after, _ := strings.Cut(table, "\n\n")
	settings, comments := setting.ByName(), commentsOfSettings(t)
	var rows strings.Builder
	for _, f := range agentFlags(t) {
		rows.WriteString(settingRow(f, comments[settings[f.Name].Field.Name]))
	}
	want := before + head + rows.String() + "\n" + after
	if os.Getenv("UPDATE_SCRIPTS") != "" {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date; run: UPDATE_SCRIPTS=1 go test ./cmd/hearsay -run Reference", path)
	}
}

// commentsOfSettings returns the comment of each field of [setting.Values], as one line.
func commentsOfSettings(t *testing.T) map[string]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", "..", "internal", "agent", "setting", "values.go"), nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	comments := make(map[string]string)
	for n := range ast.Preorder(file) {
		if field, is := n.(*ast.Field); is {
			comments[field.Names[0].Name] = strings.Join(strings.Fields(field.Doc.Text()), " ")
		}
	}
	return comments
}

func settingRow(f *kong.Flag, comment string) string {
	meaning, byDefault, described := strings.Cut(comment, "Default: ")
	switch {
	case described:
		byDefault = os.Expand(byDefault, func(name string) string { return cmp.Or(agentVars[name], connectionVars[name]) })
	case f.IsBool():
		byDefault = cmp.Or(f.Default, "false")
	case f.HasDefault:
		byDefault = "`" + f.Default + "`"
	default:
		byDefault = "none"
	}
	if meaning == "" {
		meaning = strings.ToLower(f.Help[:1]) + strings.TrimSuffix(f.Help[1:], ".")
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", f.Name, byDefault, strings.TrimSpace(meaning))
}
