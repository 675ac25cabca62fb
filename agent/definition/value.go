package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/token"
)

// value is a part of a text, with its position.
type value struct {
	at     position
	scalar any     // string, json.Number, bool, or nil
	list   []value // of a list
	fields []field // of an object
	kind   valueKind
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
	for line := range strings.Lines(text) {
		switch line = strings.TrimSpace(line); {
		case line == "", strings.HasPrefix(line, "#"), strings.HasPrefix(line, "//"):
		case line[0] == '{':
			return parseJSON(text) // reports any comments above as errors
		default:
			return parseHCL(text)
		}
	}
	return parseHCL(text)
}

// depthMax is how deep values may be nested.
const depthMax = 32

// jsonReader reads JSON with positions, which package encoding/json does not keep.
type jsonReader struct {
	text    string
	decoder *json.Decoder
	// line and start belong to the last position that was asked for.
	line, start, offset int
}

func parseJSON(text string) (value, error) {
	r := &jsonReader{text: text, decoder: json.NewDecoder(strings.NewReader(text)), line: 1}
	r.decoder.UseNumber()
	v, err := r.value(0)
	if err == nil {
		if _, more := r.decoder.Token(); !errors.Is(more, io.EOF) {
			err = r.here().errorf("unexpected text after the end of the object")
		}
	}
	return v, r.explain(err)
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
		r.line, r.start, r.offset = 1, 0, 0
	}
	for ; r.offset < at; r.offset++ {
		if r.text[r.offset] == '\n' {
			r.line, r.start = r.line+1, r.offset+1
		}
	}
	return position{r.line, utf8.RuneCountInString(r.text[r.start:at]) + 1}
}

// explain adds positions to errors of encoding/json.
func (r *jsonReader) explain(err error) error {
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		return r.next(int(syntax.Offset)-1).errorf("%s", syntax.Error())
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return r.position(len(r.text)).errorf("unexpected end of the text, within an object")
	}
	return err
}

func (r *jsonReader) value(depth int) (v value, err error) {
	if v.at = r.here(); depth > depthMax {
		return v, v.at.errorf("nested too deeply")
	}
	t, err := r.decoder.Token()
	if err != nil {
		return v, err
	}
	switch t {
	case json.Delim('{'):
		v.kind = isObject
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
	file, err := parser.Parse([]byte(text))
	var where *parser.PosError
	if errors.As(err, &where) {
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
	if depth > depthMax {
		return v, at.errorf("nested too deeply")
	}
	if items == nil {
		return v, nil
	}
	for _, item := range items.Items {
		inner, err := valueOf(item.Val, depth+1)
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
		if depth > depthMax {
			return v, v.at.errorf("nested too deeply")
		}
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
