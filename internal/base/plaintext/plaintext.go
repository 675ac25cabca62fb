// Package plaintext reads text as people save and type it: files with a byte-order mark or with the line
// ends of any system, and lists with any separator.
package plaintext

import (
	"bytes"
	"fmt"
	"strings"
)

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
