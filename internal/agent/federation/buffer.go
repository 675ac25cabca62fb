package federation

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

// compressMin is the size from which a body is compressed.
const compressMin = 512

// compressors are reused, since each takes 800 kB. They are few, since a burst of changes answers
// thousands of blocking queries at once.
var (
	compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
	compressing = make(chan struct{}, 4)
)

// buffer is an [http.ResponseWriter] that keeps a response until it is complete.
type buffer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

// Header implements http.ResponseWriter.
func (b *buffer) Header() http.Header { return b.header }

// WriteHeader implements http.ResponseWriter.
func (b *buffer) WriteHeader(status int) {
	if b.status == 0 {
		b.status = status
	}
}

// Write implements http.ResponseWriter. It keeps one byte more than a link takes, which the other side refuses.
func (b *buffer) Write(text []byte) (int, error) {
	b.WriteHeader(http.StatusOK)
	b.body.Write(text[:min(len(text), bodyMax+1-b.body.Len())])
	return len(text), nil
}

// send sends the response, without its body if the caller has that.
func (b *buffer) send(w http.ResponseWriter, r *http.Request) {
	b.WriteHeader(http.StatusOK)
	body := b.body.Bytes()
	b.header.Del("Content-Length")
	switch have := r.Header.Get(haveHeader); {
	case have != "" && have == watch.Sum(body):
		b.header.Set(haveHeader, "true")
		body = nil
	case len(body) >= compressMin && r.Header.Get("Accept-Encoding") == "gzip":
		b.header.Set("Content-Encoding", "gzip")
		body = compress(body)
	}
	b.body = bytes.Buffer{} // a slow link may take long
	w.WriteHeader(b.status)
	_, _ = w.Write(body) // an error means that the caller is gone
}

func compress(body []byte) []byte {
	compressing <- struct{}{}
	defer func() { <-compressing }()
	var out bytes.Buffer
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	z.Reset(&out)
	_, _ = z.Write(body) // a buffer never fails
	_ = z.Close()
	return out.Bytes()
}
