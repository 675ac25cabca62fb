package drawn

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var (
	programs = flag.Uint64("programs", 0, "how many programs to compare; it needs the commit of the last release")
	first    = flag.Uint64("first", 1, "the number of the first program")
	runsMax  = flag.Int("runs", 96, "how often a program is played at most")
)

func TestReadsAreAsRightAsInTheLastRelease(t *testing.T) {
	if *programs == 0 {
		t.Skip("it needs -programs")
	}
	today, err := os.Executable()
	must(t, err)
	release := buildPlayer(t, releases.Last(t))
	for number := *first; number < *first+*programs; number++ {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			t.Parallel()
			report(t, number, compare(draw(number), playerOf(t, today), playerOf(t, release), *runsMax))
		})
	}
}

func report(t *testing.T, number uint64, suspects []suspect) {
	t.Helper()
	for _, s := range suspects {
		t.Logf("step %d, %s: wrong in %d of %d runs, and in none of the release: %s", s.Read.Step, s.Read.What, s.wrong, s.runs, s.Got)
	}
	if len(suspects) > 0 && suspects[0].wrong >= proof {
		p := draw(number)
		p.Steps = p.Steps[:suspects[0].Read.Step+1]
		t.Errorf("worse than the last release: go test ./internal/lab/drawn -programs 1 -first %d -runs %d\n%s", number, *runsMax, p)
	}
}

// buildPlayer builds the player in the source of a release.
func buildPlayer(t *testing.T, release string) string {
	t.Helper()
	source := t.TempDir()
	dir, binary := filepath.Join(source, "player"), filepath.Join(source, release+".test")
	output(t, exec.CommandContext(t.Context(), "../../../tools/release", source, release))
	must(t, os.Mkdir(dir, 0o700))
	for _, file := range []string{"program_test.go", "network_test.go", "play_test.go"} {
		text, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, file), text, 0o600))
	}
	output(t, exec.CommandContext(t.Context(), "go", "-C", dir, "test", "-c", "-trimpath", "-vet=off", "-o", binary))
	return binary
}

func playerOf(t *testing.T, binary string) player {
	return func(j job) (mistakes []mistake) {
		text, err := json.Marshal(j)
		must(t, err)
		cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestPlayer$", "-player")
		cmd.Stdin, cmd.Env = bytes.NewReader(text), append(os.Environ(), "GOMAXPROCS=1", "GOGC=400")
		must(t, json.NewDecoder(bytes.NewReader(output(t, cmd))).Decode(&mistakes))
		return mistakes
	}
}

func output(t *testing.T, cmd *exec.Cmd) []byte {
	t.Helper()
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return out
}
