package jsonappend

import (
	"encoding/json"
	"testing"

	"pgregory.net/rapid"
)

func TestStringsAreEscapedAsByPackageJSON(t *testing.T) {
	compare := func(t rapid.TB, s string) {
		want, _ := json.Marshal(s)
		if got := String(nil, "", s); string(got) != string(want) {
			t.Fatalf("%q: got %s, want %s", s, got, want)
		}
	}
	for r := range rune(1 << 16) {
		compare(t, "a"+string(r)+string([]byte{byte(r >> 8), byte(r)}))
	}
	rapid.Check(t, func(t *rapid.T) {
		compare(t, string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"))+rapid.String().Draw(t, "text"))
	})
}
