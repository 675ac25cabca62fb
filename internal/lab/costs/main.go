// Command costs compares what clusters cost with the figures of the last release. Run it as tools/costs.
// cells.txt explains the names of cells, and figures.go the figures.
//
// Package play measures one run. player.go and patches.go build that for a commit, figures.go and judge.go compare
// runs, table.go keeps the files, history.go checks their changes, and commands.go puts these together.
//
// # Design
//
// The table measures complete nodes. The simulator would be faster, but would miss the costs of TCP streams, the disk and
// the drivers. The table stores limits instead of exact figures, because every protocol change reshuffles the random
// numbers, and nobody would read the diff. A check counts the runs above a limit instead of comparing medians, because a
// duration often has two typical values, with and without a retry, and its median jumps between them by chance.
//
// The limits are those of the last release. A comparison with the previous commit would let small regressions add up,
// and the best figure of any release would need a permanent exception for each accepted trade-off.
//
// # What the table does not detect
//
//   - An increase that stays within the limit or affects few seeds, and the loss of an improvement whose rows were not lowered.
//   - A wrong result that a cell's first three runs miss, or that occurs in fewer than four of its 15 runs.
//   - Costs with more than 120 nodes or mixed releases, and those of operations, zones and tcp outside their few small cells.
//   - CPU time, allocations, peak heap size, and the size and duration of disk writes.
//   - Costs of the agent, of packages that build on a node, of real sockets and DNS, and of features that no cell uses.
//   - Costs of slow subscribers, of a crash with unsaved data, and of a path that fails one way or between two nodes only.
//   - Periodic work with a longer interval than the measurement, and an increase in a duration that already exceeded 90 s.
//   - Effects of TCP congestion control, and of timers that fire late on a busy CPU.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
)

const usage = `usage: tools/costs COMMAND [FLAGS] [ARGUMENTS]

  check                      fail if a figure is worse than the table allows
  show CELL [COMMIT...]      print the figures of any cell: the table's, today's, and those of commits
  draw SEED COUNT COMMIT     compare today's code with a commit on random cells
  record                     enter the figures of the last release
  accept REASON FIGURE...    enter today's worse values, with the reason beside them

`

var (
	pattern    = flag.String("cells", "", "only the cells that match this regular `expression`")
	long       = flag.Bool("long", false, "also the cells that are marked as long")
	jobs       = flag.Int("jobs", runtime.GOMAXPROCS(0), "how many cells are played at a time")
	fresh      = flag.Bool("fresh", false, "use no cached results")
	seedOffset = flag.Int("seed", 0, "add this to all random seeds")
)

var errUsage = errors.New("unknown command, or wrong arguments")

func main() {
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := run(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "costs:", err)
		if errors.Is(err, errUsage) {
			flag.Usage()
		}
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 || flag.CommandLine.Parse(args[1:]) != nil {
		return errUsage
	}
	command, args := args[0], flag.Args()
	s, err := newSession()
	if err != nil {
		return err
	}
	defer remove(s.scratch)
	switch {
	case command == "check" && len(args) == 0:
		return s.check()
	case command == "show" && len(args) >= 1:
		return s.show(args[0], args[1:])
	case command == "draw" && len(args) == 3:
		return s.draw(args[0], args[1], args[2])
	case command == "record" && len(args) == 0:
		return s.record()
	case command == "accept" && len(args) >= 2:
		return s.accept(args[0], args[1:])
	}
	return errUsage
}

// session is what the commands work on.
type session struct {
	table   *table
	cells   []string // that the flags select
	scratch string
	drawn   bool // the cells are not those of the table
}

// player returns the player of a commit; "" means the working tree.
func (s *session) player(commit string) (player, error) {
	p, err := newPlayer(s.scratch, commit)
	if s.drawn {
		p = p.withStart()
	}
	return p, err
}

func newSession() (*session, error) {
	selects, err := regexp.Compile(*pattern)
	if err != nil {
		return nil, err
	}
	t, err := readTable(os.ReadFile)
	if err != nil {
		return nil, err
	}
	s := &session{table: t}
	for _, name := range t.cells {
		inStep := *long || !t.long[name]
		if name == *pattern || (inStep && selects.MatchString(name)) {
			s.cells = append(s.cells, name)
		}
	}
	if len(s.cells) == 0 {
		return nil, fmt.Errorf("no cell matches %q; the large ones need -long", *pattern)
	}
	s.scratch, err = os.MkdirTemp("", "costs")
	return s, err
}
