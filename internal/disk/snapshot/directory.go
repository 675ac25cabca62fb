package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path/filepath"
)

// maxAside bounds the damaged files that are kept. Four are enough to see whether a disk is
// failing; more would fill it.
const maxAside = 4

// Errors of a [Log].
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

// write writes and syncs one file.
func (s *directory) write(temp string, content func(io.Writer) error) error {
	f, err := s.fs.Create(s.path(temp))
	if err != nil {
		return degraded("create", temp, err)
	}
	if err := content(&paced{file: f}); err != nil {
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

// paced syncs a file while it is written; see syncStep.
type paced struct {
	file     File
	unsynced int
}

// Write implements [io.Writer].
func (p *paced) Write(b []byte) (int, error) {
	if p.unsynced >= syncStep {
		if err := p.file.Sync(); err != nil {
			return 0, err
		}
		p.unsynced = 0
	}
	p.unsynced += len(b)
	return p.file.Write(b)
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
