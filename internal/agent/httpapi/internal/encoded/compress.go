package encoded

import (
	"bytes"
	"net/http"
)

// CompressMin is the size from which a body is compressed. A smaller one is three packets at most.
// A higher minimum would spare clients little, since decompressing is cheap compared with decoding the JSON.
const CompressMin = 4 << 10

// ShouldCompress reports whether a whole body is large enough to compress, and safe.
func ShouldCompress(body []byte) bool { return len(body) >= CompressMin && !mayHaveCredentials(body) }

// mayHaveCredentials reports whether JSON may have an api.CheckDefinition with headers, a body, or a URL with a user
// or a query. It searches the text, since that is all there is of another datacenter's answer.
func mayHaveCredentials(text []byte) bool {
	_, hasHeader := afterField(text, `"Header":`)
	_, hasBody := afterField(text, `"Body":`)
	if hasHeader || hasBody {
		return true
	}
	for {
		rest, found := afterField(text, `"HTTP":`)
		if !found {
			return false
		}
		var url []byte
		url, text, _ = bytes.Cut(bytes.TrimLeft(rest, ` "`), []byte(`"`))
		if bytes.ContainsAny(url, `@?\`) { // an escaped quote would hide the rest
			return true
		}
	}
}

// afterField returns the text after the first occurrence of a field's quoted name. It searches for the name without
// its opening quote, because [bytes.Index] is fast only if the first byte is rare.
func afterField(text []byte, quoted string) (rest []byte, found bool) {
	name := []byte(quoted[1:])
	for {
		before, after, found := bytes.Cut(text, name)
		if !found || bytes.HasSuffix(before, []byte(`"`)) {
			return after, found
		}
		text = after
	}
}

// MarkCompressed sets the headers of a compressed body.
func MarkCompressed(h http.Header) {
	h.Set("Content-Encoding", "gzip")
	h.Set("Vary", "Accept-Encoding")
}
