package typed

import (
	"errors"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/declared"
	"github.com/hearsay-gossip/hearsay/internal/frontend/request"
)

// markDeclared takes the error of a handler, and gives it the text that travels.
func markDeclared(err error, errs []error) error {
	return &rewordedError{declared.Mark(err, errs), []error{err}}
}

// findDeclared takes the error of a request. If a handler has failed, it restores the handler's own text, and makes the
// error wrap the declared errors that the handler's did.
func findDeclared(err error, errs []error) error {
	failure, handlerFailed := errors.AsType[request.Failure](err)
	if !handlerFailed {
		return err
	}
	found := declared.Find(string(failure), errs)
	if found.Error() == string(failure) {
		return err
	}
	return &rewordedError{strings.TrimSuffix(err.Error(), string(failure)) + found.Error(), []error{err, found}}
}

type rewordedError struct {
	text    string
	wrapped []error
}

func (e *rewordedError) Error() string   { return e.text }
func (e *rewordedError) Unwrap() []error { return e.wrapped }
