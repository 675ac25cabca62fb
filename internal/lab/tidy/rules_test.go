package tidy

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Problem is one breach of a rule.
type Problem struct {
	Rule string // "path", "swallow" …
	Path string // file or folder
	Line int    // 0 when the whole file is meant
	What string
}

// String returns "path:line: what (rule)".
func (p Problem) String() string {
	if p.Line == 0 {
		return fmt.Sprintf("%s: %s (%s)", p.Path, p.What, p.Rule)
	}
	return fmt.Sprintf("%s:%d: %s (%s)", p.Path, p.Line, p.What, p.Rule)
}

// Check returns the breaches of every rule in files, in the order of rules.
func Check(files []File) []Problem {
	var all []Problem
	for _, rule := range []func([]File) []Problem{
		names, lines, sizes, packageComments, dependencies, sleepers, backDoors, launchers,
	} {
		all = append(all, rule(files)...)
	}
	return all
}

var (
	// packable matches the paths that a module zip accepts: letters, digits, and the
	// punctuation that all systems allow in file names.
	packable = regexp.MustCompile(`^[\pL0-9 !#$%&()+,./=@\[\]^_{}~-]+$`)
	// reserved matches an element that Windows takes for a device, or whose final dot it drops.
	reserved = regexp.MustCompile(`(?i)(^|/)(con|prn|aux|nul|com[1-9]|lpt[1-9])(\.[^/]*)?(/|$)|\.(/|$)`)
)

// names checks that each file can be part of a module zip. A file that cannot makes the
// whole module impossible to download.
func names(files []File) []Problem {
	var problems []Problem
	folded := make(map[string]string)
	for _, f := range files {
		if !packable.MatchString(f.Path) || reserved.MatchString(f.Path) {
			problems = append(problems, Problem{"name", f.Path, 0, "a module zip cannot contain this name"})
		}
		if first, ok := folded[strings.ToLower(f.Path)]; ok {
			problems = append(problems, Problem{"name", f.Path, 0, "differs from " + first + " only in case"})
		}
		folded[strings.ToLower(f.Path)] = f.Path
	}
	return problems
}

// A lineRule forbids what its pattern matches in the lines of some files.
type lineRule struct {
	name    string
	applies func(File) bool
	// words has a part of each text that the pattern matches, in lower case. Searching for these first
	// saves seconds, since the pattern then sees few lines.
	words   []string
	pattern *regexp.Regexp
	what    string
}

// The patterns are written so that none matches its own source.
var lineRules = []lineRule{
	{
		"path", File.text,
		[]string{"/home", "/root", "/work", "/users", "/tmp"},
		regexp.MustCompile(`(^|[^\w.)}\]-])/(home|root|work|workspace|Users|tmp)/[\w.-]`),
		"path of one machine",
	},
	{
		"host", File.text,
		[]string{".org", "artifactory", "nexus", "goproxy"},
		regexp.MustCompile(`(proxy|sum)\.golang[.]org|registry\.npmjs[.]org|(files\.pythonhosted|pypi)[.]org|deb\.debian[.]org|(?i:artifactory|nexus)[.-]|GOPROXY[=]`),
		"registry host",
	},
	{
		"swallow", File.script,
		[]string{"||"},
		regexp.MustCompile(`\|\|\s*(true|:)\s*([;)#&]|$)`),
		"failure ignored",
	},
	{
		"marker", File.text,
		[]string{"fixme", "xxx", "<<<", ">>>"},
		regexp.MustCompile(`(?m)\b(FIX[M]E|X[X]X)\b|^(<{7}|>{7}) `),
		"forgotten marker",
	},
}

// mayMatch reports whether a text in lower case has one of the rule's words.
func (r *lineRule) mayMatch(lower string) bool {
	return slices.ContainsFunc(r.words, func(word string) bool { return strings.Contains(lower, word) })
}

func lines(files []File) []Problem {
	var problems []Problem
	for _, f := range files {
		lower := strings.ToLower(string(f.Data))
		for _, rule := range lineRules {
			if !rule.applies(f) || !rule.mayMatch(lower) {
				continue
			}
			lowerLines := strings.Split(lower, "\n")
			for i, line := range bytes.Split(f.Data, []byte("\n")) {
				if !rule.mayMatch(lowerLines[i]) {
					continue
				}
				if m := rule.pattern.Find(line); m != nil {
					problems = append(problems, Problem{rule.name, f.Path, i + 1, fmt.Sprintf("%s: %q", rule.what, m)})
				}
			}
		}
	}
	return problems
}

const (
	// maxGoLines is the most lines of a hand-written file. A longer one most likely has two
	// subjects.
	maxGoLines = 800
	// maxFileBytes keeps build products and captured data out of the history, where they
	// would stay. The largest picture is a tenth of it.
	maxFileBytes = 1 << 20
)

var generated = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)

func sizes(files []File) []Problem {
	var problems []Problem
	for _, f := range files {
		if len(f.Data) > maxFileBytes {
			problems = append(problems, Problem{"size", f.Path, 0, fmt.Sprintf("%d bytes, at most %d", len(f.Data), maxFileBytes)})
		}
		if n := bytes.Count(f.Data, []byte("\n")); path.Ext(f.Path) == ".go" && n > maxGoLines && !generated.Match(f.Data) {
			problems = append(problems, Problem{"size", f.Path, 0, fmt.Sprintf("%d lines, at most %d", n, maxGoLines)})
		}
	}
	return problems
}

const dependencyPage = "ARCHITECTURE.md"

var directRequire = regexp.MustCompile(`(?m)^(?:require )?\s*([\w.-]+\.[\w-]+/\S+) v[^\s/]+$`)

// dependencies checks that the table of dependencies mentions each module that go.mod
// requires directly.
func dependencies(files []File) []Problem {
	var page, mod File
	for _, f := range files {
		switch f.Path {
		case dependencyPage:
			page = f
		case "go.mod":
			mod = f
		}
	}
	var problems []Problem
	for _, m := range directRequire.FindAllSubmatch(mod.Data, -1) {
		if !bytes.Contains(page.Data, m[1]) {
			problems = append(problems, Problem{"dependency", "go.mod", 0, fmt.Sprintf("%s is not in %s", m[1], dependencyPage)})
		}
	}
	return problems
}
