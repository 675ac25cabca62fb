package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/bench/internal/command"
)

func TestKeptTrialsAreNotMadeAgain(t *testing.T) {
	name := filepath.Join(t.TempDir(), "trials")
	measured := func(trials, made string) string {
		t.Helper()
		var stdout, stderr bytes.Buffer
		args := []string{"-rows", "storm", "-nodes", "4", "-systems", sysHearsay, "-keep", name, "-trials", trials}
		if code := run(t.Context(), args, &stdout, &stderr); code != command.Done {
			t.Fatalf("exit code %d: %s", code, stderr.String())
		}
		if !strings.Contains(stderr.String(), made+" trials took") {
			t.Errorf("want %s trials made: %s", made, stderr.String())
		}
		return stdout.String()
	}
	measured("2", "2")
	if first, again := measured("3", "1"), measured("3", "0"); first != again {
		t.Errorf("the second run printed %s, want %s", again, first)
	}
	if err := os.WriteFile(name, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := run(t.Context(), []string{"-rows", "storm", "-keep", name}, &out, &out); code != command.Failed {
		t.Errorf("exit code %d for a file with a truncated trial, want a failure", code)
	}
}
