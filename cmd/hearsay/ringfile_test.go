package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent"
)

// Each step prints the command for the next one, until the file holds only the new key.
func TestAKeyFileIsChangedInTheStepsThatArePrinted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "secret")
	if _, err := agent.Init(dir); err != nil {
		t.Fatal(err)
	}
	before, err := ringIn(dir).list()
	if err != nil {
		t.Fatal(err)
	}
	id, err := ringIn(dir).install("")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := ringIn(dir).install(id); err != nil || again != id {
		t.Errorf("install of the key again: %s, %v", again, err)
	}
	if _, err := ringIn(dir).install("00000000"); err == nil {
		t.Error("an unknown key was installed")
	}
	if got := ringIn(dir).next(id); !strings.Contains(got, "hearsay keys use "+id+" --dir ") {
		t.Errorf("after install: %q", got)
	}
	if err := ringIn(dir).use(id); err != nil {
		t.Fatal(err)
	}
	if got := ringIn(dir).next(id); !strings.Contains(got, "hearsay keys remove "+before[0].ID+" --dir ") {
		t.Errorf("after use: %q", got)
	}
	if err := ringIn(dir).remove(before[0].ID); err != nil {
		t.Fatal(err)
	}
	if got := ringIn(dir).next(before[0].ID); strings.Contains(got, "hearsay keys") {
		t.Errorf("after remove: %q", got)
	}
}
