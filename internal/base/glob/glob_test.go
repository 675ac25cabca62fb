package glob

import "testing"

func TestMatch(t *testing.T) {
	for pattern, texts := range map[string]map[string]bool{
		"":        {"": true, "a": false},
		"*":       {"": true, "anything": true},
		"web*":    {"web": true, "web1": true, "we": false, "aweb": false},
		"*-eu":    {"web-eu": true, "-eu": true, "web-eu1": false},
		"a*b*c":   {"abc": true, "aXbYc": true, "abcbc": true, "acb": false},
		"a**b":    {"ab": true, "aXb": true},
		"node1":   {"node1": true, "node11": false},
		"*a*a*a*": {"aaa": true, "aa": false},
	} {
		for text, want := range texts {
			if Match(pattern, text) != want {
				t.Errorf("Match(%q, %q) is not %v", pattern, text, want)
			}
		}
	}
}

func FuzzMatch(f *testing.F) {
	f.Add("web*", "web1")
	f.Add("*a*b", "aXb")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if len(pattern) > 50 || len(text) > 50 {
			return
		}
		if got, want := Match(pattern, text), slowMatch(pattern, text); got != want {
			t.Fatalf("Match(%q, %q) = %v, want %v", pattern, text, got, want)
		}
	})
}

// slowMatch follows the definition.
func slowMatch(pattern, text string) bool {
	// reach[j]: the pattern so far matches the first j bytes of the text.
	reach := make([]bool, len(text)+1)
	reach[0] = true
	for i := range len(pattern) {
		next := make([]bool, len(text)+1)
		for j := range next {
			if pattern[i] == '*' {
				next[j] = reach[j] || j > 0 && next[j-1]
			} else {
				next[j] = j > 0 && reach[j-1] && text[j-1] == pattern[i]
			}
		}
		reach = next
	}
	return reach[len(text)]
}
