package swarm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// ErrSchedule is wrapped by every error about a schedule.
var ErrSchedule = errors.New("schedule")

// SyntaxError says where the text of a schedule cannot be read. It wraps
// [ErrSchedule].
type SyntaxError struct {
	Line, Column int // from 1; the column counts bytes
	What         string
}

// Error returns the place and what is wrong there.
func (e *SyntaxError) Error() string { return fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.What) }

// Unwrap returns ErrSchedule.
func (e *SyntaxError) Unwrap() error { return ErrSchedule }

// Parse reads a schedule and checks it. The error is a [SyntaxError], or that of Validate.
func Parse(data []byte) (*Schedule, error) {
	s := new(Schedule)
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(s); err != nil {
		return nil, syntaxError(data, d.InputOffset(), err)
	}
	end := d.InputOffset()
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, at(data, end, "there is more than one schedule")
	}
	return s, s.Validate()
}

// syntaxError describes the failure of a decoder after offset bytes, with line and column.
func syntaxError(data []byte, offset int64, err error) *SyntaxError {
	var syntax *json.SyntaxError
	var mistyped *json.UnmarshalTypeError
	var worded *wordError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return at(data, int64(len(data)), "it ends in the middle of the schedule")
	case errors.As(err, &syntax):
		return at(data, syntax.Offset-1, syntax.Error())
	case errors.As(err, &mistyped):
		what := fmt.Sprintf("want %s, not %s", wanted(mistyped.Type), given(mistyped.Value))
		if mistyped.Field != "" {
			what = mistyped.Field + ": " + what
		}
		return at(data, mistyped.Offset, what)
	case errors.As(err, &worded):
		return at(data, find(data, worded.word), worded.Error())
	}
	if _, field, ok := strings.Cut(err.Error(), "unknown field "); ok {
		if word, err := strconv.Unquote(field); err == nil {
			return at(data, find(data, word), "a schedule has no "+field)
		}
	}
	return at(data, offset, err.Error())
}

// at returns an error about the position after offset bytes.
func at(data []byte, offset int64, what string) *SyntaxError {
	before := data[:min(max(offset, 0), int64(len(data)))]
	return &SyntaxError{
		Line: 1 + bytes.Count(before, []byte("\n")), Column: len(before) - bytes.LastIndexByte(before, '\n'), What: what,
	}
}

// find returns the position of the first quoted word in a text, since errors of decoders lack it.
func find(data []byte, word string) int64 {
	return int64(max(bytes.Index(data, []byte(strconv.Quote(word))), 0))
}

// wanted describes the values of a type.
func wanted(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[Schedule]():
		return "a schedule"
	case reflect.TypeFor[Duration]():
		return `a time such as "12.4s"`
	case reflect.TypeFor[Seed]():
		return `a random seed such as "0x9f3c5a10"`
	}
	words := map[reflect.Kind]string{
		reflect.Int: "a whole number", reflect.Float64: "a number", reflect.Bool: "true or false",
		reflect.Slice: "a list", reflect.Struct: "an object",
	}
	return cmp.Or(words[t.Kind()], "a text")
}

// given names what a decoder found instead.
func given(value string) string {
	words := map[string]string{"array": "a list", "object": "an object", "string": "a text", "bool": "true or false", "number": "a number"}
	return cmp.Or(words[value], strings.TrimPrefix(value, "number ")) // with its digits where they matter
}

// wordError is a text that is not a valid value.
type wordError struct{ word, want string }

func (e *wordError) Error() string { return fmt.Sprintf("%q is not %s", e.word, e.want) }

// Seed is a random seed, written in hexadecimal.
type Seed uint64

// String returns the seed as "0x9f3c5a10".
func (s Seed) String() string { return fmt.Sprintf("%#x", uint64(s)) }

// MarshalText implements [encoding.TextMarshaler].
func (s Seed) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler]. Decimal is read as well.
func (s *Seed) UnmarshalText(text []byte) error {
	v, err := strconv.ParseUint(string(text), 0, 64)
	if err != nil {
		return &wordError{string(text), wanted(reflect.TypeFor[Seed]())}
	}
	*s = Seed(v)
	return nil
}

// Duration is written as "12.4s".
type Duration time.Duration

// String returns the duration as [time.Duration] does.
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements [encoding.TextMarshaler].
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	if err != nil {
		return &wordError{string(text), wanted(reflect.TypeFor[Duration]())}
	}
	*d = Duration(v)
	return nil
}
