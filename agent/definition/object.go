package definition

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// reader reads a text, and collects errors and warnings.
type reader struct {
	errs     []error
	warnings []Warning
	isFile   bool // the text is a file, and not a request of a program
}

// Warning is something in a text that has no effect.
type Warning struct {
	Line, Column int
	Problem      string
}

// String returns line, column and problem.
func (w Warning) String() string { return (&Error{w.Line, w.Column, w.Problem}).Error() }

func (r *reader) fail(at position, format string, args ...any) {
	r.errs = append(r.errs, at.errorf(format, args...))
}

func (r *reader) warn(at position, format string, args ...any) {
	r.warnings = append(r.warnings, Warning{at.line, at.column, fmt.Sprintf(format, args...)})
}

// object is an object whose fields are read by name.
type object struct {
	r    *reader
	at   position
	all  []field
	seen map[string]bool
}

// plain returns a name in lower case and without underscores, to compare it.
func plain(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// object returns the fields of a value, none if it is no object.
func (r *reader) object(what string, v value) *object {
	o := &object{r: r, at: v.at, seen: make(map[string]bool)}
	switch {
	case v.kind == isObject:
		o.all = v.fields
	case v.kind == isList && len(v.list) == 1 && v.list[0].kind == isObject: // HCL as JSON
		o.all = v.list[0].fields
	case v.kind == isScalar && v.scalar == nil:
	default:
		r.fail(v.at, "%s is not an object", what)
	}
	return o
}

// fields returns all fields with one of some names. HCL writes a list as several fields with the
// same name.
func (o *object) fields(names ...string) (found []field) {
	for _, name := range names {
		o.seen[plain(name)] = true
		for _, f := range o.all {
			if plain(f.name) == plain(name) && !(f.value.kind == isScalar && f.value.scalar == nil) {
				found = append(found, f)
			}
		}
	}
	return found
}

// get returns the last field with one of the names, since in JSON the last duplicate wins.
func (o *object) get(names ...string) (field, bool) {
	found := o.fields(names...)
	if len(found) == 0 {
		return field{}, false
	}
	return found[len(found)-1], true
}

// rest returns the fields that have not been read.
func (o *object) rest() (left []field) {
	for _, f := range o.all {
		if !o.seen[plain(f.name)] {
			left = append(left, f)
		}
	}
	return left
}

// text returns a text without space around it.
func (o *object) text(names ...string) string { return plaintext.Trim(o.raw(names...)) }

// raw returns a text. Numbers and booleans are taken as they are written.
func (o *object) raw(names ...string) string {
	f, found := o.get(names...)
	if !found {
		return ""
	}
	s, ok := scalarText(f.value)
	if !ok {
		o.r.fail(f.value.at, "%s is not a string", f.name)
	}
	return s
}

func scalarText(v value) (string, bool) {
	if v.kind != isScalar {
		return "", false
	}
	switch s := v.scalar.(type) {
	case string:
		return s, true
	case json.Number:
		return s.String(), true
	case bool:
		return strconv.FormatBool(s), true
	}
	return "", v.scalar == nil
}

func (o *object) number(names ...string) int {
	f, found := o.get(names...)
	if !found {
		return 0
	}
	s, ok := scalarText(f.value)
	n, err := strconv.ParseFloat(s, 64) // some tools write 80.0
	if !ok || err != nil || n != float64(int32(n)) {
		o.r.fail(f.value.at, "%s is not a whole number", f.name)
		return 0
	}
	return int(n)
}

func (o *object) truth(names ...string) bool {
	f, found := o.get(names...)
	if !found {
		return false
	}
	s, ok := scalarText(f.value)
	b, err := strconv.ParseBool(s)
	if !ok || err != nil {
		o.r.fail(f.value.at, "%s is neither true nor false", f.name)
	}
	return b
}

// duration reads a duration, written as a string such as "10s" or as a number of nanoseconds.
func (o *object) duration(names ...string) time.Duration {
	f, found := o.get(names...)
	if !found {
		return 0
	}
	s, ok := scalarText(f.value)
	if s = strings.TrimSpace(s); ok && s == "" {
		return 0
	}
	if number, is := f.value.scalar.(json.Number); is {
		n, err := number.Int64()
		if err != nil {
			o.r.fail(f.value.at, "%s %s is not a duration, such as \"10s\"", f.name, s)
		}
		return time.Duration(n)
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		hint := ", such as \"10s\""
		if _, err := strconv.Atoi(s); err == nil {
			hint = fmt.Sprintf(": did you mean %q?", s+"s")
		}
		if days, err := strconv.Atoi(strings.TrimSuffix(s, "d")); err == nil && strings.HasSuffix(s, "d") {
			hint = fmt.Sprintf(": did you mean %q?", strconv.Itoa(24*days)+"h")
		}
		o.r.fail(f.value.at, "%s %q is not a duration%s", f.name, s, hint)
	}
	return d
}

// texts reads a list of strings. A single string counts as a list of one.
func (o *object) texts(names ...string) (list []string) {
	for _, f := range o.fields(names...) {
		items := f.value.list
		if f.value.kind == isScalar {
			items = []value{f.value}
		}
		if f.value.kind == isObject {
			o.r.fail(f.value.at, "%s is not a list of strings", f.name)
		}
		for _, item := range items {
			s, ok := scalarText(item)
			if !ok {
				o.r.fail(item.at, "%s contains something that is not a string", f.name)
			}
			list = append(list, s)
		}
	}
	return list
}

// table returns an object of texts.
func (o *object) table(names ...string) map[string]string {
	var out map[string]string
	o.each(func(f field) {
		s, ok := scalarText(f.value)
		if !ok {
			o.r.fail(f.value.at, "%s is not a string", f.name)
		}
		if out == nil {
			out = make(map[string]string)
		}
		out[f.name] = s
	}, names...)
	return out
}

// each calls visit for the fields of an object whose names users choose.
func (o *object) each(visit func(field), names ...string) {
	for _, f := range o.fields(names...) {
		for _, inner := range o.r.object(f.name, f.value).all {
			visit(inner)
		}
	}
}

// objects reads a list of objects. A single object counts as a list of one.
func (o *object) objects(names ...string) (list []value) {
	for _, f := range o.fields(names...) {
		switch f.value.kind {
		case isList:
			list = append(list, f.value.list...)
		case isObject:
			list = append(list, f.value)
		default:
			o.r.fail(f.value.at, "%s is not an object", f.name)
		}
	}
	return list
}
