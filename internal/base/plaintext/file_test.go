package plaintext

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFilesAreReadInAnyFormThatEditorsSave(t *testing.T) {
	file := filepath.Join(t.TempDir(), "text")
	for saved, want := range map[string]string{
		"at 1s\n":                   "at 1s\n",
		"\xef\xbb\xbfat 1s\r\n":     "at 1s\n",
		"\xff\xfea\x00\r\x00\n\x00": "a\n",
		"\xfe\xff\x00a\x00\n":       "a\n",
		"":                          "",
	} {
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadFile(file); err != nil || got != want {
			t.Errorf("%q is read as %q, %v; want %q", saved, got, err, want)
		}
	}
	if err := os.WriteFile(file, []byte("# caf\xe9\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFile(file); !errors.Is(err, ErrEncoding) || !strings.Contains(err.Error(), file) {
		t.Errorf("a file in Latin-1: %v", err)
	}
	if _, err := ReadFile(file + "2"); !os.IsNotExist(err) {
		t.Errorf("a file that is not there: %v", err)
	}
}
