package detector

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// The faults that a test can ask of a child process.
const (
	failing = "fail in a bubble"
	leaking = "leave a goroutine behind"
)

// TestMain lets the test binary stand in for the program that starts children.
func TestMain(m *testing.M) {
	switch last := os.Args[len(os.Args)-1]; {
	case harness.IsChild():
		harness.Main(Workload())
	case last == failing:
		inBubble(func(t *testing.T) { t.Fatal("as asked") })
	case last == leaking:
		inBubble(func(*testing.T) { go func() { select {} }() })
	}
	os.Exit(m.Run())
}

func TestOneCommandMeasuresBoth(t *testing.T) {
	var table strings.Builder
	if err := harness.Run(t.Context(), []harness.Workload{Workload()}, strings.Fields("detector -cases storm,alone -nodes 6 -runs 2"), &table, io.Discard); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`storm, 6 nodes .*\n.*\n\| runs \| 2 \| 2 \|\n\| full views \(s\) \| \d[^|n]* \| \d[^|n]* \|`,
		`alone 45s, 6 nodes .*\n.*\n\| runs \| 2 \| 2 \|`,
	} {
		if !regexp.MustCompile(want).MatchString(table.String()) {
			t.Errorf("no %s in\n%s", want, &table)
		}
	}
}

func TestVariantsSelectStrengthsOfAFault(t *testing.T) {
	var table strings.Builder
	run := func(variants string) error {
		args := strings.Fields("detector -cases storm,alone,loss -systems hearsay -nodes 6 -runs 1 -variants " + variants)
		return harness.Run(t.Context(), []harness.Workload{Workload()}, args, &table, io.Discard)
	}
	if err := run("45s,30%"); err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`[^|]*, 6 nodes`).FindAllString(table.String(), -1)
	if want := " storm, 6 nodes alone 45s, 6 nodes loss 30 %, 6 nodes"; strings.Join(got, "") != want {
		t.Errorf("got the tables %q, want %q", got, want)
	}
	if err := run("31%"); err == nil || !strings.Contains(err.Error(), "30%") {
		t.Errorf("an unknown variant: got %v, want a list of the known ones", err)
	}
}

// A trial that fails, or leaves a goroutine of memberlist behind, fails its
// process, says why, and prints no figures.
func TestAFailedBubbleFailsItsProcess(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for what, want := range map[string]string{failing: "as asked", leaking: "blocked goroutines remain"} {
		var stdout, stderr bytes.Buffer
		child := exec.CommandContext(t.Context(), self, what)
		child.Stdout, child.Stderr = &stdout, &stderr
		var exit *exec.ExitError
		if err := child.Run(); !errors.As(err, &exit) || exit.ExitCode() <= 0 {
			t.Errorf("%s: %v", what, err)
		}
		if stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: %s, and %s", what, stdout.String(), stderr.String())
		}
	}
}
