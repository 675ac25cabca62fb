// Package plaintext reads text files in the forms in which editors and shells save
// them: with a byte-order mark, in UTF-16, with the line ends of any system.
package plaintext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrEncoding is returned for bytes that are neither UTF-8 nor UTF-16.
var ErrEncoding = errors.New("text is neither UTF-8 nor UTF-16")

const (
	markUTF8 = "\xef\xbb\xbf"
	markLE   = "\xff\xfe"
	markBE   = "\xfe\xff"
)

// Decode returns a text as UTF-8 without a byte-order mark, with lines that end in "\n".
// UTF-16 without a mark is recognised by the zero in each ASCII character, of which these
// files consist.
func Decode(b []byte) (string, error) {
	text := string(b)
	switch {
	case strings.HasPrefix(text, markUTF8):
		text = text[len(markUTF8):]
	case strings.HasPrefix(text, markLE):
		return decode16(b[2:], binary.LittleEndian)
	case strings.HasPrefix(text, markBE):
		return decode16(b[2:], binary.BigEndian)
	case len(b) >= 2 && b[0] != 0 && b[1] == 0:
		return decode16(b, binary.LittleEndian)
	case len(b) >= 2 && b[0] == 0 && b[1] != 0:
		return decode16(b, binary.BigEndian)
	}
	if !utf8.ValidString(text) {
		return "", ErrEncoding
	}
	return unixLines(text), nil
}

func decode16(b []byte, order binary.ByteOrder) (string, error) {
	if len(b)%2 != 0 {
		return "", ErrEncoding
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	text := string(utf16.Decode(units))
	if strings.ContainsRune(text, utf8.RuneError) {
		return "", ErrEncoding
	}
	return unixLines(text), nil
}

// unixLines ends the lines of Windows and of old Macs with "\n".
func unixLines(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// List splits elements that people separate by commas, spaces or line breaks. No
// element is empty.
func List(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || isSpace(r) })
}

// Some joins the first items with commas, and says how many more there are.
func Some(items []string, most int) string {
	if more := len(items) - most; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), more)
	}
	return strings.Join(items, ", ")
}

// isSpace reports whether a character is white space, or an invisible one, as in text that was
// copied from a web page.
func isSpace(r rune) bool {
	return strings.ContainsRune(" \t\r\n\v\f\u0085\u00a0\u200b\u2060\ufeff", r)
}

// Trim removes white space and invisible characters from both ends.
func Trim(text string) string { return strings.TrimFunc(text, isSpace) }

// Compact removes all white space and invisible characters. It also returns, for each byte that is
// left, the number of its line, from 1.
func Compact(text string) (compact []byte, lines []int) {
	var out bytes.Buffer
	line := 1
	for _, r := range text {
		if !isSpace(r) {
			out.WriteRune(r)
		}
		for len(lines) < out.Len() {
			lines = append(lines, line)
		}
		if r == '\n' {
			line++
		}
	}
	return out.Bytes(), lines
}
