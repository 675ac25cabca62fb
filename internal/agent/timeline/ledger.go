package timeline

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
)

// ledgerSlack is by how much the files of a ledger may exceed twice its records before they are rewritten.
const ledgerSlack = 256 << 10

// ledger saves a set of records, which never change. It appends the new ones, and rewrites the files when they have
// grown. A record that was replaced or removed stays in them until then, so loading must discard it again.
type ledger[R any] struct {
	unsaved map[*R]bool // guarded by the lock of the timeline; nil without a disk

	// Only the saver uses these.
	files    *series
	liveSize int64 // of the files without discarded records, when that was last known
	mustDrop bool  // the files have records that must not stay
}

// readLedger returns the records of a series, in the order in which they were saved. It skips damaged ones.
func readLedger[R any](dir, name string) (s *series, records []*R, err error) {
	if s, err = listSeries(dir, name); err != nil {
		return nil, nil, err
	}
	for i := range s.files {
		c, err := s.read(i)
		if err != nil {
			return nil, nil, err
		}
		for _, text := range c.records {
			if r := new(R); json.Unmarshal(text, r) == nil {
				records = append(records, r)
			}
		}
	}
	return s, records, nil
}

// begin starts to save in a series, of whose records some were kept.
func (l *ledger[R]) begin(s *series, kept, read int) {
	l.files, l.unsaved = s, make(map[*R]bool)
	l.liveSize = s.size() * int64(kept) / int64(max(read, 1))
}

// replace notes that a record takes the place of another. Either may be nil.
func (l *ledger[R]) replace(old, next *R) {
	delete(l.unsaved, old)
	if l.unsaved != nil && next != nil {
		l.unsaved[next] = true
	}
}

// save writes what is new. It calls all, which returns the present records, with the lock.
func (l *ledger[R]) save(mu *sync.Mutex, all func() []*R) error {
	mu.Lock()
	records := slices.Collect(maps.Keys(l.unsaved))
	mu.Unlock()
	if len(records) > 0 {
		if err := l.files.append(linesOf(records), 1); err != nil {
			return err
		}
	}
	isDue := l.mustDrop || l.files.size() > 2*l.liveSize+ledgerSlack
	mu.Lock()
	for _, r := range records {
		delete(l.unsaved, r)
	}
	if isDue {
		records = all()
	}
	mu.Unlock()
	if !isDue {
		return nil
	}
	return l.rewrite(records)
}

// rewrite replaces the files by one. Those of a later release stay.
func (l *ledger[R]) rewrite(records []*R) error {
	s := l.files
	old := len(s.files)
	if last := s.last(); last != nil {
		last.isClosed = true
	}
	if len(records) > 0 {
		if err := s.append(linesOf(records), 1); err != nil {
			return err
		}
		if err := s.sync(); err != nil {
			return err
		}
	}
	for i := old - 1; i >= 0; i-- {
		if s.files[i].isForeign {
			continue
		}
		if err := s.remove(i); err != nil {
			return err
		}
	}
	l.liveSize, l.mustDrop = s.size(), false
	return nil
}

func linesOf[R any](records []*R) (lines []byte) {
	for _, r := range records {
		lines = appendLine(lines, r)
	}
	return lines
}
