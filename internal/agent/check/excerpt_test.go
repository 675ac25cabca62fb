package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAnExcerptKeepsBothEndsAndMarksTheGap(t *testing.T) {
	const frame = "\tat com.example.shop.Cart.total(Cart.java:42)\n"
	fits := strings.Repeat("é", partMax)
	for name, c := range map[string]struct{ text, start, around, end string }{
		"short":      {"no space\n", "no space\n", "", ""},
		"just fits":  {fits, fits, "", ""},
		"trace":      {"NullPointerException\n" + strings.Repeat(frame, 100) + "the cause", "NullPointerException\n" + frame, "42)" + gap + "\tat com", frame + "the cause"},
		"characters": {strings.Repeat("€", 2000), "€", "€" + gap + "€", "€"},
	} {
		for _, size := range []int{1, 100, 1 << 20} {
			var e excerpt
			for chunk := range slices.Chunk([]byte(c.text), size) {
				fmt.Fprintf(&e, "%s", chunk)
			}
			got := e.String()
			isWhole := c.around == ""
			if isWhole && got != c.text {
				t.Errorf("%s, in writes of %d bytes: the text has changed to %q", name, size, got)
			}
			hasParts := strings.HasPrefix(got, c.start) && strings.Contains(got, c.around) && strings.HasSuffix(got, c.end)
			if !hasParts || strings.Contains(got, "\uFFFD") || len(got) > 2*partMax+len(gap) {
				t.Errorf("%s, in writes of %d bytes: %q", name, size, got)
			}
		}
	}
}
