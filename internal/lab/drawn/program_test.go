package drawn

import (
	"fmt"
	"strings"
	"time"
)

// program is what an application does with some nodes, one step after the other.
type program struct {
	Timing string // "lan", "wan" or "local"
	Silent bool   // a host without a node ignores connections; otherwise it refuses them
	Nodes  []settings
	Steps  []step
}

// settings are the same at each start of a node.
type settings struct {
	Seeds      []int
	Disk, Meta bool
}

type verb string

const (
	verbStart      verb = "Start"
	verbJoin       verb = "Join"
	verbReady      verb = "WaitReady"
	verbWrite      verb = "write" // replaces all keys below a prefix, so it deletes some if there were more
	verbReplicated verb = "WaitReplicated"
	verbSetMeta    verb = "Meta.Set"
	verbRead       verb = "read"
	verbLeave      verb = "Leave and Close"
	verbClose      verb = "Close"
	verbWipe       verb = "lose the disk"
	verbPause      verb = "pause"
)

type step struct {
	Verb    verb
	Node    int
	Contact int           // of a join
	Prefix  string        // of a write
	Keys    int           // of a write
	Span    time.Duration // of a pause
}

func nameOf(node int) string { return fmt.Sprint("n", node) }

func (s step) String() string {
	switch s.Verb {
	case verbPause:
		return fmt.Sprint("pause ", s.Span)
	case verbJoin:
		return fmt.Sprintf("%s: Join %s", nameOf(s.Node), nameOf(s.Contact))
	case verbWrite:
		return fmt.Sprintf("%s: write %d keys below %s", nameOf(s.Node), s.Keys, s.Prefix)
	default:
		return fmt.Sprintf("%s: %s", nameOf(s.Node), s.Verb)
	}
}

func (p program) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "timing %s, stopped hosts are silent: %t\n", p.Timing, p.Silent)
	for i, s := range p.Steps {
		fmt.Fprintf(&text, "%3d  %s", i, s)
		if s.Verb == verbStart {
			fmt.Fprintf(&text, " %+v", p.Nodes[s.Node])
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// read names one result of a step.
type read struct {
	Step int
	What string
}

// mistake is a wrong read in one run.
type mistake struct {
	Read read
	Got  string
}

// job asks a player for the runs of a program from First up to End, which is excluded.
type job struct {
	Program    program
	First, End int
}
