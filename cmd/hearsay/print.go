package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

// escape makes text from other machines safe to print. Characters that could move the cursor,
// change colours or the direction of writing are shown as Go escapes.
func escape(text string) string {
	if !strings.ContainsFunc(text, needsEscape) && utf8.ValidString(text) {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case needsEscape(r):
			quoted := strconv.QuoteRuneToASCII(r)
			b.WriteString(quoted[1 : len(quoted)-1])
		default:
			b.WriteRune(r)
		}
		i += size
	}
	return b.String()
}

// needsEscape holds for controls, formats such as bidi overrides, and spaces
// that are not the ordinary one.
func needsEscape(r rune) bool { return !unicode.IsPrint(r) }

// printf prints to standard output. The caller escapes text from other machines.
func (t *terminal) printf(format string, args ...any) error {
	_, err := fmt.Fprintf(t.stdout, format, args...)
	return err
}

// println prints a text to standard output, escaped, as one line.
func (t *terminal) println(text string) error { return t.printf("%s\n", escape(text)) }

// warnf prints a warning, escaped, as one line.
func (t *terminal) warnf(format string, args ...any) {
	fmt.Fprintln(t.stderr, "hearsay: warning: "+escape(fmt.Sprintf(format, args...)))
}

// table prints rows in aligned columns, two spaces apart; cells are escaped.
func table(w io.Writer, rows [][]string) error {
	var b strings.Builder
	for line := range strings.Lines(aligned(rows)) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// aligned returns rows as lines of equal length, in which each cell is followed by at least two spaces.
func aligned(rows [][]string) string {
	columns := 0
	for _, row := range rows {
		columns = max(columns, len(row))
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for _, cell := range row {
			fmt.Fprint(w, escape(cell), "\t")
		}
		fmt.Fprintln(w, strings.Repeat("\t", columns-len(row))) // a short row would end the other columns
	}
	_ = w.Flush() // a Builder never fails
	return b.String()
}

// show prints a value as JSON if that is asked for, and otherwise its rows as a table.
func (t *terminal) show(asJSON bool, value any, rows [][]string) error {
	if asJSON {
		return printJSON(t.stdout, value)
	}
	return table(t.stdout, rows)
}

// width returns how many columns of a terminal a table takes.
func width(rows [][]string) int {
	first, _, _ := strings.Cut(aligned(rows), "\n")
	return utf8.RuneCountInString(first) - 2
}

// counted returns a number of things, in the plural unless it is one.
func counted(n int, thing string) string { return strconv.Itoa(n) + " " + tabular.Noun(n, thing) }

// membersHave begins a sentence such as "2 of 3 members have", or "1 of 1 member has".
func membersHave(some, all int) string {
	if all == 1 {
		return strconv.Itoa(some) + " of 1 member has"
	}
	return strconv.Itoa(some) + " of " + counted(all, "member") + " have"
}

// printJSON prints a value as indented JSON, without escaping HTML characters.
func printJSON(w io.Writer, value any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(value)
}

// printLine prints a value as one line of JSON.
func printLine(w io.Writer, value any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(value)
}

// ago returns how long ago something was, to the second.
func ago(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return max(now.Sub(t), 0).Truncate(time.Second).String()
}
