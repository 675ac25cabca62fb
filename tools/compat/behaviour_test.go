package compat

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const compatDir = "../../compat/memberlist"

// module makes a module that requires memberlist v0.7.0, with copies of some files. They import
// memberlist in the place of compat/memberlist.
func module(t *testing.T, pattern string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("%s: no files: %v", pattern, err)
	}
	for _, name := range names {
		write(t, filepath.Join(dir, filepath.Base(name)), strings.ReplaceAll(read(t, name), hearsay+"/compat/memberlist", memberlist))
	}
	write(t, filepath.Join(dir, "go.mod"), "module example.com/program\n\ngo 1.27.0\n\nrequire "+memberlist+" v0.7.0\n")
	write(t, filepath.Join(dir, "go.sum"), read(t, filepath.Join(compatDir, "go.sum")))
	return dir
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTheOriginalPassesTheBehaviourSuite makes sure that the suite, which the package's own tests
// include, says what memberlist does.
func TestTheOriginalPassesTheBehaviourSuite(t *testing.T) {
	needsLong(t)
	t.Parallel()
	out := onHearsay(t, "--on", "itself", module(t, compatDir+"/internal/behaviour/behaviour_*_test.go"), "test", "-count=1", "-timeout=3m", "-vet=off", "-v", ".")
	passed := strings.Count(out, "\n--- PASS")
	if t.Logf("%d tests pass", passed); passed < 50 || strings.Contains(out, "--- SKIP") {
		t.Errorf("tests are missing or skipped:\n%s", out)
	}
}

// outcomes runs the generated programs, and returns what each has done, by its seed.
func outcomes(t *testing.T, out string) map[string][]outcome {
	t.Helper()
	all := make(map[string][]outcome)
	for line := range strings.Lines(out) {
		if _, text, found := strings.Cut(line, "outcome "); found {
			var seed string
			var o outcome
			if _, err := fmt.Sscan(text, &seed, &o.delivered, &o.bytes, &o.blocked); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			all[seed] = append(all[seed], o)
		}
	}
	return all
}

type outcome struct{ delivered, bytes, blocked int64 }

// Both libraries draw their own random numbers, which moves the deliveries of a small program by a third. So the
// sums of all programs are compared closely, and each program loosely.
func TestGeneratedProgramsAreNoWorseOff(t *testing.T) {
	needsLong(t)
	t.Parallel()
	run := func(on ...string) map[string][]outcome {
		dir := module(t, compatDir+"/internal/behaviour/behaviour_*_test.go")
		return outcomes(t, onHearsay(t, append(on, dir, "test", "-count=1", "-vet=off", "-v", "-run=GeneratedPrograms", ".", "-programs=16")...))
	}
	original, ours := run("--on", "itself"), run()
	for i, setting := range []string{"on", "off"} {
		var sum, theirSum outcome
		for seed, theirs := range original {
			if len(ours[seed]) != 2 {
				t.Fatalf("program %s has run with %d settings", seed, len(ours[seed]))
			}
			const join = 50_000 // bytes, of TLS handshakes
			o, their := ours[seed][i], theirs[0]
			// A program that forwards pays for each further delivery. Without the old protocol, packets have larger headers.
			tenths := map[string]int64{"on": 14, "off": 17}[setting]
			most := min(their.bytes*tenths/10*max(o.delivered, their.delivered)/their.delivered, 2*their.bytes)
			if 2*o.delivered < their.delivered || o.bytes > most+join || o.blocked > their.blocked {
				t.Errorf("program %s, legacy=%s: %+v, and on the original %+v", seed, setting, o, their)
			}
			sum.delivered, sum.bytes = sum.delivered+o.delivered, sum.bytes+o.bytes
			theirSum.delivered, theirSum.bytes = theirSum.delivered+their.delivered, theirSum.bytes+their.bytes
		}
		t.Logf("legacy=%s: %+v, and on the original %+v", setting, sum, theirSum)
		if sum.delivered == 0 || sum.delivered < theirSum.delivered || 10*sum.bytes > 12*theirSum.bytes {
			t.Errorf("legacy=%s: want no fewer deliveries, and at most 1.2 times the bytes", setting)
		}
	}
}

// sideBySide runs a test of the behaviour suite on both libraries. The test logs lines of a word, a case, and a result.
// compare gets the results of each case: the original's in some runs, and ours with each setting.
func sideBySide(t *testing.T, word string, runs int, flags []string, compare func(name string, theirs []string, ours string)) {
	t.Helper()
	run := func(count int, on ...string) map[string][]string {
		dir := module(t, compatDir+"/internal/behaviour/behaviour_*_test.go")
		results := make(map[string][]string)
		for line := range strings.Lines(onHearsay(t, slices.Concat(on, []string{dir, "test", fmt.Sprint("-count=", count), "-timeout=30m", "-vet=off", "-v", "."}, flags)...)) {
			if _, text, found := strings.Cut(line, ": "+word+" "); found {
				name, result, _ := strings.Cut(strings.TrimSpace(text), " ")
				results[name] = append(results[name], result)
			}
		}
		return results
	}
	original, ours := run(runs, "--on", "itself"), run(1)
	if len(original) == 0 {
		t.Fatal("no case has run")
	}
	for _, name := range slices.Sorted(maps.Keys(original)) {
		if len(ours[name]) != 2 {
			t.Fatalf("%s has run with %d settings", name, len(ours[name]))
		}
		for _, result := range ours[name] {
			compare(name, original[name], result)
		}
	}
}

func TestGeneratedHistoriesHaveTheSameEvents(t *testing.T) {
	needsLong(t)
	t.Parallel()
	sideBySide(t, "heard", 3, []string{"-run=GeneratedHistories", "-histories=8", "-large=1"}, func(name string, theirs []string, ours string) {
		if missing, extra := differences(path.Base(name), theirs, ours); len(missing)+len(extra) > 0 {
			t.Errorf("%s: members hear %q only on the original, and %q only here", name, missing, extra)
		}
	})
}

// differences compares what members have heard in an incident, as stories such as "subject:leave,join". The original
// draws its own random numbers, so it runs several times. A story is missing if each of those runs has it, and extra if none has.
func differences(incident string, theirs []string, ours string) (missing, extra []string) {
	runsWith := make(map[string]int)
	for story := range strings.FieldsSeq(strings.Join(theirs, " ")) {
		runsWith[story]++
	}
	ourStories := strings.Fields(ours)
	for _, story := range slices.Sorted(maps.Keys(runsWith)) {
		if runsWith[story] == len(theirs) && !slices.Contains(ourStories, story) && knownDifference(incident, story) == nil {
			missing = append(missing, story)
		}
	}
	for _, story := range ourStories {
		known := knownDifference(incident, story)
		excused := known != nil && known.oursToo
		if runsWith[story] == 0 && !excused {
			extra = append(extra, story)
		}
	}
	return missing, extra
}

func knownDifference(incident, story string) *difference {
	for _, d := range byChance {
		if d.incident == incident && regexp.MustCompile("^"+d.story+"$").MatchString(story) {
			return &d
		}
	}
	return nil
}

func TestADifferenceCountsInBothDirections(t *testing.T) {
	for _, c := range []struct{ incident, theirs, ours, want string }{
		{"late-restart", "subject:leave,join | subject:leave,join conflict", "subject:leave,join", "[] []"},
		{"late-restart", "subject:leave,join | subject:leave,join", "", "[subject:leave,join] []"},
		{"late-restart", "subject:leave,join | subject:leave,join", "subject:leave,join subject:nothing", "[] [subject:nothing]"},
		{"long-stall", "c:leave,join subject:leave,join", "subject:leave,join", "[] []"},
		{"long-stall", "subject:leave,join", "c:leave,join", "[subject:leave,join] [c:leave,join]"},
		{"move-after-a-crash", "subject:leave,join", "subject:leave,join conflict", "[] []"},
		{"move-before-the-death", "subject:leave,join conflict", "subject:leave,join", "[conflict] []"},
	} {
		if got := fmt.Sprint(differences(c.incident, strings.Split(c.theirs, "|"), c.ours)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestBurstsOfUpdatesCostNoMore(t *testing.T) {
	needsLong(t)
	t.Parallel()
	sideBySide(t, "burst", 1, []string{"-run=BurstsOfUpdates", "-bursts", "-large=1"}, func(name string, theirs []string, ours string) {
		number := func(text string) int {
			n, err := strconv.Atoi(text)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		// The idle traffic that is subtracted, and memberlist's rounds, move a small figure by chance.
		nodes, _, _ := strings.Cut(name, "/")
		most := number(theirs[0]) + 500*number(nodes)
		switch {
		case strings.HasPrefix(name, nodes+"/"+nodes+"/16/"): // hearsay signs each update, and memberlist's share packets
			most += most / 4
		case strings.HasPrefix(name, "50/50/"): // the bound on an update's wait makes them level
			most += most / 10
		}
		if number(ours) > most {
			t.Errorf("%s: %s bytes, and on the original %s", name, ours, theirs[0])
		}
	})
}

var figures = flag.Bool("figures", false, "measure what small clusters gain and pay, for about 11 minutes")

// TestFigures prints a table of docs/reference/benchmarks.md. All clusters run at once, each in a network namespace.
func TestFigures(t *testing.T) {
	if !*figures {
		t.Skip("a measurement: -figures")
	}
	build := func(on ...string) string {
		binary := filepath.Join(t.TempDir(), "suite")
		onHearsay(t, append(on, module(t, compatDir+"/internal/behaviour/behaviour_*_test.go"), "test", "-c", "-vet=off", "-o", binary, ".")...)
		return binary
	}
	ours := build()
	var running sync.WaitGroup
	defer running.Wait()
	for legacy, binary := range map[string]string{"original": build("--on", "itself"), "on": ours, "off": ours} {
		for _, nodes := range []string{"5", "10"} {
			running.Go(func() {
				cmd := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-c", `ip link set lo up && exec "$0" "$@"`,
					binary, "-test.v", "-test.timeout=20m", "-test.run=Figures", "-figures="+nodes)
				cmd.Env = append(os.Environ(), "HEARSAY_MEMBERLIST_LEGACY="+legacy)
				out, err := cmd.CombinedOutput()
				t.Logf("%s nodes, %s:\n%s", nodes, legacy, out)
				if err != nil {
					t.Error(err)
				}
			})
		}
	}
}
