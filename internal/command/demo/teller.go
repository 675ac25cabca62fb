package demo

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

// teller writes a story for people. The first error of the writer is kept and
// ends all output.
type teller struct {
	tabular.Printer
	colour  bool
	chapter int
}

func newTeller(w io.Writer, colour bool) teller {
	return teller{Printer: tabular.Printer{W: w}, colour: colour}
}

var (
	styleTitle = lipgloss.NewStyle().Bold(true).Foreground(lipgloss.Cyan)
	styleTime  = lipgloss.NewStyle().Foreground(lipgloss.Yellow)
	styleBar   = lipgloss.NewStyle().Foreground(lipgloss.Green)
	styleQuiet = lipgloss.NewStyle().Faint(true)
)

func (t *teller) paint(s lipgloss.Style, text string) string {
	if !t.colour {
		return text
	}
	return s.Render(text)
}

// begin opens a chapter with its title and what it is about.
func (t *teller) begin(title string, lines ...string) {
	t.chapter++
	t.Printf("\n%s\n", t.paint(styleTitle, fmt.Sprintf("%d. %s", t.chapter, title)))
	t.say(lines...)
}

// say writes lines of prose.
func (t *teller) say(lines ...string) {
	for _, line := range lines {
		t.Printf("   %s\n", line)
	}
}

// at writes what happened some seconds after the cause of the chapter.
func (t *teller) at(seconds float64, format string, args ...any) {
	t.Printf("   %s  %s\n", t.paint(styleTime, fmt.Sprintf("%9s", span(seconds))), fmt.Sprintf(format, args...))
}

// line is what happened some seconds after a cause.
type line struct {
	seconds float64
	text    string
}

// inOrder writes lines by their time, where the order is not known before.
func (t *teller) inOrder(lines []line) {
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.seconds, b.seconds) })
	for _, l := range lines {
		t.at(l.seconds, "%s", l.text)
	}
}

// textWidth is how long a line of a story may be, without its margin.
const textWidth = 76

// long writes a line that may have to be wrapped.
func (t *teller) long(l line) {
	const margin = 11 // of the times
	lines := wrap(l.text, textWidth-margin)
	t.at(l.seconds, "%s", lines[0])
	for _, more := range lines[1:] {
		t.say(strings.Repeat(" ", margin) + more)
	}
}

// account writes who told whom, and what that amounts to.
func (t *teller) account(a *account) {
	for _, l := range a.tellers {
		t.long(l)
	}
	t.say(wrap(strings.Join(a.sentences, " "), textWidth)...)
}

// wrap breaks a text between words into lines of at most a width.
func wrap(text string, width int) []string {
	lines := []string{""}
	for word := range strings.FieldsSeq(text) {
		switch last := &lines[len(lines)-1]; {
		case *last == "":
			*last = word
		case lipgloss.Width(*last)+1+lipgloss.Width(word) <= width:
			*last += " " + word
		default:
			lines = append(lines, word)
		}
	}
	return lines
}

// barWidth is the width of the longest bar. The rest of a line of 80 columns is for text.
const barWidth = 26

// hops draws how a write travelled, one line for each number of hops.
func (t *teller) hops(hops []Hop) {
	most := 1
	for _, h := range hops {
		most = max(most, h.Nodes)
	}
	for _, h := range hops {
		bar := strings.Repeat("█", max(h.Nodes*barWidth/most, 1))
		label, when := fmt.Sprintf("hop %-2d", h.Hop), span(h.FirstS)
		if h.Hop == compared {
			label = "repair"
		}
		switch {
		case h.Hop == 0:
			when = "the writer"
		case h.Nodes > 1:
			when = "at " + when + " to " + span(h.LastS)
		default:
			when = "at " + when
		}
		t.Printf("   %s %s%s %3d %-5s %s\n", label, t.paint(styleBar, bar),
			strings.Repeat(" ", barWidth-max(h.Nodes*barWidth/most, 1)),
			h.Nodes, tabular.Noun(h.Nodes, "node"), t.paint(styleTime, when))
	}
}

// span writes a number of seconds with three digits or so.
func span(seconds float64) string {
	switch {
	case seconds < 0.01:
		return fmt.Sprintf("%.2f ms", 1000*seconds)
	case seconds < 1:
		return fmt.Sprintf("%.0f ms", 1000*seconds)
	}
	return fmt.Sprintf("%.2f s", seconds)
}
