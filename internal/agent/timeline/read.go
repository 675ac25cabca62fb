package timeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
)

// Query selects entries.
type Query struct {
	// Since and Until select the entries that overlap with a time. Either may be zero.
	Since, Until time.Time
	// After selects the entries that are new or have changed after the revision of an earlier result.
	After uint64
	// Limit is how many entries are returned, the latest ones. It must be above 0.
	Limit int
	// Keep gets a copy of each such entry, which it may change, and reports whether to return it.
	Keep func(*Entry) bool
}

// Result is the answer to a query. Its fields are those of [api.Timeline].
type Result struct {
	Since, CompleteSince time.Time
	Revision             uint64
	More                 bool
	Entries              []Entry
	// Problems say what is wrong with the files.
	Problems []string
}

// search is a query that is under way. It visits the latest revision of each entry first.
type search struct {
	Result
	query Query
	seen  map[uint64]bool // the IDs that may come again
}

// Read returns the entries that a query selects. It includes all writes of keys that the node shows already. If the
// disk fails or hangs, it returns what is in memory, with a problem.
func (t *Timeline) Read(ctx context.Context, q Query) Result {
	t.catchUp(ctx)
	t.reviewHosts()
	s := search{query: q, seen: make(map[uint64]bool)}
	t.mu.Lock()
	s.Since, s.CompleteSince, s.Revision = t.since, t.complete, t.revision
	recent, files, failure := slices.Clone(t.tail), t.saver.files, t.saver.failure
	for _, b := range t.limiter.holding {
		recent = append(recent, new(*b.held))
	}
	if t.lost != nil {
		recent = append(recent, t.lost)
	}
	needsFiles := q.After < t.floor
	t.mu.Unlock()

	for _, e := range slices.Backward(recent) {
		s.visit(*e)
		s.seen[e.ID] = true
	}
	if failure = cmp.Or(t.watch.Err(), failure); failure != nil {
		s.Problems = append(s.Problems, "the latest entries of the timeline are not saved: "+failure.Error())
	}
	if needsFiles && len(files) > 0 {
		t.searchFiles(ctx, &s, files)
	}
	s.trim()
	t.markStale(&s.Result)
	if s.CompleteSince.Before(s.Since) {
		s.CompleteSince = s.Since
	}
	return s.Result
}

func (t *Timeline) searchFiles(ctx context.Context, s *search, files []file) {
	select {
	case t.scanning <- struct{}{}:
		defer func() { <-t.scanning }()
	case <-ctx.Done():
		return
	}
	end := s.Revision + 1 // no entry of the file has this revision, or its time
	for i, f := range slices.Backward(files) {
		if ctx.Err() != nil || s.isDone(end) {
			return
		}
		path := t.saver.entries.path(f.number)
		text, err := hang.Call(&t.watch, "a read of the timeline", func() ([]byte, error) { return os.ReadFile(path) })
		switch {
		case errors.Is(err, fs.ErrNotExist) && i == 0: // it was too old
			s.Since = timeOf(end)
		case err != nil:
			s.lack(f.number, end, err.Error())
			if errors.Is(err, hang.ErrHung) {
				return
			}
		default:
			s.visitFile(path, f, text, end)
		}
		end = f.number
	}
}

// isDone reports whether no entry before a revision can be part of the result.
func (s *search) isDone(end uint64) bool {
	s.trim()
	isFull := s.More && s.Entries[0].Time.After(timeOf(end))
	return isFull || end <= s.query.After+1 || timeOf(end).Before(s.query.Since)
}

func (s *search) visitFile(path string, f file, text []byte, end uint64) {
	c := parse(text)
	after := end // the first revision behind the damage
	for i, record := range slices.Backward(c.records) {
		var e Entry
		if json.Unmarshal(record, &e) != nil {
			continue
		}
		if i == c.damaged && e.Changes == 0 {
			after = min(e.revision(), end)
		}
		if e.revision() <= s.Revision { // the next read gets the later ones
			s.visit(e)
		}
	}
	switch {
	case c.isForeign:
		s.lack(f.number, end, path+" is of a later release")
	case c.damaged >= 0:
		s.lack(f.number, after, path+" is damaged")
	case int64(len(text)) < f.size:
		s.lack(f.number, end, path+" was cut short")
	}
}

// lack notes that entries between two revisions may be missing.
func (s *search) lack(from, to uint64, why string) {
	if timeOf(to).After(s.CompleteSince) {
		s.CompleteSince = timeOf(to)
	}
	s.Problems = append(s.Problems, fmt.Sprintf("the timeline may lack entries from %s to %s: %s",
		timeOf(from).Format(time.RFC3339), timeOf(to).Format(time.RFC3339), why))
}

func (s *search) visit(e Entry) {
	if s.seen[e.ID] {
		return
	}
	if e.Revision != 0 {
		s.seen[e.ID] = true
	}
	q := &s.query
	isInTime := !e.Time.Before(q.Since) && (q.Until.IsZero() || !e.begin().After(q.Until))
	if isInTime && e.revision() > q.After && q.Keep(&e) {
		s.Entries = append(s.Entries, e)
	}
}

// trim sorts the entries, and keeps the latest.
func (s *search) trim() {
	slices.SortFunc(s.Entries, func(a, b Entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.ID, b.ID)) })
	if extra := len(s.Entries) - s.query.Limit; extra > 0 {
		s.Entries, s.More = slices.Delete(s.Entries, 0, extra), true
	}
}

// IsAboutKeys reports whether an entry is about the KV store.
func IsAboutKeys(e *api.TimelineEntry) bool {
	return e.Kind == api.KindKeysChanged || isAboutOneKey(e)
}
