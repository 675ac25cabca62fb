// Package jsonappend appends values to a JSON text without reflection. It writes the same bytes as [json.Marshal].
//
// Each function first appends a prefix as it is. The prefix usually holds punctuation and the name of a field, as in `,"Port":`.
package jsonappend

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"
)

// Bool appends a Boolean value.
func Bool(text []byte, prefix string, v bool) []byte {
	return strconv.AppendBool(append(text, prefix...), v)
}

// Int appends a signed number.
func Int(text []byte, prefix string, v int) []byte {
	return strconv.AppendInt(append(text, prefix...), int64(v), 10)
}

// Uint appends an unsigned number.
func Uint(text []byte, prefix string, v uint64) []byte {
	return strconv.AppendUint(append(text, prefix...), v, 10)
}

// Base64 appends binary data as a string in base64, or null if the data is empty.
func Base64(text []byte, prefix, data string) []byte {
	text = append(text, prefix...)
	if data == "" {
		return append(text, "null"...)
	}
	text = base64.StdEncoding.AppendEncode(append(text, '"'), []byte(data))
	return append(text, '"')
}

// These tables are filled by package json, so that both packages escape the same characters in the same way.
var (
	asciiForms, isPlain = asciiTables()
	invalidByteForm     = formOf("\xff")
)

// formOf returns how package json writes a character inside a string.
func formOf(character string) string {
	quoted, _ := json.Marshal(character) // a string never fails
	return string(quoted[1 : len(quoted)-1])
}

// asciiTables returns the form of each ASCII character, and which bytes are ASCII characters that need no escape.
func asciiTables() (forms [utf8.RuneSelf]string, plain [256]bool) {
	for c := range rune(utf8.RuneSelf) {
		forms[c] = formOf(string(c))
		plain[c] = len(forms[c]) == 1
	}
	return forms, plain
}

// String appends a string.
func String(text []byte, prefix, s string) []byte {
	text = append(append(text, prefix...), '"')
	for s != "" {
		plain := 0
		for plain < len(s) && isPlain[s[plain]] {
			plain++
		}
		text = append(text, s[:plain]...)
		if plain == len(s) {
			break
		}
		text, s = firstCharacter(text, s[plain:])
	}
	return append(text, '"')
}

// firstCharacter appends the first character of s, escaped if necessary, and returns the rest of s.
func firstCharacter(text []byte, s string) (_ []byte, rest string) {
	r, size := utf8.DecodeRuneInString(s)
	form := s[:size]
	switch {
	case r < utf8.RuneSelf:
		form = asciiForms[r]
	case size == 1:
		form = invalidByteForm
	case r == '\u2028':
		form = `\u2028`
	case r == '\u2029':
		form = `\u2029`
	}
	return append(text, form...), s[size:]
}

// List appends a list whose items are appended by a function. Unlike package json, it writes a nil list as [].
func List[T any](text []byte, prefix string, items []T, item func([]byte, *T) []byte) []byte {
	text = append(append(text, prefix...), '[')
	for i := range items {
		if i > 0 {
			text = append(text, ',')
		}
		text = item(text, &items[i])
	}
	return append(text, ']')
}

// Strings is [List] for strings.
func Strings(text []byte, prefix string, items []string) []byte {
	return List(text, prefix, items, func(text []byte, s *string) []byte { return String(text, "", *s) })
}

// Map appends a map in the order of its keys. Unlike package json, it writes a nil map as {}.
func Map[V any](text []byte, prefix string, m map[string]V, value func(text []byte, prefix string, v V) []byte) []byte {
	keys := make([]string, 0, 16) // this many keys stay on the stack
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	text = append(append(text, prefix...), '{')
	separator := ""
	for _, key := range keys {
		text = String(text, separator, key)
		text = value(text, ":", m[key])
		separator = ","
	}
	return append(text, '}')
}
