package plaintext

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func TestLongTextsAreReadInAnyEncoding(t *testing.T) {
	text := strings.Repeat("a café 🜚\r\n", 2000)
	encode := func(order binary.AppendByteOrder, mark string) string {
		out := []byte(mark)
		for _, unit := range utf16.Encode([]rune(text)) {
			out = order.AppendUint16(out, unit)
		}
		return string(out)
	}
	for name, saved := range map[string]string{
		"UTF-8": text, "UTF-8 with mark": "\ufeff" + text,
		"little endian": encode(binary.LittleEndian, "\xff\xfe"), "big endian": encode(binary.BigEndian, "\xfe\xff"),
	} {
		for _, from := range []io.Reader{strings.NewReader(saved), iotest.OneByteReader(strings.NewReader(saved))} {
			if got, err := io.ReadAll(NewReader(from)); err != nil || string(got) != text {
				t.Errorf("%s: %d bytes, %v; want %d", name, len(got), err, len(text))
			}
		}
	}
	for _, damaged := range []string{
		"\xff\xfea", "\xff\xfe\x3e\xd8", "\xff\xfe\x3e\xd8a\x00", text + "caf\xe9", "\ufeff" + text + "caf\xe9\n",
		encode(binary.LittleEndian, ""), encode(binary.BigEndian, ""),
	} {
		if got, err := io.ReadAll(NewReader(strings.NewReader(damaged))); !errors.Is(err, ErrEncoding) {
			t.Errorf("%.20q is read as %.20q, %v", damaged, got, err)
		}
	}
	if got, err := io.ReadAll(NewReader(strings.NewReader(""))); err != nil || len(got) > 0 {
		t.Errorf("empty input is read as %q, %v", got, err)
	}
}
