package client

import (
	"errors"
	"io"
)

// wholeJSON reads JSON, and fails if that is empty, or ends inside a list or an object. HTTP does not always tell: a proxy that
// speaks HTTP/1.0 to the agent takes the end of that connection for the end of the answer.
//
// It only counts brackets, since a json.Decoder would hold or decode all values of a backup.
type wholeJSON struct {
	from     io.Reader
	began    bool
	depth    int
	inString bool
	escaped  bool // the next byte follows a backslash
}

// Read implements io.Reader.
func (j *wholeJSON) Read(b []byte) (int, error) {
	n, err := j.from.Read(b)
	j.began = j.began || n > 0
	for _, c := range b[:n] {
		switch {
		case j.escaped:
			j.escaped = false
		case c == '"':
			j.inString = !j.inString
		case j.inString:
			j.escaped = c == '\\'
		case c == '[', c == '{':
			j.depth++
		case c == ']', c == '}':
			j.depth--
		}
	}
	if errors.Is(err, io.EOF) && (j.depth > 0 || !j.began) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
