package httpapi

import (
	"container/list"
	"net/http"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
)

// result is the answer to a read, before it is encoded.
type result struct {
	parts    encoded.Parts
	bytes    int // about how long the body is; 0 if the parts are of similar size
	index    uint64
	found    bool      // see [noteFound]
	optional bool      // it lists what a service need not have, so that an empty list denies no instance
	held     int       // how many instances are a last resort
	expires  time.Time // when the first value in it does, by the time of the cluster; zero: never
}

// cached is an answer as it goes to readers.
type cached struct {
	result    // without its parts, which body has
	body      *encoded.Body
	ofCatalog bool
	idle      *idleAnswers // where it goes after its last reader

	version   uint64      // the data was at least this new
	decisions decisions   // on which it depends
	hidden    *acl.Access // the first object that its readers may not see, if there is one

	encoding sync.Mutex // held while a reader encodes a part

	// The lock of [answers] guards the rest.
	texts   [][]byte        // of the parts; nil for one that is not kept. The first always is
	kept    []*list.Element // the places of texts in answers.queue
	of      *variants       // where new readers find it; nil if they do not
	rights  []string        // under which they do
	readers int
	reads   int           // that have ended
	idleAt  *list.Element // its place in idle; nil if it is not there
}

// length returns about how many bytes the answer may keep in memory.
func (e *cached) length() int {
	switch {
	case e.body.IsStreamed():
		return answersBytes
	case len(e.texts) > 1: // they hold their data, however well that compresses
		return e.body.PlainSize()
	}
	return e.body.Size()
}

// describe sets the headers that come from an answer.
func (e *cached) describe(w http.ResponseWriter) {
	setIndex(w, e.index)
	noteFound(w, e.found)
	e.body.Describe(w.Header())
}

// send writes the body of an answer. If that is long, a reader that has waited takes a turn first, since many others
// woke with it.
func (c *answers) send(w http.ResponseWriter, r *http.Request, e *cached, waited bool) {
	if len(e.texts) == 1 && e.body.Size() <= pace.GatherMax {
		pace.WriteWhole(w, r, e.texts[0])
		return
	}
	if r.Method == http.MethodHead {
		return
	}
	pace.WriteInBulk(w)
	var buffer []byte
	for i := range e.texts {
		if waited || i > 0 {
			c.turn.Pass()
		}
		text, err := c.text(e, i, &buffer)
		if err != nil { // it is too late for a status, and the client must not take the body for complete
			panic(http.ErrAbortHandler)
		}
		if c.turn.Write(w, text) != nil { // the client is gone
			return
		}
	}
}
