package timeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	// retention is for how long entries are kept. They are deleted with their file, so most stay a day longer.
	retention = 7 * 24 * time.Hour
	// bytesMax bounds the files of entries, and leaves 4 of 64 MiB to those of statuses and hosts.
	bytesMax = 60 << 20
	// A file is complete at either limit. A reader has one file in memory at a time.
	fileBytes, fileAge = 512 << 10, 24 * time.Hour

	// saveEvery is the least time between two saves, and retryEvery that after a failure.
	saveEvery, retryEvery = time.Second, 10 * time.Second
	// tidyEvery is how often old files, buckets and statuses are removed. Nothing else wakes an idle timeline.
	tidyEvery = time.Hour
	// closeWait is how long a stop waits for the last save.
	closeWait = 3 * time.Second
)

// saver is the state of the goroutine that writes.
type saver struct {
	wake, stop, done chan struct{}

	entries *series // nil if nothing is saved
	saved   uint64  // no entry in the files has a later revision

	// The lock of the timeline guards these.
	files   []file // a copy of those of entries, for readers
	failure error  // of the last save, or of the start
}

// touch says that there may be something to save.
func (s *saver) touch() { signal(s.wake) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// found is what an earlier run has left.
type found struct {
	entries, valueFiles, statusFiles, hostFiles *series
	revision                                    uint64 // the latest
	values                                      []*version
	statuses                                    []*status
	hosts                                       []*host
}

// find reads a directory, but of the entries only the last file.
func find(dir string) (f *found, err error) {
	f = new(found)
	if f.entries, err = listSeries(dir, "entries"); err != nil {
		return nil, err
	}
	if n := len(f.entries.files); n > 0 {
		f.revision = f.entries.files[n-1].number
		last, _ := f.entries.read(n - 1) // after an error the file stays closed, and readers report it
		for _, text := range last.records {
			var e Entry
			if json.Unmarshal(text, &e) == nil {
				f.revision = max(f.revision, e.revision())
			}
		}
	}
	if f.valueFiles, f.values, err = readLedger[version](dir, "values"); err != nil {
		return nil, err
	}
	if f.hostFiles, f.hosts, err = readLedger[host](dir, "hosts"); err != nil {
		return nil, err
	}
	f.statusFiles, f.statuses, err = readLedger[status](dir, "statuses")
	return f, err
}

// take continues what an earlier run has left.
func (t *Timeline) take(f *found) {
	t.saver.entries, t.saver.files = f.entries, slices.Clone(f.entries.files)
	t.revision = f.revision
	t.saver.saved = uint64(max(t.started.UnixMicro(), 1)) - 1
	if len(f.entries.files) > 0 {
		t.saver.saved = f.revision
		t.since, t.lastRun = timeOf(f.entries.files[0].number), timeOf(f.revision)
	}
	t.values.load(f.valueFiles, f.values)
	t.statuses.load(f.statusFiles, f.statuses, t.started)
	t.hosts.load(f.hostFiles, f.hosts, t.started)
}

// keepSaving closes summaries and saves, until Close.
func (t *Timeline) keepSaving() {
	s := &t.saver
	defer close(s.done)
	defer t.finish()
	var tidied time.Time
	for {
		now := time.Now()
		t.mu.Lock()
		due := t.limiter.release(now, false)
		if now.Sub(tidied) >= tidyEvery {
			tidied = now
			t.limiter.sweep(now)
			t.statuses.sweep(now)
			t.hosts.sweep(now)
		}
		t.mu.Unlock()
		pause := saveEvery
		if t.save() != nil {
			pause = retryEvery
			s.touch()
		}
		select {
		case <-time.After(pause):
		case <-s.stop:
			return
		}
		select {
		case <-s.wake:
		case <-time.After(time.Until(cmp.Or(due, tidied.Add(tidyEvery)))):
		case <-s.stop:
			return
		}
	}
}

// finish saves all that is in memory.
func (t *Timeline) finish() {
	t.mu.Lock()
	t.limiter.release(time.Now(), true)
	t.mu.Unlock()
	if t.save() == nil && t.saver.entries != nil {
		// Nobody is left to hear of a failure, and the next start copes with a torn file.
		_ = errors.Join(t.saver.entries.sync(), t.values.files.sync(), t.statuses.files.sync(), t.hosts.files.sync())
	}
}

// Close records that the agent stops, and saves the timeline. It must be called before the node is closed. It does not
// wait long for a disk that hangs.
func (t *Timeline) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	t.catchUp(ctx)
	t.noteOwn(api.KindAgentStopped, time.Time{})
	close(t.saver.stop)
	if t.watch.Err() != nil {
		return
	}
	select {
	case <-t.saver.done:
	case <-time.After(closeWait):
	}
}

// save writes what is new, and deletes what is too old.
func (t *Timeline) save() error {
	s := &t.saver
	if s.entries == nil {
		return nil
	}
	end := t.watch.Begin("a write to " + s.entries.dir)
	err := cmp.Or(
		t.prune(), t.saveEntries(), t.values.save(&t.mu, t.values.all), t.statuses.save(&t.mu, t.statuses.all), t.hosts.save(&t.mu, t.hosts.all),
	)
	end()
	t.mu.Lock()
	defer t.mu.Unlock()
	s.failure = err
	return err
}

func (t *Timeline) saveEntries() error {
	s := &t.saver
	t.mu.Lock()
	batch, lost := t.tail[len(t.tail)-t.unsaved:], t.lost
	t.mu.Unlock()
	if len(batch) == 0 {
		return nil
	}
	if last := s.entries.last(); last != nil && (last.size >= fileBytes || time.Since(timeOf(last.number)) >= fileAge) {
		_ = s.entries.sync() // a reader reports what it has lost
		last.isClosed = true
	}
	records := batch
	if lost != nil {
		records = append([]*Entry{lost}, batch...)
	}
	if err := s.entries.append(linesOf(records), s.saved+1); err != nil {
		return err
	}
	for _, e := range records {
		s.saved = max(s.saved, e.revision())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s.files = slices.Clone(s.entries.files)
	if t.lost == lost {
		t.lost = nil
	}
	// If the write has hung, some or all of the batch may have been dropped meanwhile.
	t.unsaved = min(t.unsaved, len(t.tail)-1-slices.Index(t.tail, batch[len(batch)-1]))
	if extra := len(t.tail) - t.unsaved - savedKept; extra > 0 {
		t.forget(extra)
	}
	return nil
}

// prune deletes the oldest files of entries.
func (t *Timeline) prune() error {
	s := t.saver.entries
	for len(s.files) > 1 {
		end := timeOf(s.files[1].number)
		if time.Since(end) < retention && s.size() <= bytesMax-2*fileBytes {
			break
		}
		if err := s.remove(0); err != nil {
			return err
		}
		t.mu.Lock()
		t.saver.files, t.since = slices.Clone(s.files), end
		t.mu.Unlock()
	}
	return nil
}
