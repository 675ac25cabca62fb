// Package filter evaluates the expressions by which clients of Consul's HTTP interface select things: those
// of ?filter= (filter.go), and regular expressions for names (regexp.go).
package filter

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-bexpr/grammar"
)

// Filter is an expression of ?filter=. Package grammar parses it. This file evaluates it, since the
// library's evaluator differs from Consul for missing keys and for lists of objects.
type Filter struct{ of grammar.Expression }

const (
	// LengthMax limits the length of an expression in bytes, and stepsMax the steps of the parser.
	LengthMax = 4096
	stepsMax  = 2_000_000
	// quoteMax is how much of a malformed expression its error repeats.
	quoteMax = 256
)

// Error says why a filter is refused.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Parse parses an expression. All errors of filters are of type [Error].
func Parse(text string) (*Filter, error) {
	if len(text) > LengthMax {
		return nil, Error("filter is longer than " + strconv.Itoa(LengthMax) + " bytes")
	}
	e, err := grammar.Parse("", []byte(withoutPointers(text)), grammar.MaxExpressions(stepsMax))
	if err != nil {
		return nil, Error("filter " + strconv.QuoteToASCII(text[:min(len(text), quoteMax)]) + " is malformed: " + err.Error())
	}
	return &Filter{e.(grammar.Expression)}, nil
}

// quoted matches a quoted text in an expression.
var quoted = regexp.MustCompile("`[^`]*`|\"[^\"]*\"")

// withoutPointers changes an expression so that the parser takes texts such as "/api" as texts. It
// would take them for JSON pointers, which Consul does not have, and drop the slash.
func withoutPointers(text string) string {
	return quoted.ReplaceAllStringFunc(text, func(s string) string {
		if strings.HasPrefix(s, `"/`) && !strings.ContainsAny(s, "`\\") {
			return "`" + s[1:len(s)-1] + "`"
		}
		return s
	})
}

// Apply returns the items that an expression matches. It refuses an expression with unknown
// fields, even if there are no items.
func Apply[T any](f *Filter, items []T) ([]T, error) {
	return ApplyAs(f, items, func(item *T) T { return *item })
}

// ApplyAs returns the items whose shapes a filter matches. A nil filter matches all.
func ApplyAs[T, S any](f *Filter, items []T, shape func(*T) S) ([]T, error) {
	if f == nil {
		return items, nil
	}
	matches, err := new(tester).testOf(f.of, reflect.TypeFor[S]())
	if err != nil {
		return nil, Error("filter: " + err.Error())
	}
	kept, shaped := []T{}, new(S)
	for i := range items {
		if *shaped = shape(&items[i]); matches(reflect.ValueOf(shaped).Elem()) {
			kept = append(kept, items[i])
		}
	}
	return kept, nil
}

// test reports whether a value of a certain type matches an expression.
type test func(reflect.Value) bool

func (t test) not() test { return func(v reflect.Value) bool { return !t(v) } }

// onAny returns the test for lists in which one item must match.
func (t test) onAny() test {
	return func(v reflect.Value) bool {
		for i := range v.Len() {
			if t(v.Index(i)) {
				return true
			}
		}
		return false
	}
}

// tester makes the tests of one filter.
type tester struct{ regexps Regexps }

func (c *tester) testOf(e grammar.Expression, t reflect.Type) (test, error) {
	switch e := e.(type) {
	case *grammar.UnaryExpression: // there is only "not"
		inner, err := c.testOf(e.Operand, t)
		return inner.not(), err
	case *grammar.BinaryExpression:
		left, leftErr := c.testOf(e.Left, t)
		right, rightErr := c.testOf(e.Right, t)
		if err := errors.Join(leftErr, rightErr); err != nil {
			return nil, err
		}
		if e.Operator == grammar.BinaryOpAnd {
			return func(v reflect.Value) bool { return left(v) && right(v) }, nil
		}
		return func(v reflect.Value) bool { return left(v) || right(v) }, nil
	case *grammar.MatchExpression:
		return c.along(e.Selector.Path, t, e)
	}
	return nil, errors.New("any and all are not supported: a selector below a list, such as Checks.Status, matches if any item does")
}

// along returns the test for the field at a path below values of a type. In a list one item must
// match. A missing key of a map is empty, and equals and contains nothing.
func (c *tester) along(path []string, t reflect.Type, e *grammar.MatchExpression) (test, error) {
	if len(path) == 0 {
		return c.lastTest(t, e)
	}
	switch t.Kind() {
	case reflect.Pointer:
		next, err := c.along(path, t.Elem(), e)
		return func(v reflect.Value) bool {
			return v.IsNil() && e.Operator.NotPresentDisposition() || !v.IsNil() && next(v.Elem())
		}, err
	case reflect.Struct:
		f, found := t.FieldByName(path[0])
		if !found {
			return c.alongAbsent(path, e)
		}
		next, err := c.along(path[1:], f.Type, e)
		return func(v reflect.Value) bool { return next(v.FieldByIndex(f.Index)) }, err
	case reflect.Map:
		next, err := c.along(path[1:], t.Elem(), e)
		key := reflect.ValueOf(path[0])
		return func(v reflect.Value) bool {
			if value := v.MapIndex(key); value.IsValid() {
				return next(value)
			}
			return e.Operator.NotPresentDisposition()
		}, err
	case reflect.Slice:
		next, err := c.along(path, t.Elem(), e)
		return next.onAny(), err
	}
	return nil, fmt.Errorf("%s: %s has no fields", e.Selector, strings.TrimSuffix(e.Selector.String(), "."+strings.Join(path, ".")))
}

// absent are the fields that Consul's objects have and those of this agent lack. Filters take them
// as empty, so that filters which leave out proxies work.
type absent struct {
	Kind, ServiceKind, Namespace, Partition, PeerName string
	Connect, ServiceConnect                           struct{ Native bool }
	Proxy, ServiceProxy                               struct {
		DestinationServiceID, DestinationServiceName, LocalServiceAddress, Mode string
		LocalServicePort                                                        int
		MeshGateway                                                             struct{ Mode string }
		TransparentProxy                                                        struct{ OutboundListenerPort int }
		Upstreams                                                               []struct {
			Datacenter, DestinationName, DestinationNamespace, DestinationType, LocalBindAddress string
			LocalBindPort                                                                        int
			MeshGateway                                                                          struct{ Mode string }
		}
	}
}

// alongAbsent is along for a field of absent.
func (c *tester) alongAbsent(path []string, e *grammar.MatchExpression) (test, error) {
	if _, known := reflect.TypeFor[absent]().FieldByName(path[0]); !known {
		return nil, fmt.Errorf("%s: there is no field %s", e.Selector, path[0])
	}
	is, err := c.along(path, reflect.TypeFor[absent](), e)
	return func(reflect.Value) bool { return is(reflect.ValueOf(absent{})) }, err
}

// negated are the operators that are true where another one is false.
var negated = []grammar.MatchOperator{grammar.MatchNotEqual, grammar.MatchNotIn, grammar.MatchNotContains, grammar.MatchIsNotEmpty, grammar.MatchNotMatches}

// lastTest returns the test of an operator for values of a type.
func (c *tester) lastTest(t reflect.Type, e *grammar.MatchExpression) (is test, err error) {
	switch e.Operator {
	case grammar.MatchEqual, grammar.MatchNotEqual:
		is, err = equal(t, e.Value.Raw)
	case grammar.MatchIn, grammar.MatchNotIn, grammar.MatchContains, grammar.MatchNotContains:
		is = holds(t, e.Value.Raw)
	case grammar.MatchIsEmpty, grammar.MatchIsNotEmpty:
		if k := t.Kind(); k == reflect.String || k == reflect.Map || k == reflect.Slice {
			is = func(v reflect.Value) bool { return v.Len() == 0 }
		}
	case grammar.MatchMatches, grammar.MatchNotMatches:
		if t.Kind() == reflect.String {
			var expression *regexp.Regexp
			expression, err = c.regexps.Compile(e.Value.Raw)
			is = func(v reflect.Value) bool { return expression.MatchString(v.String()) }
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", e.Selector, err)
	case is == nil:
		return nil, fmt.Errorf("%s: the operator %q does not work for this field", e.Selector, strings.ToLower(e.Operator.String()))
	case slices.Contains(negated, e.Operator):
		return is.not(), nil
	}
	return is, nil
}

// equal compares values of a type with a text; it returns nil if that makes no sense.
func equal(t reflect.Type, text string) (is test, err error) {
	switch t.Kind() {
	case reflect.String:
		return func(v reflect.Value) bool { return v.String() == text }, nil
	case reflect.Bool:
		want, wrong := strconv.ParseBool(text)
		is, err = func(v reflect.Value) bool { return v.Bool() == want }, wrong
	case reflect.Int:
		want, wrong := strconv.ParseInt(text, 0, 64)
		is, err = func(v reflect.Value) bool { return v.Int() == want }, wrong
	case reflect.Uint8, reflect.Uint16, reflect.Uint64:
		want, wrong := strconv.ParseUint(text, 0, 64)
		is, err = func(v reflect.Value) bool { return v.Uint() == want }, wrong
	}
	if err != nil {
		return nil, fmt.Errorf("want a value of type %s, not %q", t, text)
	}
	return is, nil
}

// holds returns a test for whether text is a key of a map, an item of a list, or a substring of a
// string. It returns nil for other types.
func holds(t reflect.Type, text string) test {
	switch {
	case t.Kind() == reflect.String:
		return func(v reflect.Value) bool { return strings.Contains(v.String(), text) }
	case t.Kind() == reflect.Map:
		return func(v reflect.Value) bool { return v.MapIndex(reflect.ValueOf(text)).IsValid() }
	case t == reflect.TypeFor[[]string]():
		return test(func(v reflect.Value) bool { return v.String() == text }).onAny()
	}
	return nil
}
