package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// What the directory has while fill runs is what a killed process leaves.
func TestAnUnfinishedWriteLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	probe, err := os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
	if err != nil {
		t.Skip("the file system has no unnamed files:", err)
	}
	defer probe.Close()
	path := filepath.Join(dir, "backup")
	if err := WriteText(path, []byte("old")); err != nil {
		t.Fatal(err)
	}
	want := func(content string) {
		t.Helper()
		entries, errList := os.ReadDir(dir)
		text, errRead := os.ReadFile(path)
		info, errStat := os.Stat(path)
		if err := errors.Join(errList, errRead, errStat); err != nil || len(entries) != 1 || string(text) != content || info.Mode() != 0o600 {
			t.Fatalf("%v with %q, %v; want only a private backup with %q", entries, text, err, content)
		}
	}
	write := func(outcome error) {
		err := Write(path, func(draft *os.File) error {
			_, err := draft.WriteString("new")
			want("old")
			return errors.Join(err, outcome)
		})
		if !errors.Is(err, outcome) {
			t.Fatalf("%v, want %v", err, outcome)
		}
	}
	write(os.ErrDeadlineExceeded)
	want("old")
	write(nil)
	want("new")
}
