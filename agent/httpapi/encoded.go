package httpapi

import (
	"bytes"
	"container/list"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// result is the answer to a read, before it is encoded.
type result struct {
	// parts make the body: one value, or lists that are joined. A part may be called again at any time, and must
	// then return the same.
	parts   []func() any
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
	pretty bool
	size   int // of the body; -1 if that is too large to be encoded before it is sent
	turn   *turnstile
	idle   *idleAnswers // where it goes after its last reader

	version   uint64      // the data was at least this new
	decisions decisions   // on which it depends
	hidden    *acl.Access // the first object that its readers may not see, if there is one

	encoding sync.Mutex // held while a part is encoded again

	// The lock of [answers] guards the rest.
	texts   [][]byte        // of the parts; nil for one that is not kept. The first always is
	kept    []*list.Element // the places of texts in answers.queue
	of      *variants       // where new readers find it; nil if they do not
	rights  []string        // under which they do
	readers int
	idleAt  *list.Element // its place in idle; nil if it is not there
}

// encode encodes a result, or as much of its beginning as may be kept.
func (e *encoded) encode(res *result, pretty bool) (err error) {
	e.result, e.pretty, e.texts = *res, pretty, make([][]byte, len(res.parts))
	for i := range e.texts {
		if e.size > answersBytes/2 {
			e.size = -1
			break
		}
		if i > 0 {
			e.turn.pass()
		}
		if e.texts[i], err = e.encodePart(i); err != nil {
			return err
		}
		e.size += len(e.texts[i])
	}
	e.parts[0] = nil // so a short answer does not keep its snapshot alive
	return nil
}

func (e *encoded) encodePart(i int) ([]byte, error) {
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

// length returns how many bytes of the body may be kept.
func (e *encoded) length() int {
	if e.size < 0 {
		return answersBytes
	}
	return e.size
}

// describe sets the headers that come from an answer.
func (e *encoded) describe(w http.ResponseWriter) {
	setIndex(w, e.index)
	noteFound(w, e.found)
	if e.size >= 0 {
		w.Header()["Content-Length"] = []string{strconv.Itoa(e.size)}
	}
}

// send writes the body of an answer. If that is long, a reader that has waited takes a turn first, since many others
// woke with it.
func (c *answers) send(w http.ResponseWriter, r *http.Request, e *encoded, waited bool) {
	if len(e.parts) == 1 && e.size <= gatherMax {
		writeWhole(w, r, e.texts[0])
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
