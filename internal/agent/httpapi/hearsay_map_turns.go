package httpapi

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
)

// The limits on connections allow thousands of requests at once, which is too many for those that hold much memory.
const (
	// listingsMax is how many listings, backups and beginnings of watches an agent serves at once. Each holds up to 4 MB of pages.
	listingsMax = 24
	// largeWritesMax is how many values of more than smallValueMax bytes an agent writes at once. They take up to 16 MiB.
	largeWritesMax = 64
	smallValueMax  = 32 << 10
	// batchesMax is how many requests may read several keys at once, and how many may write or delete them. Each holds some megabytes.
	batchesMax = 32
)

// turns limits how many requests of one kind run at once. The others wait in the order of their arrival.
type turns struct {
	kind    string // in the plural, for errors
	running chan struct{}
	streams *mapStreams
}

func newTurns(kind string, limit int) turns {
	return turns{kind, make(chan struct{}, limit), new(mapStreams)}
}

// take waits for a turn, but no longer than mapPatience. Unless it fails, the caller must call release.
func (t turns) take(r *http.Request) error {
	impatient := time.After(mapPatience)
	for {
		select {
		case t.running <- struct{}{}:
			return nil
		case <-r.Context().Done():
			return r.Context().Err()
		case <-impatient:
			return refuse(http.StatusServiceUnavailable, api.ReasonUnavailable, "the agent is busy with too many "+t.kind)
		case <-time.After(time.Second):
			t.streams.breakStalled(cap(t.running) / 2)
		}
	}
}

func (t turns) release() { <-t.running }

// takeToStream is take for a response that waits long for its reader. Unless it fails, the caller must write to the stream, and release it.
func (t turns) takeToStream(w http.ResponseWriter, r *http.Request) (*mapStream, error) {
	if err := t.take(r); err != nil {
		return nil, err
	}
	pace.WaitForReader(w, readerPatience)
	s := &mapStream{ResponseWriter: w, turns: t}
	t.streams.mu.Lock()
	defer t.streams.mu.Unlock()
	t.streams.all = append(t.streams.all, s)
	return s, nil
}

const (
	// readerPatience is how long a stream waits for its reader while no other request needs its turn.
	readerPatience = 5 * time.Minute
	// stallMin is how long a write must have waited for its reader before it gives way. It leaves time within mapPatience to use the turn.
	stallMin = mapPatience / 2
)

// mapStreams are the streams that have a turn.
//
// A stream keeps its pages while it waits for its reader, so it can give its turn to another request only by ending. A backup or a watch
// must then begin anew, and many slow readers could keep breaking each other off. So the streams in the older half of the turns never
// give way, and are sure to finish. The other half keeps stalled readers from holding up anybody else.
type mapStreams struct {
	mu  sync.Mutex
	all []*mapStream // the oldest first
}

// breakStalled makes the write fail that has waited longest, if that is stalled. It spares a number of the oldest streams.
func (ss *mapStreams) breakStalled(spared int) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	var longest *mapStream
	before := time.Now().Add(-stallMin)
	for _, s := range ss.all[min(spared, len(ss.all)):] {
		if !s.writingSince.IsZero() && !s.writingSince.After(before) {
			longest, before = s, s.writingSince
		}
	}
	if longest != nil {
		longest.writingSince = time.Now()                                         // the next request that waits breaks another
		_ = http.NewResponseController(longest).SetWriteDeadline(time.Unix(1, 0)) // it fails if the connection is closed
	}
}

// mapStream is a response that may have to give its turn to a request that waits. Its write then fails.
type mapStream struct {
	http.ResponseWriter
	turns        turns
	writingSince time.Time // zero between two writes; the mu of the streams guards it
}

// release ends the turn, unless it has done so before. The response may go on, and no longer gives way.
func (s *mapStream) release() {
	ss := s.turns.streams
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if i := slices.Index(ss.all, s); i >= 0 {
		ss.all = slices.Delete(ss.all, i, i+1)
		s.turns.release()
	}
}

func (s *mapStream) noteWriting(since time.Time) {
	s.turns.streams.mu.Lock()
	defer s.turns.streams.mu.Unlock()
	s.writingSince = since
}

// Write implements http.ResponseWriter.
func (s *mapStream) Write(b []byte) (int, error) {
	s.noteWriting(time.Now())
	defer s.noteWriting(time.Time{})
	return s.ResponseWriter.Write(b)
}

// FlushError is for http.ResponseController.
func (s *mapStream) FlushError() error {
	s.noteWriting(time.Now())
	defer s.noteWriting(time.Time{})
	return http.NewResponseController(s.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (s *mapStream) Unwrap() http.ResponseWriter { return s.ResponseWriter }
