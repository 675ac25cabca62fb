package check

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

const (
	// partMax is the most bytes of each of the two parts of an excerpt. The rest of the catalog's limit is for what a
	// check says before the excerpt, such as a URL and a status.
	partMax = (catalog.OutputMax - 512) / 2
	// gap stands for what an excerpt leaves out.
	gap = "\n[…]\n"
)

// excerpt keeps the beginning and the end of what is written to it. Both are needed, because a stack trace has
// its cause in the first line in some languages, and in the last line in others.
type excerpt struct {
	head, tail []byte
	hasGap     bool
}

// Write implements [io.Writer].
func (e *excerpt) Write(p []byte) (int, error) {
	toHead := min(len(p), partMax-len(e.head))
	e.head = append(e.head, p[:toHead]...)
	rest := p[toHead:]
	e.hasGap = e.hasGap || len(e.tail)+len(rest) > partMax
	e.tail = append(e.tail, rest[max(0, len(rest)-partMax):]...)
	if more := len(e.tail) - partMax; more > 0 {
		e.tail = append(e.tail[:0], e.tail[more:]...)
	}
	return len(p), nil
}

// String returns the excerpt as valid text.
func (e *excerpt) String() string {
	text := string(e.head) + string(e.tail)
	if e.hasGap {
		text = string(withWholeEnd(e.head)) + gap + string(withWholeStart(e.tail))
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// withWholeEnd drops the incomplete line at the end of a part. If that line is half of the part or more, it drops only
// the last character, which may be incomplete.
func withWholeEnd(part []byte) []byte {
	if at := bytes.LastIndexByte(part, '\n'); at > len(part)/2 {
		return part[:at]
	}
	end := len(part) - 1
	for end > len(part)-utf8.UTFMax && !utf8.RuneStart(part[end]) {
		end--
	}
	return part[:end]
}

// withWholeStart is like withWholeEnd, for the beginning of a part.
func withWholeStart(part []byte) []byte {
	if at := bytes.IndexByte(part, '\n'); at >= 0 && at < len(part)/2 {
		return part[at+1:]
	}
	start := 0
	for start < utf8.UTFMax-1 && !utf8.RuneStart(part[start]) {
		start++
	}
	return part[start:]
}
