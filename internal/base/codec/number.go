package codec

import (
	"bytes"
	"iter"
	"math/bits"
	"strconv"
	"strings"
)

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

// fitsFloat reports whether a float64, which has 53 significant bits, holds n exactly.
func fitsFloat(n uint64) bool { return bits.Len64(n)-bits.TrailingZeros64(n) <= 53 }

// inexactNumbers yields the numbers in a JSON text that a float64 would round.
func inexactNumbers(text []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		if len(text) == 0 || text[0] == '"' {
			return
		}
		d := newDecoder(bytes.NewBuffer(text))
		for {
			token, err := d.ReadToken()
			if err != nil {
				return
			}
			if token.Kind() == '0' && !survivesFloat(token.String()) && !yield(token.String()) {
				return
			}
		}
	}
}

// survivesFloat reports whether a JSON number keeps its value as a float64. An integer must be exact. Few decimal fractions
// are exact in binary, so for those it is enough that the float64 has the same digits.
func survivesFloat(number string) bool {
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return false
	}
	if !strings.ContainsAny(number, ".eE") {
		return strconv.FormatFloat(f, 'f', 0, 64) == number
	}
	want := significantDigits(number)
	return significantDigits(strconv.FormatFloat(f, 'e', -1, 64)) == want ||
		significantDigits(strconv.FormatFloat(f, 'e', len(want)-1, 64)) == want
}

func significantDigits(number string) string {
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		number = number[:i]
	}
	return strings.Trim(strings.Replace(number, ".", "", 1), "-0")
}
