package replication_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// TestConversations plays the scripts in testdata. Events happen in the order of their causes, and the oracle checks them as it does
// in a schedule. A line of a script's input is one of these commands, and its output is the trace:
//
//	machines a b c [disks]   add machines that are down, for a map with three copies
//	start a b                begin runs
//	stop a                   begin a graceful stop, which keeps the files
//	leave a                  begin a graceful stop for good
//	crash a b                end runs at once
//	partition a              cut some machines off from the others
//	heal
//	put a KEY VALUE          begin a call at a member; likewise get a KEY and delete a KEY
//	pause a                  make a member step down, as a pause of its process does
//	until TEXT               let events happen until a line of the trace has the text
//
// The directive "run" plays its input, lets all events happen, and prints the trace. "begin" does not let the last events happen, and
// "quietly" prints only the state at the end. To rewrite the output, run go test -run Conversations -rewrite.
func TestConversations(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var trace strings.Builder
		w := &world{trace: &trace, copies: 3}
		w.observed = map[string]*change{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			trace.Reset()
			for line := range strings.Lines(d.Input) {
				w.command(t, strings.Fields(line), &trace)
			}
			if d.Cmd != "begin" {
				w.settle()
			}
			if w.failure != "" {
				t.Errorf("%s: %s", d.Pos, w.failure)
			}
			if d.Cmd == "quietly" {
				return w.describeState()
			}
			return trace.String()
		})
	})
}

func (w *world) command(t *testing.T, words []string, trace *strings.Builder) {
	name, args := words[0], words[1:]
	calls := map[string]message.Op{"get": message.Get, "put": message.Put, "delete": message.Delete}
	if op, isCall := calls[name]; isCall {
		w.named(args[0]).run.call(op, args[1], strings.Join(args[2:], ""))
		return
	}
	switch name {
	case "machines":
		for _, machine := range slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "disks" }) {
			w.addMachine(machine, "", slices.Contains(args, "disks"))
		}
	case "partition":
		w.partition(func(m *machine) int { return len(when(slices.Contains(args, m.name), "1")) })
	case "heal":
		w.heal()
	case "until":
		for !strings.Contains(trace.String(), strings.Join(args, " ")) {
			if !w.step() {
				t.Fatalf("the trace lacks %q:\n%s", args, trace)
			}
		}
	default:
		act, isKnown := map[string]func(*machine){
			"start": func(m *machine) { w.start(m) },
			"stop":  func(m *machine) { m.run.close(true) },
			"leave": func(m *machine) { m.run.close(false) },
			"crash": func(m *machine) { m.run.crash() },
			"pause": func(m *machine) { m.run.shard.StepDown() },
		}[name]
		if !isKnown {
			t.Fatalf("unknown command %q", name)
		}
		for _, machine := range args {
			act(w.named(machine))
		}
	}
}

func (w *world) named(name string) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name })]
}

// describeState returns a line for each running member, with its role and its copy.
func (w *world) describeState() string {
	var text strings.Builder
	for _, n := range w.running() {
		role := "has no role"
		if n.shard.Primary() != nil {
			role = "is the primary"
		} else if n.shard.IsFollowing() {
			role = "follows"
		}
		fmt.Fprintf(&text, "%s %s in %s, and has %s\n", n.machine.name, role, w.describeTerm(n.shard.Promised()), describeVector(n.shard.Copy().Seen))
	}
	return text.String()
}
