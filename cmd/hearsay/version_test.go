package main

import (
	"os"
	"strings"
	"testing"
)

func TestEveryBuildHasTheNumberOfARelease(t *testing.T) {
	number := strings.TrimSpace(next)
	for built, want := range map[string]string{
		"(devel)": "v" + number + "-dev",
		"v0.0.0-20261220071812-20e575e3003c+dirty": "v" + number + "-dev.0.20261220071812-20e575e3003c+dirty",
		"v1.2.3": "v1.2.3",
	} {
		if got := numbered(built); got != want {
			t.Errorf("%s: %s, want %s", built, got, want)
		}
	}
	for file, want := range map[string]string{
		"deploy/kubernetes/hearsay/Chart.yaml": "\nversion: " + number + "\n",
		"docs/upgrade.md":                      " to " + strings.TrimSuffix(number, ".0") + " one node at a time",
	} {
		if text, err := os.ReadFile("../../" + file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v", file, want, err)
		}
	}
}
