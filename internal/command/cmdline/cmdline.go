// Package cmdline writes the commands that hearsay prints for people to run. Such a command must mean the same
// in another shell, so it depends neither on variables nor on the working directory.
package cmdline

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// Pipe stands for the path of a pipe, such as /dev/fd/63, which ends with this process.
const Pipe = "PIPE"

// Agent says how a command reaches its agent. Empty fields are left out.
type Agent struct{ HTTP, TokenFile, CAFile, ClientCert, ClientKey string }

// Here marks the place of the agent's flags among the words of a command. No argument can have this byte.
const Here = "\x00"

// Command returns a command of hearsay for this agent, as one line for a shell. The flags for the
// agent come last, unless a word is [Here].
func (a Agent) Command(words ...string) string {
	var rest []string
	if at := slices.Index(words, Here); at >= 0 {
		words, rest = words[:at], words[at+1:]
	}
	return Join(slices.Concat([]string{"hearsay"}, words, a.Flags(), rest)...)
}

// Flags returns the flags that choose the agent.
func (a Agent) Flags() (flags []string) {
	addrs := plaintext.List(a.HTTP)
	for i, addr := range addrs {
		if socket, is := strings.CutPrefix(addr, "unix://"); is && !strings.HasPrefix(socket, "@") { // @ begins an abstract one
			addrs[i] = "unix://" + Path(socket)
		}
	}
	for _, flag := range [][2]string{
		{"--http", strings.Join(addrs, ",")},
		{"--token-file", Path(a.TokenFile)},
		{"--ca-file", Path(a.CAFile)},
		{"--client-cert", Path(a.ClientCert)},
		{"--client-key", Path(a.ClientKey)},
	} {
		if flag[1] != "" {
			flags = append(flags, flag[:]...)
		}
	}
	return flags
}

// Path returns the name by which another process finds a file, or [Pipe] if there is none.
func Path(name string) string {
	info, err := os.Stat(name)
	isPipe := err == nil && info.Mode()&os.ModeNamedPipe != 0
	if isPipe || name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") {
		return Pipe
	}
	if absolute, err := filepath.Abs(name); err == nil && name != "" {
		return absolute
	}
	return name
}

// Join returns words as they must be typed in the shell of this system. The line has only printable characters.
func Join(words ...string) string {
	if runtime.GOOS == "windows" {
		return join(words, quoteWindows)
	}
	return join(words, quotePrintable)
}

// Exec returns a program with its arguments as the value of --exec, which has the quotes of sh on all systems.
func Exec(words ...string) string { return join(words, quote) }

func join(words []string, quote func(string) string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

var plainWord = regexp.MustCompile(`^[\w./:=@,+-]+$`)

func quote(word string) string {
	switch {
	case plainWord.MatchString(word):
		return word
	case strings.Contains(word, "'") && !strings.ContainsAny(word, "\"\\$`!"):
		return `"` + word + `"`
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }

// quotePrintable has printf make the characters that a terminal must not get, since not every sh knows $'…'. The shell
// drops newlines at the end of such a word.
func quotePrintable(word string) string {
	if !strings.ContainsFunc(word, isUnprintable) {
		return quote(word)
	}
	var text strings.Builder
	for _, b := range []byte(word) {
		if b < ' ' || b > '~' || b == '\\' || b == '!' {
			fmt.Fprintf(&text, `\0%03o`, b)
		} else {
			text.WriteByte(b)
		}
	}
	return `"$(printf %b ` + quote(text.String()) + `)"`
}

var beforeQuote = regexp.MustCompile(`(\\+)("|$)`)

// quoteWindows quotes for cmd, which knows no single quotes and cannot take a control character.
func quoteWindows(word string) string {
	if plainWord.MatchString(strings.ReplaceAll(word, `\`, "/")) {
		return word
	}
	word = strings.Join(strings.FieldsFunc(word, isUnprintable), " ")
	return `"` + strings.ReplaceAll(beforeQuote.ReplaceAllString(word, "$1$1$2"), `"`, `\"`) + `"`
}
