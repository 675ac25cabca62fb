package core_test

import (
	"regexp"
	"strings"

	"github.com/cockroachdb/datadriven"
)

// expect: each line below it must appear in what was said since the last expect, in this
// order. A line that begins with "never" must not appear at all. Lines are parts of what
// was said; * stands for any text within a line.
func (k *talk) expect(d *datadriven.TestData) {
	all := string(k.heard)
	rest := all
	for line := range strings.Lines(d.Input) {
		line = strings.TrimSpace(line)
		if unwanted, never := strings.CutPrefix(line, "never "); never {
			if found := pattern(unwanted).FindString(all); found != "" {
				k.t.Fatalf("%s: the output contains %q, but must not", d.Pos, found)
			}
			continue
		}
		at := pattern(line).FindStringIndex(rest)
		if at == nil {
			k.t.Fatalf("%s: the output lacks %q at the expected position:\n%s", d.Pos, line, all)
		}
		rest = rest[at[1]:]
	}
	k.heard = k.heard[:0]
	k.say("as told")
}

// pattern returns an expression for a line of expect.
func pattern(line string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(line), `\*`, `.*`))
}
