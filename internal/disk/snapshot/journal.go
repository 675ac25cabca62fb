package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"sync"
)

const (
	// segmentMax is the size at which a journal begins another file. Opening holds one file in memory at a time.
	segmentMax = 32 << 20
	// rewriteRoom is how many generations are set aside for the files of a [Rewrite].
	rewriteRoom = 1 << 20
)

// Journal is a directory for a state that is too large to be written at a start or a stop, or to be read in one piece. It has no
// snapshots, but only files of changes, which are replayed in the order of their generations. Each run and each failed write
// begins another one.
//
// The caller frees space with a [Rewrite], whose records are replayed before those that are appended meanwhile. The records
// must therefore say which of them are newer, and let the reader notice if one is missing.
//
// One goroutine may use the journal, and another its rewrite.
type Journal struct {
	segments
	log *Log // has the directory, and is nil until that is locked
	fs  AppendFS
	dir string
	id  Identity

	mu    sync.Mutex
	sizes map[uint64]int64 // of all files, by generation
}

// segments writes consecutive files of a journal.
type segments struct {
	journal    *Journal
	generation uint64   // the last that was used
	open       *changes // has that generation, or is nil
	isUsed     bool     // the open file has a batch
}

// OpenJournal locks dir, and calls visit with each record that can be read. The records belong to the caller. It returns the files
// that may have lost an acknowledged record. If dir does not exist, the first append creates it.
//
// The errors are those of [OpenLog], and of visit.
func OpenJournal(system AppendFS, dir string, id Identity, visit func(Record) error) (_ *Journal, damaged []Damage, err error) {
	j := &Journal{fs: system, dir: dir, id: id, sizes: map[uint64]int64{}}
	j.journal = j
	names, err := system.List(dir)
	if len(names) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
		return j, nil, nil
	}
	if err == nil {
		err = j.lock()
	}
	if err == nil {
		damaged, err = j.replay(visit)
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open %s: %w", dir, err), j.Close())
	}
	return j, damaged, nil
}

func (j *Journal) lock() error {
	if j.log != nil {
		return nil
	}
	d, err := lockDirectory(j.fs, j.dir, j.id)
	if err == nil {
		j.log = &Log{directory: d}
	}
	return err
}

func (j *Journal) replay(visit func(Record) error) (damaged []Damage, _ error) {
	names, err := j.fs.List(j.dir)
	if err != nil {
		return nil, degraded("list", j.dir, err)
	}
	slices.Sort(names)
	for _, n := range names {
		generation, suffix, ok := parseName(n)
		if suffix == tempSuffix {
			_ = j.fs.Remove(j.log.path(n)) // it has only a header, and its generation is not used again
		}
		j.generation = max(j.generation, generation)
		if !ok || suffix != "" {
			continue
		}
		f, err := j.log.readFile(generation)
		if err != nil {
			return nil, err
		}
		if !f.whole {
			damaged = append(damaged, *f.damage)
		}
		j.sizes[generation] = f.size
		j.secure(generation)
		for _, r := range f.records {
			if err := visit(r); err != nil {
				return nil, err
			}
		}
	}
	return damaged, nil
}

// secure syncs a file that was read. A killed process may have left records that can be read but are not durable, and on which the
// next ones will build. If the sync fails, so will the next append.
func (j *Journal) secure(generation uint64) {
	if f, err := j.fs.Append(j.log.path(name(generation))); err == nil {
		_ = f.Sync()
		_ = f.Close()
	}
}

// Size returns the bytes of all files, and their number.
func (j *Journal) Size() (bytes int64, files int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, size := range j.sizes {
		bytes += size
	}
	return bytes, len(j.sizes)
}

// Close unlocks the directory. No rewrite may be under way.
func (j *Journal) Close() error {
	j.closeFile()
	if j.log == nil {
		return nil
	}
	return j.log.unlock()
}

// Append adds records, and returns when they are durable. After a crash or an error, the journal has all of them or none. Errors
// are those of [Log.Save], and the call may be repeated.
func (s *segments) Append(records iter.Seq[Record]) (err error) {
	if err := s.openFile(); err != nil {
		return err
	}
	for r := range records {
		if err = r.check(); err != nil {
			break
		}
		s.open.frame(r.Type, r.Payload)
	}
	if err == nil {
		if err = s.open.commit(markEnd); err != nil {
			err = degraded("append to", name(s.generation), err)
		}
	}
	j := s.journal
	j.mu.Lock()
	j.sizes[s.generation] = s.open.size
	j.mu.Unlock()
	s.isUsed = s.isUsed || err == nil
	if err != nil || s.open.size >= segmentMax {
		s.closeFile()
	}
	return err
}

func (s *segments) openFile() error {
	if s.open != nil {
		return nil
	}
	j := s.journal
	if err := j.lock(); err != nil {
		return err
	}
	s.generation++
	err := j.log.publishHeader(s.generation)
	if err == nil {
		var f File
		if f, err = j.fs.Append(j.log.path(name(s.generation))); err == nil {
			s.open, s.isUsed = &changes{file: f, seed: frameSeed(j.id, s.generation), size: headerSize}, false
			return nil
		}
		err = degraded("open", name(s.generation), err)
	}
	_ = j.remove(s.generation) // it has no records
	return err
}

// closeFile closes the open file. It removes one without a batch, so that retries do not fill the disk.
func (s *segments) closeFile() {
	if s.open == nil {
		return
	}
	_ = s.open.file.Close() // all that was acknowledged is synced
	s.open = nil
	if !s.isUsed {
		_ = s.journal.remove(s.generation) // or the next rewrite does it
	}
}

func (j *Journal) remove(generation uint64) error {
	if err := j.fs.Remove(j.log.path(name(generation))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return degraded("delete", name(generation), err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.sizes, generation)
	return nil
}

// removeBetween removes the files from one generation to another, the oldest first.
func (j *Journal) removeBetween(first, last uint64) error {
	j.mu.Lock()
	all := slices.Sorted(maps.Keys(j.sizes))
	j.mu.Unlock()
	for _, generation := range all {
		if generation < first || generation > last {
			continue
		}
		if err := j.remove(generation); err != nil {
			return err
		}
	}
	return nil
}

// Rewrite takes records that replace all which the journal had when the rewrite began.
type Rewrite struct {
	segments
	replaced uint64 // the last generation before it
}

// Rewrite begins a rewrite, which must end with Finish or Abort. An append must have succeeded before.
func (j *Journal) Rewrite() *Rewrite {
	j.closeFile()
	r := &Rewrite{segments{journal: j, generation: j.generation}, j.generation}
	j.generation += rewriteRoom
	return r
}

// Finish removes the files that the rewrite replaces. A crash may bring any of them back.
func (r *Rewrite) Finish() error {
	r.closeFile()
	return r.journal.removeBetween(0, r.replaced)
}

// Abort removes the files of the rewrite. A crash may bring any of them back.
func (r *Rewrite) Abort() error {
	r.closeFile()
	return r.journal.removeBetween(r.replaced+1, r.generation)
}
