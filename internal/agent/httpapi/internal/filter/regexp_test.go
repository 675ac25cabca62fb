package filter

import (
	"strings"
	"testing"
)

func TestExpressionsBecomePatterns(t *testing.T) {
	for expression, want := range map[string]string{
		"":                 "",
		".*":               "",
		"web":              "*web*",
		"^web":             "web*",
		"web-1$":           "*web-1",
		"^web-1$":          "web-1",
		"^web-.*$":         "web-*",
		"web.*db":          "*web*db*",
		"^web1|web2$":      "web1* *web2",
		"^(web1|web2|db)$": "web1 web2 db",
		"^(?:a|b)[12]$":    "a1 a2 b1 b2",
		"^node[0-9]$":      "node0 node1 node2 node3 node4 node5 node6 node7 node8 node9",
		"^db-?1$":          "db-1 db1",
		`^db\.example$`:    "db.example",
	} {
		patterns, ok := Patterns(expression)
		if got := strings.Join(patterns, " "); !ok || got != want {
			t.Errorf("%s: %s, %v, want %s", expression, got, ok, want)
		}
	}
}

func TestExpressionsWithoutPatterns(t *testing.T) {
	for _, expression := range []string{
		"(", "web.", "web+", "[a-z]", "(?i)web", "web^", "$web", "^$", `web\*`, "web 1", "a{3,}", `\d\d`, "[^a]", `\bweb`,
	} {
		if patterns, ok := Patterns(expression); ok {
			t.Errorf("%s became %q", expression, patterns)
		}
	}
}
