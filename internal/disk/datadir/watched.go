package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

// probeFile, in the data directory, is written to show that the disk works while nothing is saved.
const probeFile = "probe"

// Probe writes one byte to the disk, as an operation of [Dir.Watch]. It overwrites the same byte each
// time, which costs one block.
func (d *Dir) Probe() error {
	name := filepath.Join(d.cfg.Dir, probeFile)
	defer d.Watch.Begin("write " + name)()
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString("\n")
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Finish runs a step of a stop, which may wait for the disk. If that hangs, the step goes on by itself, and the error wraps
// [snapshot.ErrDegraded]. A nil directory only runs the step.
func (d *Dir) Finish(step func() error) error {
	if d == nil {
		return step()
	}
	err := d.Watch.Run(step)
	if errors.Is(err, hang.ErrHung) {
		return fmt.Errorf("%w: %w", snapshot.ErrDegraded, err)
	}
	return err
}

// writeFile writes a file of the directory without a sync, as an operation of its watch.
func (d *Dir) writeFile(base string, content []byte) error {
	name := filepath.Join(d.cfg.Dir, base)
	defer d.Watch.Begin("write " + name)()
	return os.WriteFile(name, content, 0o600)
}

// watchedFS makes each call that a save needs an operation of a watch. So a large save is not taken for
// a hang while it makes progress. The other calls are made only at the start.
type watchedFS struct {
	snapshot.AppendFS
	watch *hang.Watch
}

func (w watchedFS) List(dir string) ([]string, error) {
	defer w.watch.Begin("list " + dir)()
	return w.AppendFS.List(dir)
}

func (w watchedFS) Create(name string) (snapshot.File, error) { return w.open(name, w.AppendFS.Create) }

func (w watchedFS) Append(name string) (snapshot.File, error) { return w.open(name, w.AppendFS.Append) }

func (w watchedFS) Resume(name string, durable, end int64) (snapshot.File, error) {
	return w.open(name, func(name string) (snapshot.File, error) { return w.AppendFS.Resume(name, durable, end) })
}

func (w watchedFS) open(name string, open func(string) (snapshot.File, error)) (snapshot.File, error) {
	defer w.watch.Begin("open " + name)()
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return watchedFile{f, name, w.watch}, nil
}

func (w watchedFS) Rename(oldName, newName string) error {
	defer w.watch.Begin("rename " + oldName)()
	return w.AppendFS.Rename(oldName, newName)
}

func (w watchedFS) Remove(name string) error {
	defer w.watch.Begin("remove " + name)()
	return w.AppendFS.Remove(name)
}

func (w watchedFS) SyncDir(dir string) error {
	defer w.watch.Begin("sync " + dir)()
	return w.AppendFS.SyncDir(dir)
}

type watchedFile struct {
	file  snapshot.File
	name  string
	watch *hang.Watch
}

func (f watchedFile) Write(b []byte) (int, error) {
	defer f.watch.Begin("write " + f.name)()
	return f.file.Write(b)
}

func (f watchedFile) Sync() error {
	defer f.watch.Begin("sync " + f.name)()
	return f.file.Sync()
}

func (f watchedFile) Close() error {
	defer f.watch.Begin("close " + f.name)()
	return f.file.Close()
}
