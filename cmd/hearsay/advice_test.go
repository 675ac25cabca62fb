package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// These tests collect the commands that the program can print, from its source, and give them to its parser. Commands
// whose words are put together at run time are run by the tests in printed_unix_test.go.

// unknownValue stands for a part of a text that is known only at run time.
const unknownValue = "VALUE"

// textOf returns the value of a string expression.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	}
	return unknownValue
}

// textsInGo returns the strings in a Go file, and a sentence for each command that it builds with package cmdline.
func textsInGo(path string) (texts []string, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			texts = append(texts, textOf(n))
		case *ast.BinaryExpr:
			if n.Op == token.ADD {
				texts = append(texts, textOf(n))
			}
		case *ast.CallExpr:
			if called, is := n.Fun.(*ast.SelectorExpr); is && called.Sel.Name == "Command" && len(n.Args) > 0 && !n.Ellipsis.IsValid() {
				words := []string{"run hearsay"}
				for _, arg := range n.Args {
					words = append(words, textOf(arg))
				}
				if words[1] != unknownValue && fmt.Sprint(called.X) != "exec" {
					texts = append(texts, strings.Join(words, " "))
				}
			}
		}
		return true
	})
	return texts, nil
}

// substitution matches an expression in a template of JavaScript.
var substitution = regexp.MustCompile(`\$\{[^}]*\}`)

// printedTexts returns the texts of the program, by file. These include the remedies and the dashboard.
func printedTexts(t *testing.T) map[string][]string {
	const root = "../.."
	elsewhere := []string{"testdata", "bench", "compat", "deploy", "docs", "examples", "lab", "test", "tools"}
	texts := make(map[string][]string)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch name := filepath.Base(path); {
		case err != nil, path == root, strings.HasSuffix(name, "_test.go"):
		case d.IsDir() && (slices.Contains(elsewhere, name) || strings.HasPrefix(name, ".")):
			return fs.SkipDir
		case strings.HasSuffix(name, ".go"):
			texts[path], err = textsInGo(path)
		case name == "symptoms.txt", strings.HasSuffix(name, ".js"), strings.HasSuffix(name, ".html"):
			var content []byte
			content, err = os.ReadFile(path)
			texts[path] = []string{substitution.ReplaceAllString(string(content), unknownValue)}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// mention matches the name of the program, and the words that follow it up to the end of a clause or a quotation. The first
// group is set if these words must be a command. Otherwise, they may be a sentence about hearsay.
var mention = regexp.MustCompile("((?i:\\b(?:run|see|repeat) )|`)?\\bhearsay((?: [a-z][a-z-]*)(?: (?:[\\w%/=-]|\\[\\d\\]|[.:]\\w)+)*)")

var placeholder = regexp.MustCompile(`^[A-Z%]`)

// commandsIn returns the commands in a text, and an error for each command that does not parse.
func commandsIn(grammar *kong.Kong, text string) (commands []string, err error) {
	for at := mention.FindStringSubmatchIndex(text); at != nil; at = mention.FindStringSubmatchIndex(text) {
		isCommand, words := at[2] >= 0, strings.Fields(text[at[4]:at[5]])
		text = text[at[4]:] // the same clause may have another command
		args, node := commandWords(grammar.Model.Node, words)
		hasFlag := len(words) > 1 && words[0] != "with" && strings.HasPrefix(words[1], "--")
		if len(args) == 0 && !isCommand && !hasFlag {
			continue
		}
		switch rest := words[len(args):]; {
		case node.Leaf() || node.DefaultCmd != nil:
			args = append(args, argumentsOf(cmp.Or(node.DefaultCmd, node), rest)...)
		case len(rest) > 0 && rest[0] != unknownValue: // a subcommand must follow
			args = words
		}
		command := "hearsay " + strings.Join(args, " ")
		commands = append(commands, command)
		if traced, _ := kong.Trace(grammar, args); traced.Error != nil && !isAboutValue(traced.Error) {
			err = errors.Join(err, fmt.Errorf("%s: %w", command, traced.Error))
		}
	}
	return commands, err
}

// isAboutValue reports whether the parser has only refused a placeholder as the value of a flag or an argument.
func isAboutValue(err error) bool {
	return regexp.MustCompile(`^(--[a-z-]+|\[?<[a-z-]+>.*): .*(VALUE|%|\b[A-Z]{2,}\b)`).MatchString(err.Error())
}

// commandWords returns the first words that name a command, and that command.
func commandWords(node *kong.Node, words []string) ([]string, *kong.Node) {
	for i, word := range words {
		at := slices.IndexFunc(node.Children, func(child *kong.Node) bool { return child.Name == word })
		if at < 0 {
			return slices.Clone(words[:i]), node
		}
		node = node.Children[at]
	}
	return slices.Clone(words), node
}

// argumentsOf returns the flags and placeholders at the beginning of some words. The sentence goes on after them.
func argumentsOf(node *kong.Node, words []string) (args []string) {
	for i := 0; i < len(words) && (strings.HasPrefix(words[i], "-") || placeholder.MatchString(words[i])); i++ {
		args = append(args, words[i])
		takesValue := func(f *kong.Flag) bool { return words[i] == "--"+f.Name && !f.IsBool() }
		if !slices.ContainsFunc(slices.Concat(node.AllFlags(false)...), takesValue) {
			continue
		}
		if i++; i < len(words) {
			args = append(args, words[i])
		} else {
			args = append(args, unknownValue)
		}
	}
	return args
}

func wholeGrammar(t *testing.T) *kong.Kong {
	grammar, err := newParser(new(commands), &terminal{ctx: t.Context(), stdout: io.Discard, stderr: io.Discard}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	return grammar
}

func TestEveryPrintedCommandParses(t *testing.T) {
	testsize.Medium(t)
	grammar := wholeGrammar(t)
	var all []string
	for path, texts := range printedTexts(t) {
		for _, text := range texts {
			commands, err := commandsIn(grammar, text)
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
			all = append(all, commands...)
		}
	}
	slices.Sort(all)
	t.Logf("the program prints these commands:\n%s", strings.Join(slices.Compact(slices.Clone(all)), "\n"))
	for _, known := range []string{"hearsay agent --dev", "hearsay acl status --revoked VALUE", "hearsay kv backup FILE", "hearsay sim spread"} {
		if !slices.Contains(all, known) {
			t.Errorf("%q was not collected", known)
		}
	}
}

func TestPlantedWrongAdviceIsReported(t *testing.T) {
	grammar := wholeGrammar(t)
	for text, isWrong := range map[string]bool{
		"hearsay has no service mesh":                             false,
		"on a member, run hearsay keys install --to for each":     false,
		"run hearsay info --wait TIME or hearsay doctor":          false,
		"Run hearsay docter again.":                               true,
		"make one with `hearsay keygen`":                          true,
		"hearsay inti --dir DIR makes one":                        true,
		"hearsay keys show lists them":                            true,
		"hearsay agent --secret DIR --data-dir DIR":               true,
		"run hearsay info and then hearsay members --dead, again": true,
		"run hearsay info --wait soon":                            true,
		"run hearsay leave NODE":                                  true,
	} {
		if _, err := commandsIn(grammar, text); (err != nil) != isWrong {
			t.Errorf("%s: %v", text, err)
		}
	}
}
