//go:build e2e && linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/tempdir"
)

// binary is the program under test; others, of earlier releases, are in its folder.
var binary string

func TestMain(m *testing.M) {
	tempdir.UseDisk()
	os.Exit(run(m))
}

// run builds the program, runs the tests and looks for processes that they left.
func run(m *testing.M) (code int) {
	dir, err := os.MkdirTemp("", "hearsay-e2e-")
	if err != nil {
		return complain(err)
	}
	defer func() {
		if err := os.RemoveAll(dir); err != nil {
			code = complain(err)
		}
	}()
	binary = filepath.Join(dir, "hearsay")
	if err := launch.Build(context.Background(), "../..", binary); err != nil {
		return complain(err)
	}
	code = m.Run()
	fmt.Print(failedLogs.String())
	left, err := strays()
	if err != nil {
		return complain(err)
	}
	if len(left) > 0 {
		return complain(fmt.Errorf("processes left behind: %v", left))
	}
	return code
}

func complain(err error) int {
	fmt.Fprintln(os.Stderr, "e2e:", err)
	return 1
}

// strays lists the processes that run a program from the folder of the program under
// test. Only this test run uses that folder.
func strays() (pids []int, err error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue // not a process
		}
		// A process may have ended since the listing.
		if path, err := os.Readlink(filepath.Join("/proc", e.Name(), "exe")); err == nil &&
			filepath.Dir(path) == filepath.Dir(binary) {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}
