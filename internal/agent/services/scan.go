package services

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"
)

// A new agent decodes all instances of the cluster before it is ready, and package json would take most of that
// time. A scanner reads values in just the form in which agents write them. All else is left to package json,
// which decides what a value means; FuzzScanner compares the two.

// scanner reads JSON without white space. After an error its results mean nothing.
type scanner struct {
	rest   []byte
	failed bool
	shared *sharer
}

// skip skips a literal, if it is next.
func (s *scanner) skip(literal string) bool {
	found := !s.failed && len(s.rest) >= len(literal) && string(s.rest[:len(literal)]) == literal
	if found {
		s.rest = s.rest[len(literal):]
	}
	return found
}

func (s *scanner) expect(literal string) { s.failed = !s.skip(literal) }

// more skips what follows an element of a list or a map, and reports whether another one follows.
func (s *scanner) more(closing string) bool {
	if s.skip(",") {
		return true
	}
	s.expect(closing)
	return false
}

// done reports whether all was read without an error.
func (s *scanner) done() bool { return !s.failed && len(s.rest) == 0 }

// until takes the text up to and with the first closing byte that is not in a string.
func (s *scanner) until(closing byte) []byte {
	quoted := false
	for i := 0; i < len(s.rest); i++ {
		switch c := s.rest[i]; {
		case c == '\\':
			i++
			continue
		case c == '"':
			quoted = !quoted
		}
		if !quoted && s.rest[i] == closing {
			taken := s.rest[:i+1]
			s.rest = s.rest[i+1:]
			return taken
		}
	}
	s.failed = true
	return nil
}

// escaped has the bytes that the usual escapes stand for.
var escaped = [256]byte{'"': '"', '\\': '\\', 'n': '\n', 'r': '\r', 't': '\t'}

// text reads a string. The result is valid until the next call.
func (s *scanner) text() []byte {
	text := s.shared.scratch[:0]
	s.expect(`"`)
	for i := 0; !s.failed && i < len(s.rest); i++ {
		switch c := s.rest[i]; {
		case c == '"':
			s.rest, s.shared.scratch, s.failed = s.rest[i+1:], text, !utf8.Valid(text)
			return text
		case c < ' ':
			s.failed = true
		case c != '\\':
			text = append(text, c)
		case i+1 < len(s.rest) && escaped[s.rest[i+1]] != 0:
			i++
			text = append(text, escaped[s.rest[i]])
		default:
			r, ok := unicodeEscape(s.rest[i:])
			text, s.failed = utf8.AppendRune(text, r), !ok
			i += unicodeEscapeSize - 1
		}
	}
	s.failed = true
	return nil
}

const unicodeEscapeSize = len(`\u003c`)

// unicodeEscape reads an escape with four hexadecimal digits, unless it is half of a surrogate pair.
func unicodeEscape(b []byte) (r rune, ok bool) {
	if len(b) < unicodeEscapeSize || b[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[2:unicodeEscapeSize]), 16, 16)
	return rune(n), err == nil && utf8.ValidRune(rune(n))
}

// name reads an optional field with a string that other records may have, too.
func (s *scanner) name(field string) string {
	if !s.skip(field) {
		return ""
	}
	return s.shared.text(s.text())
}

// number reads an optional field with a number below 2^63.
func (s *scanner) number(field string) uint64 {
	if !s.skip(field) {
		return 0
	}
	digits := s.rest[:len(s.rest)-len(bytes.TrimLeft(s.rest, "0123456789"))]
	n, err := strconv.ParseUint(string(digits), 10, 63)
	padded := len(digits) > 1 && digits[0] == '0'
	s.rest, s.failed = s.rest[len(digits):], err != nil || padded
	return n
}

// small is number for an int.
func (s *scanner) small(field string) int {
	n := s.number(field)
	s.failed = s.failed || n >= 1<<31
	return int(n)
}

// scanShared reads an optional field with a list or a map of strings, which other records may have, too.
func scanShared[V any](s *scanner, field string, closing byte, known *seen[V]) (v V) {
	if !s.skip(field) {
		return v
	}
	text := s.until(closing)
	v, found := (*known)[string(text)]
	if !found && !s.failed {
		s.failed = json.Unmarshal(text, &v) != nil
		if !s.failed {
			known.add(string(text), v)
		}
	}
	return v
}

// records reads the services of a bucket.
func (s *scanner) records() (all []*record) {
	s.expect("[")
	for more := true; more; more = s.more("]") {
		r := new(record)
		s.expect(`{"edition":`)
		r.Edition = s.number("")
		s.expect(`,"service":`)
		s.service(&r.Service)
		for more := s.skip(`,"checks":[`); more; more = s.more("]") {
			r.Checks = append(r.Checks, s.check())
		}
		s.expect("}")
		all = append(all, r)
	}
	return all
}

func (s *scanner) service(v *Service) {
	s.expect(`{"id":`)
	v.ID = string(s.text())
	v.Name = s.name(`,"name":`)
	v.Tags = slices.Clip(scanShared(s, `,"tags":`, ']', &s.shared.tags))
	v.Address = s.name(`,"address":`)
	v.Port = s.small(`,"port":`)
	for more := s.skip(`,"tagged":{`); more; more = s.more("}") {
		if v.Tagged == nil {
			v.Tagged = make(map[string]Endpoint)
		}
		network := s.shared.text(s.text())
		s.expect(`:{"address":`)
		v.Tagged[network] = Endpoint{s.shared.text(s.text()), s.small(`,"port":`)}
		s.expect("}")
	}
	v.Meta = scanShared(s, `,"meta":`, '}', &s.shared.meta)
	s.expect(`,"weights":{"passing":`)
	v.Weights = Weights{s.small(""), s.small(`,"warning":`)}
	s.expect("}")
	v.Created, v.Changed = s.number(`,"created":`), s.number(`,"changed":`)
	s.expect("}")
}

func (s *scanner) check() (k checkRecord) {
	s.expect(`{"id":`)
	k.ID = s.shared.text(s.text())
	k.Name, k.Type, k.Notes = s.name(`,"name":`), Kind(s.name(`,"type":`)), s.name(`,"notes":`)
	k.Created, k.Lease = s.number(`,"created":`), int64(s.number(`,"lease":`))
	s.expect("}")
	return k
}

// scanByCheck reads the marks or the outputs of a bucket.
func scanByCheck[V any](s *scanner, parse func([]byte) (V, error)) byCheck[V] {
	all := make([]checkValue[V], 0, 8)
	s.expect("{")
	for more := !s.skip("}"); more; more = s.more("}") {
		id := s.shared.text(s.text())
		s.expect(":")
		v, err := parse(s.text())
		ordered := len(all) == 0 || all[len(all)-1].id < id
		s.failed = s.failed || err != nil || !ordered
		all = append(all, checkValue[V]{id, v})
	}
	return append(make(byCheck[V], 0, len(all)), all...)
}
