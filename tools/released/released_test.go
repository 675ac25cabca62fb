// Package released runs the tests of a release, as they were then, on today's code. Today's own tests
// can be edited to fit a change that breaks programs; these cannot.
//
//	go test ./released                         the last release
//	go test ./released -release 22380f5 -e2e   another one, and also its end-to-end tests
//
// A test may fail only if testdata/corrections.txt names it, with the wrong result that it expects. Of a
// script that table names single lines, so that the rest of it still counts.
package released

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	release = flag.String("release", "", "the commit of the release; default: the last")
	withE2E = flag.Bool("e2e", false, "also run the end-to-end tests, which need root, ip and nft")
)

// suite is a package of tests that see hearsay as its users do.
type suite struct {
	name    string
	dir     string   // in which command runs
	command []string // go test with its package, to which flags are added
	env     []string
}

func TestTheTestsOfAReleasePass(t *testing.T) {
	name, source := unpack(t)
	today, folders := graft(t, source), layoutOf(source)
	suites := []suite{
		{name: "apitest", dir: today, command: []string{"go", "test", "./" + folders.api}},
		{name: "behaviour", dir: today, command: []string{"tools/checkout", "compat/memberlist", "test", "./internal/behaviour"}},
		{name: "scripts", dir: source, command: []string{"go", "test", "./cmd/hearsay", "-run=^TestScripts$"}},
	}
	if *withE2E { // its rolling upgrade unpacks a release
		history := strings.TrimSpace(run(t, checkout, "git", "rev-parse", "--absolute-git-dir"))
		suites = append(suites, suite{name: "e2e", dir: today, command: []string{"go", "test", "./" + folders.e2e, "-tags=e2e"}, env: []string{"GIT_DIR=" + history}})
	}
	redirectScripts(t, source, today)
	corrected := readTable(t, "corrections.txt", name)
	prepareScripts(t, source, readTable(t, "exit-codes.txt", name), corrected["line"])
	for _, s := range suites {
		t.Run(s.name, func(t *testing.T) {
			if s.name != "e2e" {
				t.Parallel()
			}
			s.check(t, corrected[s.name])
		})
	}
}

// check requires that the corrected tests fail, and all others pass. The former run one by one, since a
// failure may end the program.
func (s suite) check(t *testing.T, corrected []string) {
	patterns := []string{"^$"}
	for _, test := range corrected {
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
		patterns = append(patterns, pattern)
		t.Run(test, func(t *testing.T) {
			t.Parallel()
			if out, _ := s.run(t, "-run="+pattern); !strings.Contains(out, "--- FAIL: "+test+" ") {
				t.Errorf("it does not fail, so corrections.txt must not name it:\n%s", out)
			}
		})
	}
	out, err := s.run(t, "-skip="+strings.Join(patterns, "|"))
	passed := strings.Count(out, "--- PASS: ")
	t.Logf("%d tests pass, and %d expect a wrong result", passed, len(corrected))
	if err != nil || passed == 0 {
		t.Errorf("programs of the release would break: %v\n%s", err, failures(out))
	}
}

// failures returns the last lines before each failure and before the end of the output of go test -v.
func failures(out string) string {
	const context = 25
	lines := withoutPassed(out)
	var shown []string
	next := 0
	for i, line := range lines {
		end := i + 1
		if strings.HasPrefix(line, "panic:") { // a timeout lists the running tests afterwards
			end = min(end+context, len(lines))
		} else if !strings.Contains(line, "FAIL") && end < len(lines) {
			continue
		}
		if end > next {
			shown, next = append(shown, lines[max(i-context, next):end]...), end
		}
	}
	return strings.Join(shown, "\n")
}

// withoutPassed returns the lines of go test -v, except for the logs of tests that have passed. Tests that run side by
// side would otherwise push the cause of a failure far away from its result.
func withoutPassed(out string) (lines []string) {
	hasPassed := false
	for line := range strings.SplitSeq(out, "\n") {
		if match := testSwitch.FindStringSubmatch(line); match != nil {
			hasPassed = strings.Contains(out, "--- PASS: "+match[1]+" ") && !strings.Contains(out, "--- FAIL: "+match[1]+" ")
			continue
		}
		isPassedLog := hasPassed && strings.HasPrefix(line, " ") && !strings.Contains(line, "--- FAIL")
		if !isPassedLog && !routine.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

var (
	// testSwitch matches the line with which go test -v names the test whose log follows.
	testSwitch = regexp.MustCompile(`^=== (?:RUN|PAUSE|CONT|NAME) +(\S*)`)
	routine    = regexp.MustCompile(`^ *--- (PASS|SKIP): `)
)

func TestAFailureIsShownWithItsCause(t *testing.T) {
	out := "=== RUN   TestA\n    a_test.go:1: the cause\n=== NAME  TestB\n" + strings.Repeat("    b_test.go:1: noise\n", 100) +
		"--- PASS: TestB (1s)\n--- FAIL: TestA (1s)\nFAIL"
	if got, want := failures(out), "    a_test.go:1: the cause\n--- FAIL: TestA (1s)\nFAIL"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (s suite) run(t *testing.T, filter string) (string, error) {
	flags := []string{filter, "-count=1", "-trimpath", "-vet=off", "-v", "-parallel=4", "-timeout=14m"}
	cmd := exec.CommandContext(t.Context(), s.command[0], slices.Concat(s.command[1:], flags)...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), s.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// readTable returns the last words of the rows "RELEASE KEY WORD" of a release, by their keys. Each
// paragraph of the file must begin with a comment, which gives the reason.
func readTable(t *testing.T, file, release string) map[string][]string {
	t.Helper()
	rows, hasReason := make(map[string][]string), false
	for line := range strings.Lines(read(t, filepath.Join("testdata", file))) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] == "#":
			hasReason = len(words) > 0
		case len(words) != 3 || !hasReason:
			t.Fatalf("%s: want three words below a comment: %s", file, line)
		case words[0] == release:
			rows[words[1]] = append(rows[words[1]], words[2])
		}
	}
	return rows
}
