// Package declared lets errors keep their identity across the network.
//
// Only the text of a handler's error travels. To tell the caller which declared errors it wraps, the text begins with
// theirs, quoted and in brackets:
//
//	["no such cart"] load cart 17: no such cart
//
// A text that begins with a bracket by itself gets an empty list, so that it cannot pass for a declared error.
package declared

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// textsMax bounds the quoted texts of all declared errors, so that the list survives when a long text is cut.
const textsMax = 2048

// Check returns an error unless the declared errors can be told apart by their texts, and those are short enough.
func Check(declared []error) error {
	var texts []string
	size := 0
	for _, err := range declared {
		if err == nil {
			return errors.New("a declared error is nil")
		}
		if slices.Contains(texts, err.Error()) {
			return fmt.Errorf("two declared errors have the text %q", err.Error())
		}
		texts = append(texts, err.Error())
		size += len(strconv.Quote(err.Error()))
	}
	if size > textsMax {
		return fmt.Errorf("the texts of the declared errors have %d bytes, limit %d", size, textsMax)
	}
	return nil
}

// Mark returns the text that travels in place of err, which must not be nil. It names the declared errors that err wraps.
func Mark(err error, declared []error) string {
	var list []byte
	for _, d := range declared {
		if errors.Is(err, d) {
			list = strconv.AppendQuote(list, d.Error())
		}
	}
	text := err.Error()
	if len(list) == 0 && !strings.HasPrefix(text, "[") {
		return text
	}
	return fmt.Sprintf("[%s] %s", list, text)
}

// Find reverses [Mark]. It returns an error that has the handler's own text, and wraps those of the declared errors that
// the text names. If the text does not begin with a well-formed list, the error has the whole text and wraps nothing.
func Find(text string, declared []error) error {
	rest, hasList := strings.CutPrefix(text, "[")
	if !hasList {
		return errors.New(text)
	}
	var wrapped []error
	for strings.HasPrefix(rest, `"`) {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return errors.New(text)
		}
		name, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		if i := slices.IndexFunc(declared, func(d error) bool { return d != nil && d.Error() == name }); i >= 0 {
			wrapped = append(wrapped, declared[i])
		}
		rest = rest[len(quoted):]
	}
	rest, hasList = strings.CutPrefix(rest, "] ")
	if !hasList {
		return errors.New(text)
	}
	return &foundError{rest, wrapped}
}

type foundError struct {
	text    string
	wrapped []error
}

func (e *foundError) Error() string   { return e.text }
func (e *foundError) Unwrap() []error { return e.wrapped }
