package typed

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/frontend/request"
)

// Only the text of a handler's error travels. To tell the caller which declared errors it wraps, the text begins with
// theirs, quoted and in brackets:
//
//	["no such cart"] load cart 17: no such cart
//
// A text that begins with a bracket by itself gets an empty list, so that it cannot pass for a declared error.

// declaredMax bounds the quoted texts of all declared errors, so that the list survives when a long text is cut.
const declaredMax = 2048

func checkDeclared(declared []error) error {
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
	if size > declaredMax {
		return fmt.Errorf("the texts of the declared errors have %d bytes, limit %d", size, declaredMax)
	}
	return nil
}

// markDeclared returns an error whose text names the declared errors that err wraps.
func markDeclared(err error, declared []error) error {
	var list []byte
	for _, d := range declared {
		if errors.Is(err, d) {
			list = strconv.AppendQuote(list, d.Error())
		}
	}
	if len(list) == 0 && !strings.HasPrefix(err.Error(), "[") {
		return err
	}
	return fmt.Errorf("[%s] %w", list, err)
}

// findDeclared takes the error of a request. If a handler has failed, it removes the list from the text, and makes the
// error wrap the declared errors that the list names.
func findDeclared(err error, declared []error) error {
	failure, _ := errors.AsType[request.Failure](err)
	rest, hasList := strings.CutPrefix(string(failure), "[")
	if !hasList {
		return err
	}
	wrapped := []error{err}
	for strings.HasPrefix(rest, `"`) {
		quoted, bad := strconv.QuotedPrefix(rest)
		if bad != nil {
			return err
		}
		text, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		if i := slices.IndexFunc(declared, func(d error) bool { return d != nil && d.Error() == text }); i >= 0 {
			wrapped = append(wrapped, declared[i])
		}
		rest = rest[len(quoted):]
	}
	rest, hasList = strings.CutPrefix(rest, "] ")
	if !hasList {
		return err
	}
	return &declaredError{strings.TrimSuffix(err.Error(), string(failure)) + rest, wrapped}
}

type declaredError struct {
	text    string
	wrapped []error
}

func (e *declaredError) Error() string   { return e.text }
func (e *declaredError) Unwrap() []error { return e.wrapped }
