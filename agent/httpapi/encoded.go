package httpapi

import (
	"bytes"
	"container/list"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/gzipped"
)

// result is the answer to a read, before it is encoded.
type result struct {
	// parts make the body: one value, or lists that are joined. A part may be called again at any time, and must
	// then return the same.
	parts   []func() any
	bytes   int // about how long the body is; 0 if the parts are of similar size
	index   uint64
	found   bool      // see [noteFound]
	held    int       // how many instances are a last resort
	expires time.Time // when the first value in it does, by the time of the cluster; zero: never
}

// whole returns the parts of a body that is not divided.
func whole(body any) []func() any { return []func() any{func() any { return body }} }

// rawText is a body that is not JSON.
type rawText string

// A long list is converted, encoded and kept in parts of about partBytes. All checks of a large cluster take
// 100 MB in either form. After one allocation of that size, every goroutine that allocates must help the garbage
// collector; and the copy of such a buffer cannot be interrupted.
const (
	partBytes = 64 << 10
	listPart  = 128 // checks, instances or nodes
)

// encoded is an answer as it goes to readers.
type encoded struct {
	result
	pretty      bool
	ofCatalog   bool
	streamAbove int // the size before compression above which it is streamed; 0: never
	size        int // of the body; -1 if it is streamed
	plain       int // the size before compression; an estimate if it is streamed
	turn        *turnstile
	idle        *idleAnswers // where it goes after its last reader

	version   uint64      // the data was at least this new
	decisions decisions   // on which it depends
	hidden    *acl.Access // the first object that its readers may not see, if there is one

	encoding sync.Mutex     // held while a reader encodes a part
	gzip     gzipped.Stream // guarded by encoding, except for its level

	// The lock of [answers] guards the rest.
	texts   [][]byte        // of the parts; nil for one that is not kept. The first always is
	kept    []*list.Element // the places of texts in answers.queue
	of      *variants       // where new readers find it; nil if they do not
	rights  []string        // under which they do
	readers int
	idleAt  *list.Element // its place in idle; nil if it is not there
}

// encode encodes a result, or only the beginning of one that is streamed.
func (e *encoded) encode(res *result, pretty bool) error {
	e.result, e.pretty, e.texts = *res, pretty, make([][]byte, len(res.parts))
	for i := range e.texts {
		if i > 0 {
			if total := e.estimate(i); e.streamAbove > 0 && total > e.streamAbove {
				e.size, e.plain = -1, total
				break
			}
			e.turn.pass()
		}
		text, err := e.plainPart(i)
		if err != nil {
			return err
		}
		if len(e.parts) == 1 && !shouldCompress(text) {
			e.gzip.Level = gzipped.None
		}
		e.texts[i] = e.compressPart(i, text)
		e.plain += len(text)
		e.size += len(e.texts[i])
	}
	e.joinIfShort()
	e.parts[0] = nil // so a short answer does not keep its snapshot alive
	return nil
}

// estimate returns about how long the body is before compression, once some parts are encoded.
func (e *encoded) estimate(parts int) int {
	if e.bytes > 0 {
		return max(e.bytes, e.plain)
	}
	return e.plain / parts * len(e.parts)
}

// joinIfShort makes one part of an answer that compression has made too short for turns.
func (e *encoded) joinIfShort() {
	if e.plain > gatherMax && !e.isStreamed() && e.size <= gatherMax {
		e.texts, e.parts = [][]byte{bytes.Join(e.texts, nil)}, whole(nil)
		e.gzip = gzipped.Stream{Level: e.gzip.Level} // no part is made again
	}
}

func (e *encoded) isStreamed() bool { return e.size < 0 }

// encodePart returns a part as it is sent.
func (e *encoded) encodePart(i int) ([]byte, error) {
	text, err := e.plainPart(i)
	if err != nil {
		return nil, err
	}
	return e.compressPart(i, text), nil
}

func (e *encoded) compressPart(i int, text []byte) []byte {
	if e.gzip.Level == gzipped.None {
		return text
	}
	last := i == len(e.parts)-1
	if mayHaveCredentials(text) { // the headers may have been sent, so it is too late to do without gzip
		return e.gzip.SecretPart(i, text, last)
	}
	return e.gzip.Part(i, text, last)
}

func (e *encoded) plainPart(i int) ([]byte, error) {
	body := e.parts[i]()
	if raw, is := body.(rawText); is {
		return []byte(raw), nil
	}
	text, err := encode(body, e.pretty)
	if i > 0 {
		text[0] = ','
	}
	if i < len(e.parts)-1 {
		text = bytes.TrimSpace(bytes.TrimSuffix(text, []byte("]\n")))
	}
	return text, err
}

// length returns about how many bytes the answer may keep in memory.
func (e *encoded) length() int {
	switch {
	case e.isStreamed():
		return answersBytes
	case len(e.parts) > 1: // they hold their data, however well that compresses
		return e.plain
	}
	return e.size
}

// describe sets the headers that come from an answer.
func (e *encoded) describe(w http.ResponseWriter) {
	setIndex(w, e.index)
	noteFound(w, e.found)
	e.describeBody(w.Header())
}

func (e *encoded) describeBody(h http.Header) {
	if e.gzip.Level != gzipped.None {
		markCompressed(h)
	}
	if !e.isStreamed() {
		h["Content-Length"] = []string{strconv.Itoa(e.size)}
	}
}

// send writes the body of an answer. If that is long, a reader that has waited takes a turn first, since many others
// woke with it.
func (c *answers) send(w http.ResponseWriter, r *http.Request, e *encoded, waited bool) {
	if len(e.parts) == 1 && e.size <= gatherMax {
		writeWhole(w, r, e.texts[0])
		return
	}
	if r.Method == http.MethodHead {
		return
	}
	writeInBulk(w)
	for i := range e.parts {
		if waited || i > 0 {
			c.turn.pass()
		}
		text, err := c.text(e, i)
		if err != nil { // it is too late for a status, and the client must not take the body for complete
			panic(http.ErrAbortHandler)
		}
		if c.turn.write(w, text) != nil { // the client is gone
			return
		}
	}
}
