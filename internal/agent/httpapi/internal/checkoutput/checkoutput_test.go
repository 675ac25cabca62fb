package checkoutput

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

func mended(t *testing.T, body string) []byte {
	t.Helper()
	text, err := io.ReadAll(iotest.OneByteReader(Mend(io.NopCloser(strings.NewReader(body)))))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestAnyOutputLeavesTheStatusReadable(t *testing.T) {
	for sent, want := range map[string]string{
		"\xe9chec":                      "\ufffdchec",
		"a\nb\x1b":                      "a\nb\x1b",
		`C:\Users\u1 \"\u00e9\\`:        `C:\Users\u1 "é\`,
		strings.Repeat(`\u0041`, 1<<18): strings.Repeat("A", outputKept/6),
	} {
		var got struct{ Output, Status string }
		err := json.Unmarshal(mended(t, `{"output" : "`+sent+`", "Status": "critical"}`), &got)
		if err != nil || got.Status != "critical" || got.Output != want {
			t.Errorf("%.40q: %.40q, %v", sent, got, err)
		}
	}
}

func FuzzOutputMender(f *testing.F) {
	f.Add(`{"Tags": ["Output", "a\"b"], "Output": "\u00e9\n", "Check": {"Output": null, "x": "y"}}`)
	f.Add(`{"Output": "\`)
	f.Fuzz(func(t *testing.T, body string) {
		got := mended(t, body)
		if json.Valid([]byte(body)) && utf8.ValidString(body) && len(body) < outputKept && string(got) != body {
			t.Errorf("%q became %q", body, got)
		}
	})
}
