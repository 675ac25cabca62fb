package plaintext

import (
	"bytes"
	"io"
)

// Lines is a reader of a list in JSON that knows in which lines its values begin. It keeps only the text
// from the last value on.
type Lines struct {
	From io.Reader

	text     []byte // what was read from offset on
	offset   int64
	newlines int // before offset
}

// Read implements io.Reader.
func (l *Lines) Read(into []byte) (int, error) {
	n, err := l.From.Read(into)
	l.text = append(l.text, into[:n]...)
	return n, err
}

// Next returns the line of the first value at or after an offset, as far as that was read. The first
// line is 1. Offsets must not decrease.
func (l *Lines) Next(offset int64) int {
	passed := l.text[:offset-l.offset]
	l.newlines += bytes.Count(passed, []byte("\n"))
	l.text, l.offset = l.text[len(passed):], offset
	value := bytes.TrimLeft(l.text, ", \t\r\n")
	if len(value) == 0 {
		return 1 + l.newlines
	}
	return 1 + l.newlines + bytes.Count(l.text[:len(l.text)-len(value)], []byte("\n"))
}
