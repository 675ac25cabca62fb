package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var record = flag.String("record", "", "write what the commands offer now as the promise of the release with this name")

// offers lists what scripts may use of a command and its subcommands, one item a line: "hearsay kv
// get", its flags with their types, variables and values, and its arguments, which are text. needs
// lists the required flags and arguments.
func offers(command string, n *kong.Node) (offered, needs []string) {
	offered = []string{command}
	for _, f := range n.Flags {
		if f.Name == "help" {
			continue // a built-in flag of the parser
		}
		for _, flagName := range append([]string{f.Name}, f.Aliases...) {
			name := command + " --" + flagName
			offered = append(offered, name+" "+f.Target.Type().String())
			if f.Short != 0 {
				offered = append(offered, fmt.Sprintf("%s -%c", name, f.Short))
			}
			for _, env := range f.Envs {
				offered = append(offered, name+" $"+env)
			}
			if f.Enum != "" {
				for _, value := range f.EnumSlice() {
					offered = append(offered, name+" = "+value)
				}
			}
		}
		if f.Required {
			needs = append(needs, command+" --"+f.Name+" is needed")
		}
	}
	for _, p := range n.Positional {
		name := command + " <" + p.Name + ">"
		offered = append(offered, name)
		if p.Required {
			needs = append(needs, name+" is needed")
		}
	}
	for _, child := range n.Children {
		more, also := offers(command+" "+child.Name, child)
		offered, needs = append(offered, more...), append(needs, also...)
	}
	return offered, needs
}

// Scripts and units written for the last release work with this one: each command, flag, variable,
// value and argument still exists with the same type, and no command has new required ones.
func TestCommandsOfTheLastReleaseWork(t *testing.T) {
	parser, err := newParser(new(commands), &terminal{ctx: context.Background()}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	offered, needs := offers("hearsay", parser.Model.Node)
	dir := filepath.Join("testdata", "release")
	if *record != "" {
		if err := os.WriteFile(filepath.Join(dir, *record+".txt"), []byte(strings.Join(append(offered, needs...), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, releases.Last(t)+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	releases.CheckBreaks(t, "command", brokenCommands(strings.Split(strings.TrimSpace(string(text)), "\n"), offered, needs))
}

// brokenCommands returns what a release has offered and the commands lack, and what they need beyond that release.
// A command that is gone stands for its flags and subcommands.
func brokenCommands(promised, offered, needs []string) (broken []string) {
	for _, line := range promised {
		isPartOf := func(gone string) bool { return strings.HasPrefix(line, gone+" ") }
		if !strings.HasSuffix(line, " is needed") && !slices.Contains(offered, line) && !slices.ContainsFunc(broken, isPartOf) {
			broken = append(broken, line)
		}
	}
	for _, line := range needs {
		command := line[:firstArgument.FindStringIndex(line)[0]]
		if slices.Contains(promised, command) && !slices.Contains(promised, line) {
			broken = append(broken, line)
		}
	}
	return broken
}

var firstArgument = regexp.MustCompile(` (--|<)`)

// Exit codes are promised, and "! exec" accepts each but 0.
func TestScriptsCompareExitCodes(t *testing.T) {
	scripts, err := filepath.Glob(filepath.Join("testdata", "script", "*.txt"))
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, script := range scripts {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "! exec ") && strings.Contains(line, "hearsay") {
				t.Errorf("%s: use the command code: %s", script, line)
			}
		}
	}
}
