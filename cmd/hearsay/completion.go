package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Shell to generate the script for: ${enum}."`
}

func (c *completionCmd) Run(t *terminal, parsed *kong.Context) error {
	words := completions(parsed.Model.Node, nil)
	switch c.Shell {
	case "zsh": // understands scripts for bash
		return t.printf("autoload -U +X bashcompinit && bashcompinit\n%s", bashScript(words))
	case "fish":
		return t.printf("%s", fishScript(words))
	}
	return t.printf("%s", bashScript(words))
}

// Help is shown below the line of the command.
func (completionCmd) Help() string {
	return "For bash, add this line to ~/.bashrc: source <(hearsay completion bash)\n\n" +
		"For zsh, add this line to ~/.zshrc: source <(hearsay completion zsh)\n\n" +
		"For fish, run: hearsay completion fish > ~/.config/fish/completions/hearsay.fish"
}

// completion holds the sub-commands and flags that may follow a command.
type completion struct {
	command   []string
	words     []completionWord // sub-commands, or the values of an argument
	flags     []completionWord
	arguments bool // it takes arguments, which may be names of files
}

type completionWord struct {
	text, help string
	isValued   bool     // a flag that wants a value
	values     []string // the possible ones; nil: any
}

// valuesOf returns the possible values of a flag or an argument. The tag "complete" names those that
// are not checked by the parser.
func valuesOf(v *kong.Value) []string {
	if v.Enum != "" {
		return v.EnumSlice()
	}
	if v.Tag.Has("complete") {
		return strings.Split(v.Tag.Get("complete"), ",")
	}
	return nil
}

// completions walks the commands, parents first.
func completions(n *kong.Node, command []string) []completion {
	c := completion{command: command}
	var below []completion
	for _, child := range n.Children {
		if child.Hidden {
			continue
		}
		c.words = append(c.words, completionWord{text: child.Name, help: child.Help})
		below = append(below, completions(child, append(slices.Clone(command), child.Name))...)
	}
	for _, group := range n.AllFlags(true) {
		for _, f := range group {
			c.flags = append(c.flags, completionWord{"--" + f.Name, f.Help, !f.IsBool(), valuesOf(f.Value)})
		}
	}
	for _, p := range n.Positional {
		c.arguments = true
		for _, value := range valuesOf(p) {
			c.words = append(c.words, completionWord{text: value, help: p.Help})
		}
	}
	return append([]completion{c}, below...)
}

// bashScript looks the command up by the words before the cursor that are no
// flags; it stops at the first word that is no command.
func bashScript(all []completion) string {
	var b strings.Builder
	b.WriteString("_hearsay() {\n" +
		"  local cur=${COMP_WORDS[COMP_CWORD]} path= word words=\n" +
		"  for word in \"${COMP_WORDS[@]:1:COMP_CWORD-1}\"; do\n" +
		"    case \"$path $word\" in\n")
	for _, c := range all[1:] {
		fmt.Fprintf(&b, "      '%s') path='%[1]s' ;;\n", pathOf(c.command))
	}
	b.WriteString("    esac\n  done\n  case \"$path ${COMP_WORDS[COMP_CWORD-1]}\" in\n")
	for _, c := range all {
		var free []string // flags that take any value
		for _, f := range c.flags {
			switch pattern := "'" + pathOf(c.command) + " " + f.text + "'"; {
			case f.values != nil:
				fmt.Fprintf(&b, "    %s) COMPREPLY=($(compgen -W '%s' -- \"$cur\")); return ;;\n", pattern, strings.Join(f.values, " "))
			case f.isValued:
				free = append(free, pattern)
			}
		}
		if len(free) > 0 {
			fmt.Fprintf(&b, "    %s) COMPREPLY=($(compgen -f -- \"$cur\")); return ;;\n", strings.Join(free, "|"))
		}
	}
	b.WriteString("  esac\n  case \"$path\" in\n")
	for _, c := range all {
		if c.arguments { // offer flags only if the word begins with a dash
			fmt.Fprintf(&b, "    '%s') words='%s'; [[ $cur != -* ]] || words='%s' ;;\n", pathOf(c.command), textsOf(c.words), textsOf(c.flags))
			continue
		}
		fmt.Fprintf(&b, "    '%s') words='%s' ;;\n", pathOf(c.command), textsOf(append(slices.Clone(c.words), c.flags...)))
	}
	b.WriteString("  esac\n" +
		"  COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n" +
		"  [[ ${#COMPREPLY[@]} -gt 0 || $cur == -* ]] || COMPREPLY=($(compgen -f -- \"$cur\"))\n" +
		"}\ncomplete -F _hearsay hearsay\n")
	return b.String()
}

// pathOf returns the words of a command, each after a space.
func pathOf(command []string) string { return strings.Join(append([]string{""}, command...), " ") }

func textsOf(words []completionWord) string {
	texts := make([]string, len(words))
	for i, word := range words {
		texts[i] = word.text
	}
	return strings.Join(texts, " ")
}

func fishScript(all []completion) string {
	var b strings.Builder
	for _, c := range all {
		when := "__fish_use_subcommand"
		if len(c.command) > 0 {
			when = "__fish_seen_subcommand_from " + strings.Join(c.command, "; and __fish_seen_subcommand_from ")
		}
		for _, word := range append(slices.Clone(c.words), c.flags...) {
			kind := "-a '" + word.text + "'"
			if flag, ok := strings.CutPrefix(word.text, "--"); ok {
				kind = "-l '" + flag + "'"
			}
			if word.isValued {
				kind += " -r"
			}
			if word.values != nil {
				kind += " -f -a '" + strings.Join(word.values, " ") + "'"
			}
			fmt.Fprintf(&b, "complete -c hearsay -n '%s' %s -d '%s'\n", when, kind, fishQuote(word.help))
		}
	}
	return b.String()
}

func fishQuote(text string) string {
	return strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text)
}
