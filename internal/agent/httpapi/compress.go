package httpapi

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/turnstile"
)

// compressChunk is how much of a finished body is compressed at once.
const compressChunk = 4 * encoded.PartBytes

// compressionOf returns how a large answer to a request is compressed. On this host that would only cost time.
func compressionOf(r *http.Request) gzipped.Level {
	if r.Method != http.MethodGet || !acceptsGzip(r.Header) || sameHost(r) {
		return gzipped.None
	}
	return compressionAt(r.URL.Path)
}

// compressedLists begin the paths of the lists that grow with the cluster.
var compressedLists = []string{
	"/v1/health/", "/v1/catalog/", "/v1/coordinate/", "/v1/agent/members", "/v1/agent/services", "/v1/agent/checks", "/v1/agent/health/",
	api.Prefix + "members", api.Prefix + "discovery", api.Prefix + "reach", api.Prefix + "services", targetsPath,
	api.Prefix + transferPath + "/keys",
}

// compressionAt names the paths whose answers may be compressed. None of them may have the secret of a token, as
// those about tokens, the definitions of prepared queries and backups do. Whoever can put text beside a secret
// could guess it from the compressed sizes, which TLS does not hide.
// It is an allowlist, so that a new endpoint is safe by default.
func compressionAt(path string) gzipped.Level {
	below := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	switch {
	case below(api.KVPath), path == api.Prefix+transferPath, path == api.Prefix+"conflicts", path == "/v1/event/list":
		return gzipped.Fast
	case slices.ContainsFunc(compressedLists, below), executesQuery(path):
		return gzipped.Small
	}
	return gzipped.None
}

// executesQuery reports whether a path is that of a prepared query's result.
func executesQuery(path string) bool {
	rest, below := strings.CutPrefix(path, api.StoredQueryPath)
	return below && strings.HasSuffix(strings.TrimPrefix(rest, "/"), "/execute")
}

// acceptsGzip reports whether Accept-Encoding names gzip with a weight above 0 (RFC 9110, section 12.5.3).
func acceptsGzip(h http.Header) bool {
	for _, line := range h["Accept-Encoding"] {
		for item := range strings.SplitSeq(strings.ToLower(line), ",") {
			name, weight, weighted := strings.Cut(item, ";")
			if strings.TrimSpace(name) != "gzip" {
				continue
			}
			if !weighted {
				return true
			}
			q, err := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(weight), "q="), 64)
			return err == nil && q > 0
		}
	}
	return false
}

// sendCompressed answers with a body that is not empty. It is compressed once for all who get the same bytes.
func (c *answers) sendCompressed(w http.ResponseWriter, r *http.Request, body []byte, level gzipped.Level) error {
	c.turn.Pass() // many readers may have woken together
	sum := sha256.Sum256(body)
	e, err := c.get(&cacheRead{
		query:     query{params: string(sum[:]), gzip: level},
		ofCatalog: !strings.HasPrefix(r.URL.Path, api.KVPath),
		version:   func() uint64 { return 0 },
		read: func(*caller) (res result, _ error) {
			for part := range slices.Chunk(body, compressChunk) {
				res.parts = append(res.parts, func() any { return encoded.Raw(part) })
			}
			return res, nil
		},
	})
	if err != nil {
		return err
	}
	defer c.release(e)
	e.body.Describe(w.Header())
	c.send(w, r, e, false)
	return nil
}

// compress compresses the answers that are made for a single request, at the level that costs least. Shared ones
// are compressed in [answers].
func (s *Server) compress(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if compressionOf(r) == gzipped.None {
			next.ServeHTTP(w, r)
			return
		}
		out := &gzipWriter{ResponseWriter: w, turn: s.cache.turn}
		next.ServeHTTP(out, r)
		if out.stream != nil {
			_, _ = w.Write(out.stream.Next(nil, true)) // an error means that the client is gone
		}
	})
}

// gzipWriter compresses an answer with status 200 that begins with a large write. It holds nothing back.
type gzipWriter struct {
	http.ResponseWriter
	turn   *turnstile.Turnstile
	begun  bool            // the headers are final
	stream *gzipped.Stream // nil unless it compresses
}

// WriteHeader implements http.ResponseWriter. It leaves status 200 to the first write.
func (w *gzipWriter) WriteHeader(status int) {
	if status != http.StatusOK {
		w.begun = true
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *gzipWriter) Write(b []byte) (n int, err error) {
	h := w.Header()
	isEncoded := h["Content-Encoding"] != nil || h["Content-Length"] != nil
	if !w.begun && !isEncoded && encoded.ShouldCompress(b) {
		w.stream = &gzipped.Stream{Level: gzipped.Fast}
		encoded.MarkCompressed(h)
	}
	w.begun = true
	if w.stream == nil {
		return w.ResponseWriter.Write(b)
	}
	for part := range slices.Chunk(b, compressChunk) {
		if len(part) >= encoded.PartBytes {
			w.turn.Pass()
		}
		if _, err := w.ResponseWriter.Write(w.stream.Next(part, false)); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// FlushError is for http.ResponseController. A stream of events begins with it, and so is never compressed.
func (w *gzipWriter) FlushError() error {
	w.begun = true
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *gzipWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
