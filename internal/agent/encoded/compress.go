package encoded

import (
	"bytes"
	"net/http"
)

// CompressMin is the size from which a body is compressed. A smaller one is three packets at most.
const CompressMin = 4 << 10

// ShouldCompress reports whether a whole body is large enough to compress, and safe.
func ShouldCompress(body []byte) bool { return len(body) >= CompressMin && !mayHaveCredentials(body) }

// mayHaveCredentials reports whether JSON may have an api.CheckDefinition with headers, a body, or a URL with a user
// or a query. It searches the text, since that is all there is of another datacenter's answer.
func mayHaveCredentials(text []byte) bool {
	if bytes.Contains(text, []byte(`"Header":`)) || bytes.Contains(text, []byte(`"Body":`)) {
		return true
	}
	for {
		_, rest, found := bytes.Cut(text, []byte(`"HTTP":`))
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

// MarkCompressed sets the headers of a compressed body.
func MarkCompressed(h http.Header) {
	h.Set("Content-Encoding", "gzip")
	h.Set("Vary", "Accept-Encoding")
}
