package monitoring

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite alerts.yml from alerts.in.yml")

const (
	// names is the one recorded series that rules read at the present time. It remembers agents that cannot be scraped.
	names = "hearsay:agent"
	// oneName is how they join it: under vmalert the former name of a target lingers for minutes, and a join with both fails.
	oneName = "topk by (job, instance) (1, " + names + ")"
	// queryMax is the longest query that VictoriaMetrics takes by default.
	queryMax = 16 << 10
)

var (
	// rule matches the first line of a rule, its name, and its expression on one line or in a block.
	rule = regexp.MustCompile(`(?m)^( {6}- (?:record|alert): (\S+)\n) {8}expr: \|?(.*\n(?: {10}.*\n)*)`)
	// reference matches a recorded series, its selector, and the beginning of a range or of a filter.
	reference = regexp.MustCompile(`(hearsay:\w+)(\{[^}]*\})?(\[| and )?`)
)

// generate replaces each reference to a recording rule by its expression.
func generate(t *testing.T, source string) string {
	t.Helper()
	recorded := map[string]string{names: oneName}
	inline := func(text string) string {
		m := reference.FindStringSubmatch(text)
		name, selector, next := m[1], m[2], m[3]
		switch {
		case next == "[", name == names && next == " and ": // a filter bears two names, and topk is costly
			return text
		case name == "hearsay:problem":
			return strings.Replace(recorded[name], "hearsay_problem", "hearsay_problem"+selector, 1) + next
		case recorded[name] == "" || selector != "":
			t.Errorf("%s is not recorded before, or cannot have a selector", text)
		}
		return recorded[name] + next
	}
	_, source, _ = strings.Cut(source, "---\n")
	return "# Generated from alerts.in.yml, which is easier to read. DO NOT EDIT.\n#\n" + rule.ReplaceAllStringFunc(source, func(text string) string {
		m := rule.FindStringSubmatch(text)
		head, name, expr := m[1], m[2], strings.TrimSpace(reference.ReplaceAllStringFunc(m[3], inline))
		if name != names {
			recorded[name] = "(" + strings.Join(strings.Fields(expr), " ") + ")"
		}
		if len(expr) > queryMax {
			t.Errorf("%s has %d bytes", name, len(expr))
		}
		return head + "        expr: |\n          " + expr + "\n"
	})
}

func TestGeneratedRulesAreCurrent(t *testing.T) {
	source, err := os.ReadFile("alerts.in.yml")
	if err != nil {
		t.Fatal(err)
	}
	want := generate(t, string(source))
	if found, all := len(rule.FindAllString(want, -1)), strings.Count(want, "expr:"); found != all {
		t.Errorf("only %d of %d rules have their expression right after their name", found, all)
	}
	if *update {
		if err := os.WriteFile("alerts.yml", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile("alerts.yml"); err != nil || string(got) != want {
		t.Errorf("alerts.yml is out of date (%v): run this test with -update", err)
	}
}
