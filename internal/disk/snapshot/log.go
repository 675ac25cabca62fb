package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"slices"
	"sync/atomic"
)

// compactMin is the size below which changes are not compacted, however small the snapshot is.
// Reading that much adds a fraction of a second to a start after a crash.
const compactMin = 16 << 20

// ErrNoBase is returned by [Log.Append] and [Log.Compact] if the directory does not hold the state
// to which the changes would apply. Call [Log.Save].
var ErrNoBase = errors.New("changes need a snapshot first")

// Log is an open state directory that takes changes as well as snapshots, so that the cost of a save
// follows what has changed. It is not safe for concurrent use, except as [Log.Compact] says.
//
// The changes since snapshot N are in generation N+1, which has format 2.
//
// Compaction seals the changes in N+1, which says that they lead to snapshot N+2. Further changes go
// to N+3 while that snapshot is written. All files from snapshot N on stay until snapshot N+4 is
// durable, so they can stand in for N+2 if that is damaged. A snapshot to which no sealed changes
// lead skips a number.
//
// A file of changes is never written again after an error, since its end may not be durable although it can be read.
// The next save is a snapshot then. The exception is a write that finds the disk full: up to 2 MiB of such changes are
// kept, and are written together with the next ones. After a crash, the next process writes the doubtful end of the file
// again and continues it, because a nearly full disk has no room for a snapshot.
//
// A database such as bbolt would write several times as many bytes for each commit, has no checksums on its data pages,
// and cannot run on a simulated disk.
//
// Nodes use it for their data directory; applications do not need it.
type Log struct {
	directory
	generation uint64   // the highest that was used
	based      bool     // the directory holds the present state, so changes may follow
	sealed     bool     // the last snapshot was begun by Compact
	changes    *changes // the open file, which has the generation; nil if there is none
	unfinished *file    // the changes that an earlier process has left, until they are resumed; nil if there are none

	// A compaction changes these.
	intact  uint64       // the newest snapshot that is known to be intact; 0 if there is none
	size    atomic.Int64 // of that snapshot
	damaged []uint64     // generations to be set aside
}

// Based reports whether changes can be appended. It is false for a new directory, after damage, and
// after most errors, until [Log.Save] succeeds.
func (l *Log) Based() bool { return l.based }

// Unbase says that the caller's state is not what the directory holds, so that the next save must be
// a snapshot.
func (l *Log) Unbase() { l.based = false }

// Large reports whether it is time for [Log.Compact]: the changes are larger than the snapshot.
func (l *Log) Large() bool {
	return l.changes != nil && !l.changes.refused && l.changes.size > max(l.size.Load(), compactMin)
}

// Compacted reports whether the newest generation is an intact snapshot.
// No compaction may be under way.
func (l *Log) Compacted() bool { return l.based && l.intact == l.generation }

// Append adds changes, and returns when they are durable. After a crash [OpenLog] returns all of them
// or none. Without changes it does nothing, unless a full disk has refused earlier ones.
//
// Errors are [ErrNoBase] and those of [Log.Save]. The file system must be an [AppendFS].
func (l *Log) Append(changes iter.Seq[Record]) error { return l.append(changes, markEnd) }

// Compact is [Log.Append] for changes that lead to the given state. It returns a function that writes
// the snapshot of that state, and deletes the files that are no longer needed. Another goroutine may
// run it while Append, Based and Large are called; other methods must wait for it. If it fails,
// nothing is lost.
func (l *Log) Compact(changes, state iter.Seq[Record]) (finish func() error, err error) {
	if err := l.append(changes, markSealed); err != nil {
		return nil, err
	}
	l.closeChanges()
	l.generation++
	l.sealed = true
	generation := l.generation
	return func() error { return l.snapshot(generation, state) }, nil
}

// Save writes a snapshot, and returns when it is durable. It reads the sequence once, while it writes the file.
//
// If the error wraps [ErrDegraded], the disk has failed. The directory then has the state that was saved last, or
// already the new one, and Save may be called again. [ErrTooLarge] and [ErrType] mean that a record is invalid.
func (l *Log) Save(state iter.Seq[Record]) error {
	if err := l.usable(); err != nil {
		return err
	}
	l.closeChanges()
	l.unfinished = nil
	l.generation += 2
	l.sealed = false
	err := l.snapshot(l.generation, state)
	l.based = err == nil
	return err
}

// fence is the generation of the file that [Log.Fence] writes.
const fence uint64 = math.MaxUint64

// Fence marks the directory as in use until [Log.Unfence], so the mark shows a crash to the next process. It writes
// a file of format 2 with the highest generation, which [OpenLog] ignores. Both may be called concurrently with
// other methods.
func (l *Log) Fence() error { return l.publishHeader(fence) }

// Unfence removes the file of [Log.Fence], if there is one.
func (l *Log) Unfence() error {
	err := l.fs.Remove(l.path(name(fence)))
	if err == nil {
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return degraded("delete", name(fence), err)
	}
	return nil
}

// Close unlocks the directory. It does not compact. A second Close returns [ErrClosed].
func (l *Log) Close() error {
	l.closeChanges()
	return l.unlock()
}

func (l *Log) usable() error {
	switch {
	case l.lock == nil:
		return ErrClosed
	case l.generation >= fence-2:
		return ErrExhausted
	}
	return nil
}

// append writes one batch, which ends with a mark.
func (l *Log) append(records iter.Seq[Record], end mark) (err error) {
	if err := l.usable(); err != nil {
		return err
	}
	if !l.based {
		return ErrNoBase
	}
	isKept := false // the next batch makes up for this one
	defer func() {
		if err != nil && !isKept {
			l.based = false
			l.closeChanges()
		}
	}()
	if err := l.resume(); err != nil { // also without changes, since the caller takes the earlier ones for durable afterwards
		return err
	}
	empty := l.changes == nil || !l.changes.refused
	for r := range records {
		if err := r.check(); err != nil {
			return err
		}
		if err := l.openChanges(); err != nil {
			return err
		}
		l.changes.frame(r.Type, r.Payload)
		empty = false
	}
	if empty && end == markEnd {
		return nil
	}
	if err := l.openChanges(); err != nil {
		return err
	}
	if err := l.changes.commit(end); err != nil {
		isKept = l.changes.err == nil && end == markEnd
		return degraded("append to", name(l.generation), err)
	}
	return nil
}

// resume makes the changes of an earlier process durable, and continues behind them.
func (l *Log) resume() error {
	last := l.unfinished
	if last == nil {
		return nil
	}
	l.unfinished = nil
	fs, ok := l.fs.(AppendFS)
	if !ok {
		return fmt.Errorf("append to a file: %w", errors.ErrUnsupported)
	}
	f, err := fs.Resume(l.path(name(l.generation)), last.valid.durable, last.valid.end)
	if err != nil {
		return degraded("resume", name(l.generation), err)
	}
	l.damaged = nil // that was at most the end of this file
	l.changes = &changes{file: f, seed: frameSeed(l.id, l.generation), size: last.valid.end}
	if last.sealed { // its snapshot was never finished, and the files before that stand in for it
		l.closeChanges()
		l.generation++
		l.sealed = true
	}
	return nil
}

// openChanges begins a file of changes, unless one is open. The file gets its name when its header is
// durable, so a crash cannot leave one that looks damaged.
func (l *Log) openChanges() error {
	if l.changes != nil {
		return nil
	}
	fs, ok := l.fs.(AppendFS)
	if !ok {
		return fmt.Errorf("append to a file: %w", errors.ErrUnsupported)
	}
	// The changes build on a snapshot or, while that is written, on the changes before it.
	names, err := l.fs.List(l.dir)
	if err != nil {
		return degraded("list", l.dir, err)
	}
	if !slices.Contains(names, name(l.generation)) && (!l.sealed || !slices.Contains(names, name(l.generation-1))) {
		return degraded("find", l.path(name(l.generation)), ErrNoBase)
	}
	l.generation++
	if err := l.publishHeader(l.generation); err != nil {
		return err
	}
	f, err := fs.Append(l.path(name(l.generation)))
	if err != nil {
		return degraded("open", name(l.generation), err)
	}
	l.changes = &changes{file: f, seed: frameSeed(l.id, l.generation), size: headerSize}
	return nil
}

func (l *Log) closeChanges() {
	if l.changes != nil {
		_ = l.changes.file.Close() // all that was acknowledged is synced
		l.changes = nil
	}
}

// publishHeader writes a file of changes that has none yet.
func (l *Log) publishHeader(generation uint64) error {
	header, _ := encodeHeader(l.id, formatChanges, generation)
	return l.publish(generation, func(w io.Writer) error {
		if _, err := w.Write(header); err != nil {
			return degraded("write", name(generation), err)
		}
		return nil
	})
}

// publish writes a generation under a temporary name, and renames it durably.
func (l *Log) publish(generation uint64, content func(io.Writer) error) error {
	temp := name(generation) + tempSuffix
	err := l.write(temp, content)
	if err == nil {
		if err = l.fs.Rename(l.path(temp), l.path(name(generation))); err != nil {
			err = degraded("rename", temp, err)
		}
	}
	if err != nil {
		_ = l.fs.Remove(l.path(temp)) // or prune does it
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return degraded("sync", l.dir, err)
	}
	return nil
}

// snapshot writes a snapshot, and then removes what is no longer needed.
func (l *Log) snapshot(generation uint64, state iter.Seq[Record]) error {
	size := int64(0)
	counted := func(yield func(Record) bool) {
		for r := range state {
			if size += int64(len(r.Payload)); !yield(r) {
				return
			}
		}
	}
	if err := l.publish(generation, l.encoding(generation, counted)); err != nil {
		// It may have its name without being durable. Retries must not fill the disk with such files.
		_ = l.fs.Remove(l.path(name(generation)))
		return err
	}
	l.setAside()
	l.prune(l.intact)
	l.intact = generation
	l.size.Store(size)
	return nil
}

// setAside renames the damaged files. If that fails, the next snapshot tries again.
func (l *Log) setAside() {
	l.damaged = slices.DeleteFunc(l.damaged, func(generation uint64) bool {
		err := l.fs.Rename(l.path(name(generation)), l.path(name(generation)+corrupt+"1"))
		return err == nil || errors.Is(err, fs.ErrNotExist)
	})
}

// prune deletes the generations before the given one, and the oldest files that were set aside. If
// that fails, the next snapshot tries again.
func (l *Log) prune(before uint64) {
	names, _ := l.fs.List(l.dir)
	slices.Sort(names)
	aside := 0
	for _, n := range slices.Backward(names) {
		generation, suffix, ok := parseName(n)
		old := generation < before && !slices.Contains(l.damaged, generation)
		if ok && suffix != "" && suffix != tempSuffix {
			aside++
			old = aside > maxAside
		}
		if ok && old {
			_ = l.fs.Remove(l.path(n))
		}
	}
}
