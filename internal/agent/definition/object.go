package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/duration"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// reader reads a text, and collects errors and warnings.
type reader struct {
	errs     []error
	warnings []Warning
	ignored  []field // see ignored.go
	isFile   bool    // the text is a file, and not a request of a program
}

// Warning is something in a text that has no effect, or perhaps not the intended one.
type Warning struct {
	Line, Column int
	Problem      string
	// Repeats is set if the [File] has the same fact elsewhere: in Unfit, in Settings, or in a check that cannot run.
	Repeats bool
}

// String returns line, column and problem.
func (w Warning) String() string { return (&Error{w.Line, w.Column, w.Problem}).Error() }

func (r *reader) fail(at position, format string, args ...any) {
	r.errs = append(r.errs, at.errorf(format, args...))
}

func (r *reader) warn(at position, format string, args ...any) {
	r.note(Warning{Line: at.line, Column: at.column, Problem: fmt.Sprintf(format, args...)})
}

// repeat warns of something that the result has elsewhere.
func (r *reader) repeat(at position, format string, args ...any) {
	r.note(Warning{Line: at.line, Column: at.column, Problem: fmt.Sprintf(format, args...), Repeats: true})
}

func (r *reader) note(w Warning) {
	switch {
	case len(r.warnings) > reportedMax, slices.Contains(r.warnings, w): // a field may be asked for twice
	case len(r.warnings) == reportedMax:
		r.warnings = append(r.warnings, Warning{Line: w.Line, Column: w.Column, Problem: "further warnings are left out"})
	default:
		r.warnings = append(r.warnings, w)
	}
}

// reportedMax is how many errors of one text are reported, and how many warnings.
const reportedMax = 100

// err returns the errors.
func (r *reader) err() error {
	more, noun := len(r.errs)-reportedMax-1, "errors"
	if more <= 0 {
		return errors.Join(r.errs...)
	}
	if more == 1 {
		noun = "error"
	}
	return errors.Join(append(r.errs[:reportedMax], fmt.Errorf("%w; and %d more %s", r.errs[reportedMax], more, noun))...)
}

// doubt warns of something in a file. In a request it passes without a word.
func (r *reader) doubt(at position, format string, args ...any) {
	if r.isFile {
		r.warn(at, format, args...)
	}
}

// object is an object whose fields are read by name.
type object struct {
	r    *reader
	at   position
	all  []field
	keys []string // the plain name of each field
	read []bool   // whether each field was asked for
}

// plain returns a name in lower case and without underscores, to compare it.
func plain(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// object returns the fields of a value, none if it is no object.
func (r *reader) object(what string, v value) *object {
	o := &object{r: r, at: v.at}
	if v.kind == isList && len(v.list) == 1 && v.list[0].kind == isObject { // HCL as JSON
		v = v.list[0]
	}
	switch {
	case v.kind == isObject && v.isJSON:
		o.all = r.lastOfEach(v.fields)
	case v.kind == isObject:
		o.all = v.fields
	case v.kind == isScalar && v.scalar == nil:
	default:
		r.fail(v.at, "%s is not an object", what)
	}
	o.read = make([]bool, len(o.all))
	for _, f := range o.all {
		o.keys = append(o.keys, plain(f.name))
	}
	return o
}

// lastOfEach drops the fields of an object in JSON that a later one with the same name replaces.
func (r *reader) lastOfEach(fields []field) []field {
	last := make(map[string]int, len(fields))
	for i, f := range fields {
		last[f.name] = i
	}
	if len(last) == len(fields) {
		return fields
	}
	kept := make([]field, 0, len(last))
	for i, f := range fields {
		if last[f.name] == i {
			kept = append(kept, f)
		} else {
			r.replaced(f, fields[last[f.name]])
		}
	}
	return kept
}

func (r *reader) replaced(f, by field) {
	r.doubt(f.at, "%s has no effect: %s in line %d replaces it", f.name, by.name, by.at.line)
	isSame := f.value.kind == isScalar && f.value.scalar == by.value.scalar
	if !isSame {
		r.ignore(f)
	}
}

// fields returns all fields with one of some plain names. HCL writes a list as several fields with
// the same name.
func (o *object) fields(names ...string) (found []field) {
	for _, name := range names {
		for i, key := range o.keys {
			if key != name {
				continue
			}
			o.read[i] = true
			if f := o.all[i]; f.value.kind != isScalar || f.value.scalar != nil {
				found = append(found, f)
			}
		}
	}
	return found
}

// get returns the last field with one of the names. One that is empty counts only if there is no
// field of another name that is set.
func (o *object) get(names ...string) (last field, found bool) {
	for _, f := range o.fields(names...) {
		if found && f.value.isEmpty() && plain(f.name) != plain(last.name) {
			continue
		}
		if found && !last.value.isEmpty() {
			o.r.replaced(last, f)
		}
		last, found = f, true
	}
	return last, found
}

// rest returns the fields that have not been read.
func (o *object) rest() (left []field) {
	for i, f := range o.all {
		if !o.read[i] {
			left = append(left, f)
		}
	}
	return left
}

// text returns a text without space around it.
func (o *object) text(names ...string) string {
	raw := o.raw(names...)
	text := plaintext.Trim(raw)
	if text != raw {
		f, _ := o.get(names...)
		o.r.doubt(f.value.at, "%s %q is read as %q", f.name, raw, text)
	}
	return text
}

// raw returns a text. Numbers and booleans are taken as they are written.
func (o *object) raw(names ...string) string {
	f, _ := o.get(names...)
	return o.r.text(f)
}

// text returns "" for null, which is also the value of a field that was not found.
func (r *reader) text(f field) string {
	s, ok := scalarText(f.value)
	if !ok {
		r.fail(f.value.at, "%s is not a string", f.name)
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

func (o *object) number(names ...string) int { return o.numberOr(0, names...) }

func (o *object) numberOr(standard int, names ...string) int {
	f, found := o.get(names...)
	if !found {
		return standard
	}
	s, ok := scalarText(f.value)
	n, err := strconv.ParseFloat(s, 64) // some tools write 80.0
	if _, bare := f.value.scalar.(json.Number); bare && o.r.isFile {
		if whole, notWhole := strconv.ParseInt(s, 0, 64); notWhole == nil { // HCL has 0x50, and reads 010 as 8
			if err == nil && float64(whole) != n {
				o.r.warn(f.value.at, "%s %s is octal, and means %d", f.name, s, whole)
			}
			n, err = float64(whole), nil
		}
		if cut := math.Trunc(max(math.MinInt32, min(n, math.MaxInt32))); err == nil && cut != n {
			o.r.warn(f.value.at, "%s %s is read as %d", f.name, s, int(cut))
			n = cut
		}
	}
	if !ok || err != nil || n != float64(int32(n)) {
		o.r.fail(f.value.at, "%s is not a whole number", f.name)
		return standard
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
	f, _ := o.get(names...)
	s, ok := scalarText(f.value)
	if s = strings.TrimSpace(s); ok && s == "" {
		return 0
	}
	if number, is := f.value.scalar.(json.Number); is {
		n, err := number.Int64()
		if err != nil {
			o.r.fail(f.value.at, "%s %s is not a duration, such as \"10s\"", f.name, s)
		}
		if n > 0 && n < int64(time.Millisecond) && o.r.isFile {
			// Other durations are raised to their minimum. With this timeout no run could succeed.
			report := o.r.warn
			if names[0] == "timeout" {
				report = o.r.fail
			}
			report(f.value.at, "%s %s has no unit, and would be nanoseconds: did you mean %q?", f.name, s, s+"s")
		}
		return time.Duration(n)
	}
	d, err := duration.Parse(s)
	if err != nil {
		hint := ", such as \"10s\""
		if _, err := strconv.Atoi(s); err == nil {
			hint = fmt.Sprintf(": did you mean %q?", s+"s")
		}
		o.r.fail(f.value.at, "%s %q is not a duration%s", f.name, s, hint)
	}
	return d
}

// texts reads a list of strings. A single string counts as a list of one.
func (o *object) texts(names ...string) (list []string) {
	for _, f := range o.fields(names...) {
		list = append(list, o.r.texts(f)...)
	}
	return list
}

func (r *reader) texts(f field) (list []string) {
	items := f.value.list
	if f.value.kind == isScalar && f.value.scalar != nil {
		items = []value{f.value}
	}
	if f.value.kind == isObject {
		r.fail(f.value.at, "%s is not a list of strings", f.name)
	}
	for _, item := range items {
		s, ok := scalarText(item)
		if !ok {
			r.fail(item.at, "%s contains something that is not a string", f.name)
		}
		list = append(list, s)
	}
	return list
}

// table returns an object of texts.
func (o *object) table(names ...string) map[string]string {
	return mapOf(o, func(f field, _ string) string { return o.r.text(f) }, names...)
}

// mapOf reads an object whose names users choose. It is nil if that has no fields. read also gets
// the value of an earlier field of the same name.
func mapOf[V any](o *object, read func(f field, earlier V) V, names ...string) (out map[string]V) {
	for _, f := range o.fields(names...) {
		for _, inner := range o.r.object(f.name, f.value).all {
			if out == nil {
				out = make(map[string]V)
			}
			out[inner.name] = read(inner, out[inner.name])
		}
	}
	return out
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
