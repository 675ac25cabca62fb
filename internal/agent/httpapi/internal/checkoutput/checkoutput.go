// Package checkoutput makes the output of a check fit for decoding, in the body of a request that reports it.
package checkoutput

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

const (
	// outputKept is how many bytes of JSON are kept of an output. An escape has six for each byte of the text.
	outputKept = 6 * (services.OutputMax + 1)
	// BodyMax bounds a body whose outputs are shortened. It is read, and not stored.
	BodyMax = 64 << 20
)

// outputMender reads JSON, and shortens and mends each string whose key is "Output". That is what some program
// has printed, and no reason to refuse the status beside it. All other bytes pass as they are.
type outputMender struct {
	io.Closer
	from  *bufio.Reader
	ready []byte // what Read returns next

	inString, escaped bool
	last              []byte // the beginning of the last string
	afterColon        bool   // a colon has followed that string
}

// Mend returns a body of JSON in which each output is short and valid.
func Mend(body io.ReadCloser) io.ReadCloser {
	return &outputMender{Closer: body, from: bufio.NewReaderSize(body, 512)}
}

// Read implements io.Reader.
func (m *outputMender) Read(p []byte) (n int, err error) {
	for len(m.ready) < len(p) && err == nil {
		err = m.advance()
	}
	n = copy(p, m.ready)
	if m.ready = m.ready[n:]; len(m.ready) > 0 {
		return n, nil // the body reports its error again
	}
	return n, err
}

// advance reads one byte, or a whole output.
func (m *outputMender) advance() error {
	const key = "output"
	c, err := m.from.ReadByte()
	if err != nil {
		return err
	}
	m.ready = append(m.ready, c)
	switch {
	case m.inString && c == '"' && !m.escaped:
		m.inString, m.afterColon = false, false
	case m.inString:
		m.escaped = c == '\\' && !m.escaped
		if len(m.last) <= len(key) {
			m.last = append(m.last, c)
		}
	case c == '"' && m.afterColon && strings.EqualFold(string(m.last), key):
		m.afterColon = false
		return m.readOutput()
	case c == '"':
		m.inString, m.last = true, m.last[:0]
	case c > ' ':
		m.afterColon = c == ':'
	}
	return nil
}

// readOutput reads the rest of a string. Bytes that are not UTF-8 become U+FFFD, and control characters are escaped.
func (m *outputMender) readOutput() error {
	end := len(m.ready) + outputKept
	for {
		c, _, err := m.from.ReadRune()
		if err != nil {
			return err
		}
		text := string(c)
		switch {
		case c == '"':
			m.ready = append(m.ready, '"')
			return nil
		case c == '\\':
			text = m.readEscape()
		case c < ' ':
			text = fmt.Sprintf(`\u%04x`, c)
		}
		if len(m.ready) < end {
			m.ready = append(m.ready, text...)
		}
	}
}

// readEscape reads what follows a backslash, and returns the whole escape. A backslash that begins none stands for itself.
func (m *outputMender) readEscape() string {
	next, _ := m.from.Peek(len("u0000")) // the next read reports an error
	var size int
	switch {
	case len(next) > 0 && strings.IndexByte(`"\/bfnrt`, next[0]) >= 0:
		size = 1
	case len(next) == len("u0000") && next[0] == 'u' && strings.TrimFunc(string(next[1:]), isHexDigit) == "":
		size = len(next)
	default:
		return `\\`
	}
	escape := `\` + string(next[:size])
	_, _ = m.from.Discard(size) // they are in the buffer
	return escape
}

func isHexDigit(c rune) bool { return unicode.Is(unicode.ASCII_Hex_Digit, c) }
