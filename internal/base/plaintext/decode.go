package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding is returned for bytes that are not text in one of the supported encodings.
var ErrEncoding = errors.New("text is neither UTF-8 nor UTF-16 with a byte-order mark")

// NewReader returns a reader that converts text to UTF-8 without a byte-order mark. Text without a mark must
// be UTF-8. Line ends are left as they are.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, newDecoder()) }

// Decode converts text as [NewReader] does, and ends its lines with "\n".
func Decode(b []byte) (string, error) {
	text, _, err := transform.Bytes(newDecoder(), b)
	if err != nil {
		return "", err
	}
	return strings.ReplaceAll(strings.ReplaceAll(string(text), "\r\n", "\n"), "\r", "\n"), nil
}

// ReadFile returns the text of a file as [Decode] does. The name "-" stands for standard input.
func ReadFile(name string) (string, error) {
	read := os.ReadFile
	if name == "-" {
		read = func(string) ([]byte, error) { return io.ReadAll(os.Stdin) }
	}
	data, err := read(name)
	if err != nil {
		return "", err
	}
	text, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// PEM prepares a file for package pem. It does not validate the text, because the notes between the blocks may
// be in any encoding. It removes every byte-order mark, because bundles are made by concatenating files.
func PEM(b []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), b) // these decoders never fail
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil)
}

// decoder returns [ErrEncoding] for input that the library would pass on in a garbled form: zero bytes, which
// UTF-16 without a mark is full of, and damaged UTF-16, which becomes U+FFFD.
type decoder struct {
	transform.Transformer
	begun, isUTF16 bool
}

func newDecoder() *decoder {
	return &decoder{Transformer: transform.Chain(unicode.BOMOverride(transform.Nop), encoding.UTF8Validator)}
}

// Transform implements [transform.Transformer].
func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !d.begun && len(src) > 0 {
		d.begun, d.isUTF16 = true, src[0] >= 0xfe
	}
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	text := dst[:nDst]
	if bytes.IndexByte(text, 0) >= 0 || d.isUTF16 && bytes.ContainsRune(text, utf8.RuneError) {
		return 0, 0, ErrEncoding
	}
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = ErrEncoding
	}
	return nDst, nSrc, err
}
