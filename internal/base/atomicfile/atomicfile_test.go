package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"
)

func TestAWriteRemovesAbandonedDraftsAndNothingElse(t *testing.T) {
	dir := t.TempDir()
	old := time.Now().Add(-abandonedAfter - time.Hour)
	for _, name := range []string{".monday-123" + draftSuffix, ".monday-notes", "monday" + draftSuffix} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(filepath.Join(dir, name), old, old); err != nil {
			t.Fatal(err)
		}
	}
	err := Write(filepath.Join(dir, "tuesday"), func(*os.File) error {
		return WriteText(filepath.Join(dir, "wednesday"), nil) // while the draft of tuesday is in use
	})
	if err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if want := []string{".monday-notes", "monday" + draftSuffix, "tuesday", "wednesday"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("%v, %v; want %v", names, err, want)
	}
}

// On a share, nothing but its age may show that another host is writing a draft.
func TestAWriteLeavesTheDraftOfAnotherHost(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(dir, ".host2-123"+draftSuffix)
	if err := os.WriteFile(other, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := WriteText(filepath.Join(dir, "host1"), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(other); err != nil {
		t.Error(err)
	}
}

func TestAFailedWriteLeavesTheOldFileAndNoDraft(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "backup")
	if err := WriteText(path, []byte("old")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		outcome error
		want    string
	}{{os.ErrDeadlineExceeded, "old"}, {nil, "new"}} {
		err := Write(path, func(draft *os.File) error {
			_, err := draft.WriteString("new")
			return errors.Join(err, c.outcome)
		})
		if !errors.Is(err, c.outcome) {
			t.Fatalf("%v, want %v", err, c.outcome)
		}
		entries, errList := os.ReadDir(dir)
		text, errRead := os.ReadFile(path)
		info, errStat := os.Stat(path)
		err = errors.Join(errList, errRead, errStat)
		if err != nil || len(entries) != 1 || string(text) != c.want || runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Fatalf("%v with %q, %v; want only a private backup with %q", entries, text, err, c.want)
		}
	}
}
