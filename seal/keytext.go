package seal

import (
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// keyText reads the text of a key file word by word. It ignores what copying through a
// shell, an editor or a chat changes: spaces, line breaks within a key, upper case. Each
// key has its checksum beside it.
type keyText struct {
	rest  []byte // lower case, without white space
	lines []int  // the line of each byte of rest, then the last line once more
	line  int    // where the word read last began
}

func newKeyText(text []byte) (*keyText, error) {
	decoded, err := plaintext.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	t := &keyText{line: 1}
	t.rest, t.lines = plaintext.Compact(strings.ToLower(decoded))
	last := 1
	if n := len(t.lines); n > 0 {
		last = t.lines[n-1]
	}
	t.lines = append(t.lines, last)
	return t, nil
}

// word reads the given word, and reports whether it was next.
func (t *keyText) word(word string) bool {
	t.line = t.lines[0]
	plain := strings.ReplaceAll(word, " ", "")
	if !strings.HasPrefix(string(t.rest), plain) {
		return false
	}
	t.skip(len(plain))
	return true
}

// digits fills dst from as many hexadecimal digits as it needs.
func (t *keyText) digits(dst []byte) bool {
	n := hex.EncodedLen(len(dst))
	if len(t.rest) < n {
		return false
	}
	if _, err := hex.Decode(dst, t.rest[:n]); err != nil {
		return false
	}
	t.skip(n)
	return true
}

func (t *keyText) skip(n int) { t.rest, t.lines = t.rest[n:], t.lines[n:] }

// fault returns an error about the word that was read last.
func (t *keyText) fault(format string, args ...any) error {
	return fmt.Errorf("%w: line %d: %w", ErrKeyFile, t.line, fmt.Errorf(format, args...))
}
