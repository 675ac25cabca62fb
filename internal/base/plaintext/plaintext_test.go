package plaintext

import (
	"errors"
	"slices"
	"testing"
)

func TestDecode(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{"", ""},
		{"a\nb\n", "a\nb\n"},
		{"a\r\nb\rc", "a\nb\nc"},
		{"\xef\xbb\xbfname = \"ö\"", "name = \"ö\""},
		{"\xff\xfea\x00\r\x00\n\x00\xf6\x00", "a\nö"},
		{"\xfe\xff\x00a\x00\n", "a\n"},
		{"\ufeffa\ufffd", "a\ufffd"},
		{"a", "a"},
		{"\xff\xfe\x3d\xd8\x00\xde", "😀"},
	} {
		if got, err := Decode([]byte(tt.in)); got != tt.want || err != nil {
			t.Errorf("Decode(%q) = %q, %v, want %q", tt.in, got, err, tt.want)
		}
	}
	for _, in := range []string{"\xe4", "\ufeff\xe4", "a\x00b\x00", "\x00a\x00b", "\xff\xfe\x00\x00a\x00\x00\x00", "\xff\xfea", "\xff\xfe\x00\xd8"} {
		if got, err := Decode([]byte(in)); !errors.Is(err, ErrEncoding) {
			t.Errorf("Decode(%q) = %q, %v, want ErrEncoding", in, got, err)
		}
	}
}

func TestLists(t *testing.T) {
	want := []string{"a:1", "b", "[::1]:2"}
	for _, in := range []string{"a:1,b,[::1]:2", "a:1, b, [::1]:2", " a:1 b\n[::1]:2\n", "a:1,\n\tb,,[::1]:2,", "a:1;b;[::1]:2"} {
		if got := List(in); !slices.Equal(got, want) {
			t.Errorf("List(%q) = %q, want %q", in, got, want)
		}
	}
	if got := List(" ,\n"); len(got) != 0 {
		t.Errorf("List of an empty text = %q", got)
	}
}

func TestCompactKeepsTheLines(t *testing.T) {
	text, lines := Compact(" a b\n\u00a0c\r\n\nd\u200be")
	if string(text) != "abcde" || !slices.Equal(lines, []int{1, 1, 2, 4, 4}) {
		t.Errorf("Compact = %q, %v", text, lines)
	}
}
