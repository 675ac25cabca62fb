package maps

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/shard"
)

// lineMax bounds the text of one entry. It has room for the largest key and value, even if each byte takes six in JSON.
const lineMax = 2 << 20

// LineError is what is wrong with an entry of a batch. Its text has neither the key nor the value, which may be secrets.
type LineError struct {
	Line  int // in which the entry begins, from 1
	Entry int // the position in a JSON array, from 1; 0 outside an array
	Err   error
}

func (e *LineError) Error() string {
	if e.Entry > 0 { // a whole array may be in one line
		return fmt.Sprintf("line %d (entry %d of the array): %v", e.Line, e.Entry, e.Err)
	}
	return fmt.Sprintf("line %d: %v", e.Line, e.Err)
}

// ErrNoJSON means that a batch is empty or blank. It has not even an empty array, so the program that should have made it may have failed.
var ErrNoJSON = errors.New("the input is empty")

var (
	errLongLine  = fmt.Errorf("the entry is longer than %d bytes", lineMax)
	errNoObject  = errors.New(`want an object such as {"key": "…", "value": "…"}`)
	errNoBytes   = errors.New(`want a string or {"base64": "…"}; to store a number or other JSON, put its text in a string`)
	errNoTime    = errors.New(`want a time in the format of RFC 3339, such as "2030-01-31T12:00:00Z"`)
	errNoText    = errors.New("want a string or null")
	errNoField   = errors.New("no such field; an entry has key, value and expires")
	errEndsEarly = errors.New("the input ends too early, so it may be truncated")
	errNoListEnd = errors.New(`the listing lacks its last line, so it may be truncated; ` +
		`to write a part on purpose, end it with {"complete":true}, or put it in an array`)
)

// ReadLines yields the entries of a batch while it reads them, in bounded memory. The batch consists of JSON objects, or of arrays of
// them, with any white space and in any encoding of package plaintext. The last line of a listing is skipped, unless it has an error.
//
// An entry with an ETag comes from a listing, and a pipe does not tell its reader that the writer has failed. So such an entry must be
// followed by the last line of a listing, or by the end of its array.
//
// The Value of an entry is never nil, and is valid only until the next one is read. An error ends the sequence. It is that of the reader, [ErrNoJSON], or a [*LineError].
func ReadLines(from io.Reader) iter.Seq2[shard.Entry[[]byte], error] {
	return func(yield func(shard.Entry[[]byte], error) bool) {
		r := &lineReader{source: plaintext.NewReader(from), value: []byte{}}
		r.lines.From = r
		r.json = jsontext.NewDecoder(&r.lines)
		for {
			e, err := r.next()
			if errors.Is(err, io.EOF) {
				if r.begin == 0 {
					yield(shard.Entry[[]byte]{}, ErrNoJSON)
				}
				return
			}
			if err != nil {
				yield(shard.Entry[[]byte]{}, r.explain(err))
				return
			}
			if !yield(e, nil) {
				return
			}
		}
	}
}

// lineReader reads tokens, since that takes a fraction of the time of filling a struct by reflection.
type lineReader struct {
	source    io.Reader
	sourceErr error // why the source has failed; never io.EOF
	read      int64 // bytes from the source
	lines     plaintext.Lines
	json      *jsontext.Decoder

	begin    int64 // the offset of the white space before the present entry
	position int   // of the present entry in its array, or 0
	isInList bool  // an entry of a listing has come, and its last line has not

	value, scratch []byte // reused for each entry
}

// Read gives the decoder the text of the source, but no more than lineMax for one entry.
func (r *lineReader) Read(into []byte) (int, error) {
	room := r.begin + lineMax - r.read
	if room <= 0 {
		return 0, errLongLine
	}
	n, err := r.source.Read(into[:min(int64(len(into)), room)])
	r.read += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		r.sourceErr = err
	}
	return n, err
}

// next returns the next entry, or [io.EOF].
func (r *lineReader) next() (shard.Entry[[]byte], error) {
	for {
		r.begin = r.json.InputOffset()
		r.lines.Next(r.begin) // releases the earlier text
		isInArray := r.json.StackDepth() > 0
		if isInArray {
			r.position++
		}
		token, err := r.json.ReadToken()
		switch kind := token.Kind(); {
		case errors.Is(err, io.EOF) && r.isInList:
			return shard.Entry[[]byte]{}, errNoListEnd
		case err != nil:
			return shard.Entry[[]byte]{}, err
		case kind == '{':
			if e, err := r.object(); err != nil || e.Found {
				return e, err
			}
		case kind == ']', kind == '[' && !isInArray:
			r.position = 0
		default:
			return shard.Entry[[]byte]{}, errNoObject
		}
	}
}

// lineFields are the fields that an object had.
type lineFields struct {
	key              string
	hasKey, hasValue bool
	version          shard.Version // set in the line of a listing
	expires          time.Time
	isListEnd        bool
	listErr          error // of the listing that this object ends
}

// object reads the rest of an object. The entry is not Found if that is the last line of a listing.
func (r *lineReader) object() (e shard.Entry[[]byte], _ error) {
	var f lineFields
	for r.json.PeekKind() != '}' {
		if err := r.field(&f); err != nil {
			return e, err
		}
	}
	if _, err := r.json.ReadToken(); err != nil {
		return e, err
	}
	switch {
	case f.listErr != nil:
		return e, f.listErr
	case f.isListEnd && !f.hasKey && !f.hasValue:
		r.isInList = false
		return e, nil
	case !f.hasKey:
		return e, errors.New("the entry has no key")
	case f.key == "" && f.version == "": // it is more likely an unset variable than the key of a program
		return e, errors.New("the key is empty")
	case !f.hasValue:
		return e, errors.New("the entry has no value")
	case len(f.key) > shard.KeyMax:
		return e, fmt.Errorf("the key is longer than %d bytes", shard.KeyMax)
	case len(r.value) > shard.ValueMax:
		return e, fmt.Errorf("the value is longer than %d bytes", shard.ValueMax)
	}
	if f.version != "" && r.position == 0 {
		r.isInList = true
	}
	return shard.Entry[[]byte]{Key: f.key, Value: r.value, Found: true, Expires: f.expires, Version: f.version}, nil
}

// field reads one field. It refuses an unknown one, which may be a mistyped expiry, or show that the file has another format.
func (r *lineReader) field(f *lineFields) error {
	var room [16]byte
	name, err := r.text(room[:0], errNoObject)
	if err != nil {
		return err
	}
	switch string(name) {
	case "key":
		r.scratch, err = r.bytes(r.scratch[:0])
		f.key, f.hasKey = string(r.scratch), true
	case "value":
		r.value, err = r.bytes(r.value[:0])
		f.hasValue = true
	case "expires":
		f.expires, err = r.expiry()
	case "etag":
		var etag string
		etag, err = r.optionalText()
		f.version = shard.Version(strings.Trim(etag, `"`))
	case "concurrent", "count", "reason":
		err = r.json.SkipValue()
	case "complete", "next":
		f.isListEnd = true
		err = r.json.SkipValue()
	case "error":
		var cause string
		if cause, err = r.optionalText(); cause != "" {
			f.listErr = fmt.Errorf("the listing is incomplete: %.300q", cause)
		}
	default:
		err = errNoField
	}
	if err != nil {
		return fmt.Errorf("%.32q: %w", string(name), err)
	}
	return nil
}

// text appends the content of the next value, and returns errKind unless that is a string.
func (r *lineReader) text(to []byte, errKind error) ([]byte, error) {
	quoted, err := r.json.ReadValue()
	if err != nil {
		return to, err
	}
	if quoted.Kind() != '"' {
		return to, errKind
	}
	return jsontext.AppendUnquote(to, quoted)
}

// optionalText reads a string, or null for none, which is what jq prints for a missing field.
func (r *lineReader) optionalText() (_ string, err error) {
	if r.json.PeekKind() == 'n' {
		return "", r.json.SkipValue()
	}
	r.scratch, err = r.text(r.scratch[:0], errNoText)
	return string(r.scratch), err
}

// bytes appends the content of the next value, which has the form of an [api.Bytes].
func (r *lineReader) bytes(to []byte) ([]byte, error) {
	if r.json.PeekKind() != '{' {
		return r.text(to, errNoBytes)
	}
	object, err := r.json.ReadValue()
	if err != nil {
		return to, err
	}
	var encoded struct {
		Base64 *[]byte `json:"base64"`
	}
	err = json.Unmarshal(object, &encoded, json.RejectUnknownMembers(true))
	if bad, isBad := errors.AsType[base64.CorruptInputError](err); isBad {
		return to, bad
	}
	if err != nil || encoded.Base64 == nil {
		return to, errNoBytes
	}
	return append(to, *encoded.Base64...), nil
}

// expiry reads a time, or null for none.
func (r *lineReader) expiry() (expires time.Time, err error) {
	if r.json.PeekKind() == 'n' {
		return expires, r.json.SkipValue()
	}
	r.scratch, err = r.text(r.scratch[:0], errNoTime)
	if space := bytes.IndexByte(r.scratch, ' '); space == len(time.DateOnly) { // RFC 3339 allows that, and databases print it
		r.scratch[space] = 'T'
	}
	if err == nil && expires.UnmarshalText(r.scratch) != nil {
		err = errNoTime
	}
	return expires, err
}

// explain adds the line to an error, unless the source has failed.
func (r *lineReader) explain(err error) error {
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case errors.Is(err, plaintext.ErrEncoding):
		err = plaintext.ErrEncoding
	case errors.Is(err, errNoListEnd): // the line that is missing
		return &LineError{Line: r.lines.Next(r.begin) + 1, Err: err}
	case errors.Is(err, errLongLine):
		err = errLongLine
	case r.sourceErr != nil && errors.Is(err, r.sourceErr):
		return r.sourceErr
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errEndsEarly
	case isSyntax:
		err = fmt.Errorf("malformed JSON: %w", syntax.Err)
	}
	return &LineError{Line: r.lines.Next(r.begin), Entry: r.position, Err: err}
}
