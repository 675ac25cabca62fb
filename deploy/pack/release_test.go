package pack

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// TestAnotherFolderGivesTheSameBytes checks that a build is reproducible, so that anybody with
// the commit can check what was published.
func TestAnotherFolderGivesTheSameBytes(t *testing.T) {
	t.Parallel()
	checkout := filepath.Join("..", "..")
	commit, err := CommitOf(t.Context(), checkout)
	if err != nil {
		t.Fatal(err)
	}
	copied := t.TempDir()
	files := exec.Command("sh", "-c", `git ls-files -z | tar -c --null --files-from=- | tar -x -C "$0"`, copied)
	files.Dir = checkout
	if text, err := files.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	var sums [2][]byte
	for i, source := range []string{checkout, copied} {
		program, err := Build(t.Context(), source, commit, t.TempDir(), "linux/"+runtime.GOARCH)
		if err != nil {
			t.Fatal(err)
		}
		out := filepath.Join(t.TempDir(), "dist")
		if err := Pack(t.Context(), source, out, []Program{program}); err != nil {
			t.Fatal(err)
		}
		if sums[i], err = os.ReadFile(filepath.Join(out, Sums)); err != nil {
			t.Fatal(err)
		}
	}
	if len(bytes.Split(sums[0], []byte("\n"))) != 6 || !bytes.Equal(sums[0], sums[1]) {
		t.Errorf("two runs make\n%s\nand\n%s\nwant five equal files", sums[0], sums[1])
	}
}

func TestVersionsSortAsReleasesDo(t *testing.T) {
	for version, want := range map[string][3]string{
		"1.2.3": {"1.2.3"},
		"0.0.0-20261220101010-58a7e58216f7+dirty": {"0.0.0", "20261220101010.58a7e58216f7", "dirty"},
		"1.2.4-0.20261220101010-58a7e58216f7":     {"1.2.4", "0.20261220101010.58a7e58216f7"},
	} {
		release, before, metadata := versionParts(version)
		if got := [3]string{release, before, metadata}; got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
}

func TestSomePlatformsCanBeChosen(t *testing.T) {
	for list, want := range map[string]int{"": len(Platforms), "linux/arm64": 1, "linux/arm64, darwin/arm64 linux/arm64": 2, "linux": 0} {
		if got, err := PlatformsIn(list); len(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %v, %v; want %d platforms", list, got, err, want)
		}
	}
}
