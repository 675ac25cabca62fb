package filter

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/member"
)

// Tools written for Consul choose nodes by a regular expression that may match anywhere in a name;
// members compare names with patterns in which * stands for any text. Expressions of literals,
// classes, alternatives, anchors and .* can be written as patterns. For all others the
// agent that fires an event names the members one by one.

// Anchors in the texts that [alternatives] returns. No name has such bytes.
const (
	begin = "\x02"
	end   = "\x03"
)

// PatternsMax is how many patterns a filter takes.
const PatternsMax = 16

// Patterns returns the patterns of an expression, none if it matches all names. It returns false if
// there are no such patterns.
func Patterns(expression string) ([]string, bool) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, false
	}
	texts, ok := alternatives(parsed)
	if !ok {
		return nil, false
	}
	var patterns []string
	for _, text := range texts {
		pattern, anchored := strings.CutPrefix(text, begin)
		if !anchored {
			pattern = "*" + pattern
		}
		if pattern, anchored = strings.CutSuffix(pattern, end); !anchored {
			pattern += "*"
		}
		for strings.Contains(pattern, "**") {
			pattern = strings.ReplaceAll(pattern, "**", "*")
		}
		if !CanMatch(pattern) {
			return nil, false
		}
		patterns = append(patterns, pattern)
	}
	if slices.Contains(patterns, "*") {
		return nil, true
	}
	return patterns, true
}

// CanMatch reports whether any valid node name can match the pattern.
func CanMatch(pattern string) bool {
	literal := strings.ReplaceAll(pattern, "*", "")
	return literal == "" && pattern != "" || member.Name(literal).Validate() == nil
}

// alternatives returns all texts that an expression matches, with * for any text;
// false if there is no such list, or if it is too long for a filter.
func alternatives(e *syntax.Regexp) (texts []string, ok bool) {
	switch e.Op {
	case syntax.OpEmptyMatch:
		return []string{""}, true
	case syntax.OpBeginText, syntax.OpBeginLine:
		return []string{begin}, true
	case syntax.OpEndText, syntax.OpEndLine:
		return []string{end}, true
	case syntax.OpLiteral:
		return []string{string(e.Rune)}, e.Flags&syntax.FoldCase == 0 && !slices.Contains(e.Rune, '*')
	case syntax.OpCharClass:
		return members(e.Rune)
	case syntax.OpStar:
		return []string{"*"}, e.Sub[0].Op == syntax.OpAnyCharNotNL || e.Sub[0].Op == syntax.OpAnyChar
	case syntax.OpQuest:
		texts, ok = alternatives(e.Sub[0])
		return append(texts, ""), ok && len(texts) < PatternsMax
	case syntax.OpCapture:
		return alternatives(e.Sub[0])
	case syntax.OpAlternate:
		for _, sub := range e.Sub {
			more, ok := alternatives(sub)
			if texts = append(texts, more...); !ok || len(texts) > PatternsMax {
				return nil, false
			}
		}
		return texts, true
	case syntax.OpConcat:
		texts = []string{""}
		for _, sub := range e.Sub {
			more, ok := alternatives(sub)
			if !ok || len(texts)*len(more) > PatternsMax {
				return nil, false
			}
			texts = products(texts, more)
		}
		return texts, true
	}
	return nil, false
}

// members returns the characters of a class, which is made of ranges.
func members(class []rune) (texts []string, ok bool) {
	for i := 0; i < len(class); i += 2 {
		for r := class[i]; r <= class[i+1]; r++ {
			if len(texts) == PatternsMax {
				return nil, false
			}
			texts = append(texts, string(r))
		}
	}
	return texts, true
}

// products returns every concatenation of a head and a tail.
func products(heads, tails []string) []string {
	all := make([]string, 0, len(heads)*len(tails))
	for _, head := range heads {
		for _, tail := range tails {
			all = append(all, head+tail)
		}
	}
	return all
}

// regexpMax bounds the regular expressions of one request, in instructions of their programs. A short
// expression can have a long program: (a?){1000} takes 4,000. One at the limit takes some 3 MB.
const regexpMax = 10_000

// Regexps compiles the regular expressions of one request.
type Regexps struct{ size int }

// Compile compiles an expression, unless it is too large together with the earlier ones.
func (all *Regexps) Compile(text string) (*regexp.Regexp, error) {
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if all.size += sizeOf(parsed); all.size > regexpMax {
		return nil, fmt.Errorf("regular expressions are too large: they compile to more than %d instructions", regexpMax)
	}
	return regexp.Compile(text)
}

// sizeOf estimates the instructions of an expression. A large class of characters counts as several.
func sizeOf(e *syntax.Regexp) int {
	size := 1
	switch e.Op {
	case syntax.OpLiteral:
		size = len(e.Rune)
	case syntax.OpCharClass:
		size += len(e.Rune) / 32
	case syntax.OpCapture:
		size = 2
	}
	for _, sub := range e.Sub {
		size += sizeOf(sub)
	}
	if e.Op == syntax.OpRepeat {
		size *= max(e.Min, e.Max, 1)
	}
	return min(size, regexpMax+1)
}
