package atomicfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/powercut"
)

func TestAWrittenFileSurvivesAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	path := filepath.Join(disk.Dir, "file")
	survives := func(want string, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(disk.Cut(), "file")); string(got) != want {
			t.Errorf("the file has %q, want %q: %v", got, want, err)
		}
	}
	survives("first", WriteText(path, []byte("first")))
	survives("second", Write(path, func(draft *os.File) error {
		_, err := draft.WriteString("second")
		return err
	}))
}
