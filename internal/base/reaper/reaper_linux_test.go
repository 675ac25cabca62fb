package reaper

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var reaping sync.Once

func TestOrphansAreCollectedAndCommandsKeepTheirExitCodes(t *testing.T) {
	// A subreaper inherits orphans as process 1 does, and needs no privileges.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Skip(err)
	}
	reaping.Do(func() { go reap() })
	var all sync.WaitGroup
	for code := 1; code <= 20; code++ {
		all.Go(func() {
			var out strings.Builder
			cmd := exec.Command("sh", "-c", `sleep 0.05 >/dev/null & echo $!; exit $0`, strconv.Itoa(code))
			cmd.Stdout = &out
			err := Run(cmd)
			if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != code {
				t.Errorf("%v, want exit code %d", err, code)
			}
			orphan, err := strconv.Atoi(strings.TrimSpace(out.String()))
			if err != nil {
				t.Error(err)
				return
			}
			poll := time.Tick(10 * time.Millisecond) // nothing announces that a zombie is gone
			for deadline := time.Now().Add(time.Minute); unix.Kill(orphan, 0) == nil; <-poll {
				if time.Now().After(deadline) {
					t.Errorf("process %d stays a zombie", orphan)
					return
				}
			}
		})
	}
	all.Wait()
}
