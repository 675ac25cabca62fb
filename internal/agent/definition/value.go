package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/scanner"
	"github.com/hashicorp/hcl/hcl/token"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// value is a part of a text, with its position.
type value struct {
	at     position
	scalar any     // string, json.Number, bool, or nil
	list   []value // of a list
	fields []field // of an object
	kind   valueKind
	isJSON bool // of an object: a repeated name replaces the field, where in HCL it adds to it
}

type valueKind uint8

const (
	isScalar valueKind = iota
	isList
	isObject
)

type field struct {
	at    position
	name  string
	value value
}

// isEmpty reports whether a value is null, false, 0 or "", or holds nothing else. Clients write
// such values for what is not set.
func (v value) isEmpty() bool {
	switch v.scalar {
	case nil, false, "", json.Number("0"):
		return len(v.list) == 0 && !slices.ContainsFunc(v.fields, func(f field) bool { return !f.value.isEmpty() })
	}
	return false
}

// native returns a value as encoding/json would decode it. Of a repeated name the last field counts.
func (v value) native() any {
	switch v.kind {
	case isList:
		list := make([]any, len(v.list))
		for i, item := range v.list {
			list[i] = item.native()
		}
		return list
	case isObject:
		fields := make(map[string]any, len(v.fields))
		for _, f := range v.fields {
			fields[f.name] = f.value.native()
		}
		return fields
	}
	return v.scalar
}

// position is a line and a column from 1; zero: unknown.
type position struct{ line, column int }

// Error is an error in a text, with its position.
type Error struct {
	Line, Column int
	Problem      string
}

// Error returns line, column and problem.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Problem
	}
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Problem)
}

func (p position) errorf(format string, args ...any) error {
	return &Error{p.line, p.column, fmt.Sprintf(format, args...)}
}

// parse reads a text: JSON if it begins with a brace, else HCL.
func parse(text string) (value, error) {
	if looksLikeJSON(text) {
		return parseJSON(text)
	}
	return parseHCL(text)
}

func looksLikeJSON(text string) bool {
	for line := range strings.Lines(text) {
		// Comments above a brace are errors, which the parser of JSON reports.
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "//") {
			return line[0] == '{'
		}
	}
	return false
}

const (
	// depthMax is how deep values may be nested. Definitions need 7 levels.
	depthMax = 32
	// valuesMax bounds the names and values in a text, and so the memory for reading it. That is 100
	// for each of the 10,000 services that a node can have.
	valuesMax = 1_000_000
)

func tooDeep(at position) error { return at.errorf("nested more than %d levels deep", depthMax) }

func tooMany(at position) error {
	return at.errorf("more than %d names and values; split the file", valuesMax)
}

// jsonReader reads JSON with positions, which package encoding/json does not keep.
type jsonReader struct {
	text    string
	decoder *json.Decoder
	// The last position that was asked for, and its offset.
	last   position
	offset int
}

func parseJSON(text string) (value, error) {
	r := &jsonReader{text: text, decoder: json.NewDecoder(strings.NewReader(text)), last: position{1, 1}}
	if at, over := jsonExcess(text); over {
		return value{}, tooMany(r.position(at))
	}
	r.decoder.UseNumber()
	v, err := r.value(0)
	if err == nil {
		if _, more := r.decoder.Token(); !errors.Is(more, io.EOF) {
			err = r.here().errorf("unexpected text after the end of the object")
		}
	}
	return v, r.explain(err)
}

// jsonExcess returns the offset at which a text exceeds valuesMax. It counts the separators outside
// of strings, so that nothing is allocated for a text that is refused.
func jsonExcess(text string) (offset int, over bool) {
	count, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case !quoted && (c == ',' || c == ':' || c == '[' || c == '{'):
			if count++; count > valuesMax {
				return i, true
			}
		}
	}
	return 0, false
}

// here returns where the next token begins.
func (r *jsonReader) here() position { return r.next(int(r.decoder.InputOffset())) }

// next returns the position of the first token from an offset on.
func (r *jsonReader) next(at int) position {
	for at < len(r.text) && strings.IndexByte(" \t\r\n,:", r.text[at]) >= 0 {
		at++
	}
	return r.position(at)
}

// position returns the line and column of an offset. It continues from the offset of the last call,
// and starts over if the new one is smaller.
func (r *jsonReader) position(at int) position {
	at = min(at, len(r.text))
	if at < r.offset {
		r.last, r.offset = position{1, 1}, 0
	}
	for ; r.offset < at; r.offset++ {
		if c := r.text[r.offset]; c == '\n' {
			r.last = position{r.last.line + 1, 1}
		} else if utf8.RuneStart(c) {
			r.last.column++
		}
	}
	return r.last
}

// explain adds positions to errors of encoding/json.
func (r *jsonReader) explain(err error) error {
	var syntax *json.SyntaxError
	switch {
	case plaintext.EndsEarly(err):
		return r.position(len(r.text)).errorf("unexpected end of the text, within an object")
	case errors.As(err, &syntax):
		return r.position(int(syntax.Offset)-1).errorf("%s", syntax.Error())
	}
	return err
}

func (r *jsonReader) value(depth int) (v value, err error) {
	if v.at = r.here(); depth > depthMax {
		return v, tooDeep(v.at)
	}
	t, err := r.decoder.Token()
	if err != nil {
		return v, err
	}
	switch t {
	case json.Delim('{'):
		v.kind, v.isJSON = isObject, true
		for r.decoder.More() {
			f := field{at: r.here()}
			name, err := r.decoder.Token()
			if err != nil {
				return v, err
			}
			f.name, _ = name.(string)
			if f.value, err = r.value(depth + 1); err != nil {
				return v, err
			}
			v.fields = append(v.fields, f)
		}
		_, err = r.decoder.Token()
	case json.Delim('['):
		v.kind = isList
		for r.decoder.More() {
			item, err := r.value(depth + 1)
			if err != nil {
				return v, err
			}
			v.list = append(v.list, item)
		}
		_, err = r.decoder.Token()
	default:
		v.scalar = t
	}
	return v, err
}

func parseHCL(text string) (v value, err error) {
	defer func() {
		if p := recover(); p != nil { // the parser panics on some malformed strings
			err = position{1, 1}.errorf("%v", p)
		}
	}()
	source := []byte(text)
	if err := boundHCL(source); err != nil {
		return v, err
	}
	file, err := parser.Parse(source)
	if where, is := errors.AsType[*parser.PosError](err); is {
		problem := where.Err.Error()
		if words := strings.Fields(problem); strings.HasPrefix(problem, "Unknown token") {
			problem = fmt.Sprintf("%s is not a value; put strings in quotes", words[len(words)-1])
		}
		return v, at(where.Pos).errorf("%s%s", problem, characterAt(text, where.Pos.Offset))
	}
	if err != nil {
		return v, position{1, 1}.errorf("%v", err)
	}
	items, _ := file.Node.(*ast.ObjectList)
	return objectOf(items, position{1, 1}, 0)
}

// boundHCL refuses a text that exceeds a limit. The parser has none, and its time for an error grows
// with the square of the depth.
func boundHCL(text []byte) error {
	s := scanner.New(text)
	s.Error = func(token.Pos, string) {} // the parser reports them
	var open []token.Type
	count := 0
	for t := s.Scan(); t.Type != token.EOF; t = s.Scan() {
		switch t.Type {
		case token.ASSIGN, token.COMMA:
			continue
		case token.LBRACE, token.LBRACK:
			if open = append(open, t.Type); len(open) > depthMax {
				return tooDeep(at(t.Pos))
			}
		case token.RBRACE, token.RBRACK:
			if n := len(open) - 1; n >= 0 && (open[n] == token.LBRACE) == (t.Type == token.RBRACE) {
				open = open[:n]
				continue
			}
		}
		if count++; count > valuesMax {
			return tooMany(at(t.Pos))
		}
	}
	return nil
}

// characterAt finds a character that HCL allows only in quotes, such as a no-break space from a web
// page or a backtick, in the rest of a line from an offset on. It names the first one.
func characterAt(text string, offset int) string {
	if offset < 0 || offset > len(text) {
		return ""
	}
	line, _, _ := strings.Cut(text[offset:], "\n")
	for _, r := range line {
		switch {
		case r == '`':
			return ": ` outside of quotes"
		case r >= utf8.RuneSelf, unicode.IsControl(r) && !unicode.IsSpace(r):
			return fmt.Sprintf(": %U outside of quotes", r)
		}
	}
	return ""
}

func at(p token.Pos) position { return position{p.Line, p.Column} }

func objectOf(items *ast.ObjectList, at position, depth int) (value, error) {
	v := value{at: at, kind: isObject}
	if items == nil {
		return v, nil
	}
	for _, item := range items.Items {
		if depth+len(item.Keys) > depthMax { // each label is a level
			return v, tooDeep(at)
		}
		inner, err := valueOf(item.Val, depth+len(item.Keys))
		if err != nil {
			return v, err
		}
		for i := len(item.Keys) - 1; i > 0; i-- { // service "web" { … }
			f := fieldOf(item.Keys[i], inner)
			inner = value{at: f.at, kind: isObject, fields: []field{f}}
		}
		v.fields = append(v.fields, fieldOf(item.Keys[0], inner))
	}
	return v, nil
}

func fieldOf(key *ast.ObjectKey, v value) field {
	return field{at: at(key.Pos()), name: fmt.Sprint(key.Token.Value()), value: v}
}

func valueOf(node ast.Node, depth int) (value, error) {
	switch n := node.(type) {
	case *ast.ObjectType:
		return objectOf(n.List, at(n.Pos()), depth)
	case *ast.ListType:
		v := value{at: at(n.Pos()), kind: isList}
		for _, one := range n.List {
			item, err := valueOf(one, depth+1)
			if err != nil {
				return v, err
			}
			v.list = append(v.list, item)
		}
		return v, nil
	case *ast.LiteralType:
		v := value{at: at(n.Pos())}
		switch n.Token.Type {
		case token.NUMBER, token.FLOAT:
			v.scalar = json.Number(n.Token.Text)
		default:
			v.scalar = n.Token.Value()
		}
		return v, nil
	}
	return value{}, at(node.Pos()).errorf("unexpected %T", node)
}
