package drawn

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// binding reports whether today's code must be as right as a release in a step.
type binding func(release string, step int) bool

// mergesStrangers is the release that took any node at the address of a suspect into the cluster. That
// made reads right, but it also merged clusters by accident, and was corrected.
const mergesStrangers = "3ce7098"

// bindingOf returns the binding for a program.
func bindingOf(t *testing.T, number uint64) binding {
	t.Helper()
	rows, stranger := readCorrections(t), firstStranger(draw(number))
	return func(release string, step int) bool {
		if release == mergesStrangers && step > stranger {
			return false
		}
		return !slices.Contains(rows, fmt.Sprintf("%s %d %d", release, number, step))
	}
}

// firstStranger returns the first step in which a node that knows nobody starts at the address of a crashed one, which a
// running node may still list. If there is none, it returns the number of steps.
func firstStranger(p program) int {
	running, hasState := make(map[int]bool), make(map[int]bool)
	missed := make(map[int]bool) // it has crashed, and some node has run ever since
	for i, s := range p.Steps {
		switch s.Verb {
		case verbStart:
			hasSeed := slices.ContainsFunc(p.Nodes[s.Node].Seeds, func(seed int) bool { return running[seed] })
			if missed[s.Node] && !hasState[s.Node] && !hasSeed {
				return i
			}
			running[s.Node] = true
			hasState[s.Node] = p.Nodes[s.Node].Disk
		case verbClose, verbLeave:
			delete(running, s.Node)
			missed[s.Node] = missed[s.Node] || s.Verb == verbClose
			if len(running) == 0 {
				clear(missed)
			}
		case verbWipe:
			hasState[s.Node] = false
		default:
		}
	}
	return len(p.Steps)
}

func readCorrections(t *testing.T) (rows []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/corrections.txt")
	must(t, err)
	hasReason := false
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] == "#":
			hasReason = len(words) > 0
		case len(words) != 3 || !hasReason:
			t.Fatalf("corrections.txt: want three words below a comment: %s", line)
		default:
			rows = append(rows, strings.Join(words, " "))
		}
	}
	return rows
}

func TestAStrangerFollowsACrashWithoutDiskOrSeed(t *testing.T) {
	for _, c := range []struct {
		node settings
		stop verb
		want int
	}{{settings{}, verbClose, 3}, {settings{}, verbLeave, 4}, {settings{Disk: true}, verbClose, 4}, {settings{Seeds: []int{1}}, verbClose, 4}} {
		p := program{Nodes: []settings{c.node, {}}, Steps: []step{{Verb: verbStart, Node: 1}, {Verb: verbStart}, {Verb: c.stop}, {Verb: verbStart}}}
		if got := firstStranger(p); got != c.want {
			t.Errorf("step %d, want %d, in %s", got, c.want, p)
		}
	}
}
