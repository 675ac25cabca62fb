package configfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
)

func TestKeysHaveNoCase(t *testing.T) {
	for text, want := range map[string]string{
		`Name = "a"`:                   "map[name:a] <nil>",
		"name = \"a\"\n\nName = \"b\"": `x.toml:3: Name: key name is already defined in line 1`,
		"JOIN = []\njoin = [\"a\"]":    `x.toml:2: join: key join is already defined in line 1`,
		`join = [{a = 1, a = 2}]`:      `x.toml:1: join: want a list of strings`,
		`Network = "far"`:              `x.toml:1: Network "far": want one of lan, wan, local`,
	} {
		if got := fmt.Sprintln(Parse("x.toml", []byte(text))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestAFileFullOfMistakesGetsAShortError(t *testing.T) {
	for _, text := range []string{strings.Repeat("x = 1\n", 100_000), "join = [" + strings.Repeat(`"a:b:c",`, 10_000) + "]"} {
		if _, err := Parse("x.toml", []byte(text)); strings.Count(fmt.Sprint(err), "x.toml") != errorsMax {
			t.Errorf("%.20s: %.300v", text, err)
		}
	}
}

func TestEachRuleThatASettingNamesExists(t *testing.T) {
	for _, s := range setting.All() {
		if s.Check() != "" && ruleOf(s) == nil {
			t.Errorf("%s: there is no rule %s", s.Name, s.Check())
		}
	}
}
