package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"path/filepath"
)

const (
	// maxKept is how many whole generations are kept: the last one, and one more in case the
	// last is damaged later.
	maxKept = 2
	// maxAside bounds the damaged files that are kept. Four are enough to see whether a disk is
	// failing; more would fill it.
	maxAside = 4
	// maxStale bounds the files that could not be deleted. With more of them Save returns an
	// error, so that it does not fill a disk that has problems already.
	maxStale = 8
)

// Errors of a [Store].
var (
	// ErrDegraded wraps an error of the file system, such as a full disk, or a failed write or
	// sync. State that was saved before is safe. The call may be repeated, and succeeds when the
	// disk works again.
	ErrDegraded = errors.New("disk is degraded")
	// ErrTooLarge refuses a payload above MaxPayload.
	ErrTooLarge = errors.New("payload exceeds the maximum")
	// ErrType refuses a record of type 0.
	ErrType = errors.New("record type 0 is reserved")
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("store is closed")
	// ErrExhausted: the highest generation number is in use, which only a damaged or forged
	// file name can cause.
	ErrExhausted = errors.New("generations are exhausted")
)

// directory is a directory that this process has locked.
type directory struct {
	fs   FS
	dir  string
	id   Identity
	lock io.Closer // nil once closed
}

// Store is the open state directory of one node. It is not safe for concurrent use. It should
// have a goroutine of its own, since disks are slow. Nodes use a [Log] instead.
type Store struct {
	directory
	heir bool // accept records of other nodes of the cluster

	generation uint64   // the highest number ever used
	kept       []uint64 // saved and undamaged, the newest first, at most maxKept
	damaged    []uint64 // to be set aside by the next Save
	aside      []string // damaged files that were renamed, the oldest first
	stale      []string // to be deleted
}

// Save writes a new generation with the given records, in their order, and returns when it is
// durable. It reads the sequence once, while it writes the file, so the state need not be in
// memory twice.
//
// If the error wraps ErrDegraded, the disk has failed. The directory then has the state that was
// saved last, or already the new one, and Save may be called again. ErrTooLarge and ErrType mean
// that a record is invalid; then nothing has changed.
func (s *Store) Save(records iter.Seq[Record]) error {
	if s.lock == nil {
		return ErrClosed
	}
	if s.generation == math.MaxUint64 {
		return ErrExhausted
	}
	if s.clean(); len(s.stale) > maxStale {
		return degraded("delete", s.dir, fmt.Errorf("%d files cannot be deleted", len(s.stale)))
	}
	s.generation++ // also if the write fails, so that no file is written twice
	final := name(s.generation)
	temp := final + tempSuffix
	if err := s.write(temp, s.encoding(s.generation, records)); err != nil {
		s.discard(temp)
		return err
	}
	if err := s.fs.Rename(s.path(temp), s.path(final)); err != nil {
		s.discard(temp)
		return degraded("rename", temp, err)
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		// The file may be durable, but this Save fails. The next Save replaces the file.
		s.stale = append(s.stale, final)
		return degraded("sync", s.dir, err)
	}
	s.acknowledge()
	return nil
}

// write writes and syncs one file.
func (s *directory) write(temp string, content func(io.Writer) error) error {
	f, err := s.fs.Create(s.path(temp))
	if err != nil {
		return degraded("create", temp, err)
	}
	if err := content(f); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := f.Sync(); err != nil {
		return errors.Join(degraded("sync", temp, err), f.Close())
	}
	if err := f.Close(); err != nil {
		return degraded("close", temp, err)
	}
	return nil
}

// encoding returns a function that writes the content of a snapshot.
func (s *directory) encoding(generation uint64, records iter.Seq[Record]) func(io.Writer) error {
	return func(w io.Writer) error {
		e := newEncoder(w, s.id, generation)
		for r := range records {
			if err := e.record(r); err != nil {
				return err
			}
		}
		if err := e.finish(); err != nil {
			return degraded("write", name(generation), err)
		}
		return nil
	}
}

// acknowledge makes the generation that was just written the newest, and deletes files that are
// no longer needed. Errors here do not matter to Save, since the state is already durable.
func (s *Store) acknowledge() {
	s.kept = append([]uint64{s.generation}, s.kept...)
	for len(s.kept) > maxKept {
		s.stale = append(s.stale, name(s.kept[maxKept]))
		s.kept = append(s.kept[:maxKept], s.kept[maxKept+1:]...)
	}
	s.setAside()
	s.clean()
}

// setAside renames damaged files. If that fails, the next Save tries again; until then a damaged
// file does no harm, since it is older than the state.
func (s *Store) setAside() {
	var refused []uint64
	for _, generation := range s.damaged {
		base := fmt.Sprintf("%s%s%d", name(generation), corrupt, len(s.aside)+1)
		err := s.fs.Rename(s.path(name(generation)), s.path(base))
		switch {
		case err == nil:
			s.aside = append(s.aside, base)
		case !errors.Is(err, fs.ErrNotExist):
			refused = append(refused, generation)
		}
	}
	s.damaged = refused
	for len(s.aside) > maxAside {
		s.stale = append(s.stale, s.aside[0])
		s.aside = s.aside[1:]
	}
}

// discard deletes a file, now or with a later Save.
func (s *Store) discard(base string) {
	if err := s.fs.Remove(s.path(base)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.stale = append(s.stale, base)
	}
}

// clean deletes the files that are no longer needed. It tries again later if that fails.
func (s *Store) clean() {
	stale := s.stale
	s.stale = nil
	for _, base := range stale {
		s.discard(base)
	}
}

// Generation returns the generation that was saved last, or found undamaged by Open; 0 if there
// is none.
func (s *Store) Generation() uint64 {
	if len(s.kept) == 0 {
		return 0
	}
	return s.kept[0]
}

// Close unlocks the directory. The store cannot be used after that; a second Close returns
// ErrClosed.
func (s *Store) Close() error { return s.unlock() }

func (s *directory) unlock() error {
	if s.lock == nil {
		return ErrClosed
	}
	err := s.lock.Close()
	s.lock = nil
	return err
}

func (s *directory) path(base string) string { return filepath.Join(s.dir, base) }

// degraded wraps an error of the file system.
func degraded(op, name string, err error) error {
	if broken := (*fs.PathError)(nil); errors.As(err, &broken) {
		return fmt.Errorf("%w: %w", ErrDegraded, err) // err already names the operation and the file
	}
	return fmt.Errorf("%w: %s %s: %w", ErrDegraded, op, name, err)
}
