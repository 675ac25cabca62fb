package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

const (
	referenceCommand = "UPDATE_SCRIPTS=1 go test ./cmd/hearsay -run Reference"
	referenceHead    = "<!-- Generated from the help texts by: " + referenceCommand + " -->\n\n" +
		"# Commands\n\n" +
		"This page contains the text of `hearsay COMMAND --help`. The exit code is 0 for success, 1 for failure, and 2 for a usage error.\n"
	// jsonRow is the same for dozens of commands, so their usage line stands for it.
	jsonRow = "| `--json` | Print JSON. |"
)

// TestReferenceOfCommandsIsCurrent compares docs/reference/commands.md with the model of the parser.
func TestReferenceOfCommandsIsCurrent(t *testing.T) {
	parser, err := newParser(new(commands), &terminal{ctx: context.Background()}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	wantPage(t, filepath.Join("..", "..", "docs", "reference", "commands.md"), referenceOf(parser.Model.Node))
}

// wantPage compares a page with what is generated for it.
func wantPage(t *testing.T, path, want string) {
	t.Helper()
	if os.Getenv("UPDATE_SCRIPTS") != "" {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s is out of date; run: %s", path, referenceCommand)
	}
}

// reference is the page while it is written.
type reference struct {
	strings.Builder
	connection []string // rows of the flags that all clients of an agent have
	agent      []string // rows of the flags of the agent, which validate and doctor have as well
}

func referenceOf(root *kong.Node) string {
	var r reference
	r.WriteString(referenceHead)
	var index []string
	for _, n := range visible(root) {
		index = append(index, fmt.Sprintf("| [`%s`](#hearsay-%[1]s) | %s |", n.Name, markdown(n.Help)))
		switch n.Name {
		case "leave": // it has no other flags
			r.connection = flagRows(n)
		case "agent":
			r.agent = flagRows(n)
		}
	}
	r.table("command", index)
	r.WriteString("\n## Connection flags\n\nCommands that talk to an agent share these flags.\n")
	r.table("flag", r.connection)
	for _, n := range visible(root) {
		r.command("##", "hearsay "+n.Name, n)
	}
	return r.String()
}

// command writes the section of a command, and those of its subcommands.
func (r *reference) command(level, name string, n *kong.Node) {
	fmt.Fprintf(r, "\n%s %s\n\n%s\n", level, name, markdown(strings.TrimSpace(n.Help+"\n\n"+n.Detail)))
	switch {
	case strings.HasPrefix(n.Help, "Deprecated"):
		return
	case name == "hearsay agent":
		r.WriteString("\nSee [Settings](settings.md) for the agent's flags, configuration file and signals.\n")
		return
	case name == "hearsay sim":
		r.WriteString("\n[The simulator](simulator.md) describes the subcommands. Run a subcommand with `--help` to list its flags.\n")
		return
	}
	usage, rows := name, []string(nil)
	for _, p := range n.Positional {
		usage += " " + p.Summary()
		if p.Help != "" {
			rows = append(rows, row("<"+p.Name+">", p))
		}
	}
	rows = append(rows, flagRows(n)...)
	if name == "hearsay validate" || name == "hearsay doctor" {
		rows = slices.DeleteFunc(rows, func(own string) bool { return slices.Contains(r.agent, own) })
		usage += " [flags of hearsay agent]"
	}
	if !slices.ContainsFunc(r.connection, func(shared string) bool { return !slices.Contains(rows, shared) }) {
		rows = slices.DeleteFunc(rows, func(own string) bool { return slices.Contains(r.connection, own) })
		usage += " [connection flags]"
	}
	if i := slices.Index(rows, jsonRow); i >= 0 {
		rows = slices.Delete(rows, i, i+1)
		usage += " [--json]"
	}
	if usage != name {
		fmt.Fprintf(r, "\n`%s`\n", usage)
	}
	r.table("argument", rows)
	for _, child := range visible(n) {
		r.command("###", name+" "+child.Name, child)
	}
}

func (r *reference) table(title string, rows []string) {
	if len(rows) > 0 {
		fmt.Fprintf(r, "\n| %s | meaning |\n|---|---|\n%s\n", title, strings.Join(rows, "\n"))
	}
}

func visible(n *kong.Node) []*kong.Node {
	return slices.DeleteFunc(slices.Clone(n.Children), func(c *kong.Node) bool { return c.Hidden })
}

func flagRows(n *kong.Node) (rows []string) {
	for _, f := range n.Flags {
		if f.Hidden {
			continue
		}
		name := "--" + f.Name
		if f.Short != 0 {
			name = fmt.Sprintf("-%c, %s", f.Short, name)
		}
		if f.Target.Kind() != reflect.Bool {
			name += "=" + cmp.Or(f.PlaceHolder, f.FormatPlaceHolder())
		}
		rows = append(rows, row(name, f.Value))
	}
	return rows
}

func row(name string, v *kong.Value) string {
	cells := []string{"`" + name + "`", markdown(kong.DefaultHelpValueFormatter(v))}
	for i := range cells {
		cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
	}
	return "| " + strings.Join(cells, " | ") + " |"
}

// markdown escapes a help text. Its indented lines are examples, and become blocks of code.
func markdown(text string) string {
	escape := strings.NewReplacer("*", `\*`, "<", `\<`, "$", `\$`, "`", "\\`")
	var lines []string
	inCode := false
	for line := range strings.SplitSeq(text, "\n") {
		isCode := strings.HasPrefix(line, "  ")
		if isCode != inCode {
			lines, inCode = append(lines, "```"), isCode
		}
		if !isCode {
			line = escape.Replace(line)
		}
		lines = append(lines, line)
	}
	if inCode {
		lines = append(lines, "```")
	}
	return strings.Join(lines, "\n")
}
