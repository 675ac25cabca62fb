package snapshot

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// ErrGap is the [Damage] of a file of changes whose predecessor is missing or incomplete.
var ErrGap = errors.New("the file before it is missing or incomplete")

// ErrTail is the [Damage] of a file of changes whose last bytes cannot be read. A loss of power during a
// write leaves that, and then nothing that was acknowledged is missing. If the disk has damaged them, the
// records are those of an earlier state. [Report.Lost] is false either way, since they are consistent.
var ErrTail = errors.New("the last bytes cannot be read")

// OpenLog locks dir, which it creates if need be, and returns its log. It also returns the records of
// the newest intact snapshot, followed by those of all changes since. They belong to the caller.
// Those of intact files share no memory, so the caller can free them one by one.
//
// Damage is no error, but listed in the report. If [Report.Lost] is true, the records are all that
// could be read of the files from the newest intact snapshot on, the oldest first. Then some are
// missing, and there may be parts of several snapshots among them. The next snapshot renames damaged
// files, and keeps the last four.
//
// The directory may be that of another node of the cluster. From the next [Log.Save] on, it belongs to this node.
//
// The errors are [ErrLocked], [ErrIdentity], [ErrFormat] and [ErrDegraded]. The last one wraps an error of the file
// system, if the directory cannot be created, locked or listed, or a file cannot be opened. The reason may be a lack of
// file descriptors, for example, and then OpenLog must not return an older state.
func OpenLog(fs FS, dir string, id Identity) (*Log, []Record, Report, error) {
	d, err := lockDirectory(fs, dir, id)
	if err != nil {
		return nil, nil, Report{}, err
	}
	l := &Log{directory: d}
	var report Report
	files, err := l.readFiles(&report)
	if err != nil {
		return nil, nil, Report{}, errors.Join(fmt.Errorf("open %s: %w", dir, err), d.unlock())
	}
	records := l.replay(files, &report)
	// The process that renamed the last file may have been killed before it synced the directory.
	l.based = l.mayContinue(files, &report) && fs.SyncDir(dir) == nil
	if l.based && l.intact != l.generation {
		l.unfinished = files[len(files)-1]
		l.unfinished.records = nil
	}
	return l, records, report, nil
}

// mayContinue reports whether the files hold a whole state of this node, which further changes can follow.
func (l *Log) mayContinue(files []*file, report *Report) bool {
	if l.intact == 0 || report.Cut || !report.Former.IsZero() {
		return false
	}
	last := files[len(files)-1]
	isHarmful := func(d Damage) bool { return d.File != name(last.generation) || !errors.Is(d, ErrTail) }
	return last.generation == l.generation && !slices.ContainsFunc(report.Damaged, isHarmful)
}

// file is what could be read of one generation.
type file struct {
	generation uint64
	by         member.NodeID // zero if the header is damaged
	size       int64
	records    []Record
	changes    bool    // it is no snapshot
	sealed     bool    // see markSealed
	valid      extent  // of a file of changes
	whole      bool    // no record is missing
	damage     *Damage // nil if there is none
}

// readFiles reads the generations from the newest whole snapshot on, and returns them the oldest
// first. It goes no further back than the last change of owner. It removes temporary files.
func (l *Log) readFiles(report *Report) ([]*file, error) {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return nil, degraded("list", l.dir, err)
	}
	slices.Sort(names)
	var (
		files []*file
		owner member.NodeID
		done  bool
	)
	for _, n := range slices.Backward(names) {
		generation, suffix, ok := parseName(n)
		if !ok || generation == fence && suffix == "" {
			continue
		}
		if suffix == tempSuffix {
			report.Leftovers++
			_ = l.fs.Remove(l.path(n)) // or prune does it
			continue
		}
		if l.generation = max(l.generation, generation); suffix != "" || done {
			continue
		}
		f, err := l.readFile(generation)
		if err != nil {
			return nil, err
		}
		if owner.IsZero() {
			owner = f.by
		}
		if done = !f.by.IsZero() && f.by != owner; !done {
			files, done = append(files, f), f.whole && !f.changes
		}
	}
	if owner != l.id.Node {
		report.Former = owner
	}
	slices.Reverse(files)
	return files, nil
}

// replay returns the records of the files, and reports whether some are missing.
func (l *Log) replay(files []*file, report *Report) (records []Record) {
	var base uint64 // the snapshot that would have the state so far; 0 if none would
	for i, f := range files {
		report.Generation = f.generation
		switch {
		case f.changes:
			if (base == 0 || f.generation != base+1) && !report.Cut {
				report.Cut = true
				report.Damaged = append(report.Damaged, Damage{name(f.generation), 0, ErrGap})
			}
			if base = 0; f.sealed {
				base = f.generation + 1
			}
			records, report.Cut = append(records, f.records...), report.Cut || !f.whole
		case i == 0 && f.whole:
			records, base, l.intact = f.records, f.generation, f.generation
			l.size.Store(f.size)
		case f.generation != base || report.Cut: // otherwise the files before it stand in for it
			records, report.Cut = append(records, f.records...), true
		}
		if f.damage != nil {
			report.Damaged = append(report.Damaged, *f.damage)
			l.damaged = append(l.damaged, f.generation)
		}
	}
	slices.Reverse(report.Damaged)
	return records
}

// readFile reads one generation. An error means that OpenLog has to fail.
func (l *Log) readFile(generation uint64) (*file, error) {
	r, err := l.fs.Open(l.path(name(generation)))
	if err != nil {
		return nil, degraded("open", name(generation), err)
	}
	defer r.Close()
	src := &source{file: r}
	in := bufio.NewReader(src)
	header, _ := in.Peek(headerSize) // parseHeader refuses a shorter one
	kind, by, headErr := parseHeader(header, l.id, generation)
	f := &file{generation: generation, by: by}
	switch {
	case errors.Is(headErr, ErrIdentity), errors.Is(headErr, ErrFormat):
		return nil, fmt.Errorf("%s: %w", name(generation), headErr)
	case headErr != nil:
		f.fault(0, headErr)
		f.readEither(in, l.id)
	case kind == formatChanges:
		f.readChanges(in, l.id)
	default:
		f.readSnapshot(in)
	}
	f.size = src.size
	if src.err != nil { // it is the cause of zeros, or of a missing end
		f.damage = &Damage{name(generation), src.failed, src.err}
		f.whole = f.whole && !f.changes
	}
	return f, nil
}

// fault notes damage, unless there is earlier one.
func (f *file) fault(offset int64, err error) {
	if f.damage == nil {
		f.damage = &Damage{name(f.generation), offset, err}
	}
}

// readChanges reads a file of changes, and reports whether it has any valid frame.
func (f *file) readChanges(in *bufio.Reader, id Identity) bool {
	records, valid, sealed, damage, tail, found := parseChanges(in, frameSeed(id, f.generation))
	f.records, f.changes, f.sealed, f.whole = records, true, sealed, damage == 0
	f.valid = valid
	if damage > 0 {
		f.fault(damage, ErrChecksum)
	}
	if tail > 0 {
		f.fault(tail, ErrTail)
	}
	return found
}

// readSnapshot reads a snapshot whose header is valid.
func (f *file) readSnapshot(in *bufio.Reader) {
	records, offset, err := streamSnapshot(in)
	f.records, f.whole = records, err == nil || errors.Is(err, ErrTrailing)
	if err != nil {
		f.fault(offset, err)
	}
}

// readEither reads a file whose header is damaged, so that only its content tells the format.
func (f *file) readEither(in io.Reader, id Identity) {
	b, _ := io.ReadAll(in) // a source has no errors
	if !f.readChanges(bufio.NewReader(bytes.NewReader(b)), id) {
		f.records, _, _ = parseSnapshot(b) // the header is the first fault
		f.changes, f.whole = false, false
	}
}

// parseHeader returns the format of a file, and the node that wrote it. ErrFormat and ErrIdentity mean
// that the header is valid but not of use here; other errors mean that it is damaged.
func parseHeader(b []byte, id Identity, generation uint64) (kind uint32, by member.NodeID, err error) {
	cluster, err := clusterIn(b)
	if err != nil {
		return 0, by, err
	}
	switch kind = binary.BigEndian.Uint32(b[8:]); {
	case kind != format && kind != formatChanges:
		return 0, by, fmt.Errorf("format %d: %w", kind, ErrFormat)
	case cluster != id.Cluster:
		return 0, by, fmt.Errorf("cluster %x, node %v: %w", cluster, member.NodeID(b[28:44]), ErrIdentity)
	case binary.BigEndian.Uint64(b[44:]) != generation:
		return 0, by, fmt.Errorf("generation %d: %w", binary.BigEndian.Uint64(b[44:]), ErrHeader)
	}
	return kind, member.NodeID(b[28:44]), nil
}

// parseSnapshot returns all records of a snapshot that can be read, and the first fault with its
// offset. The checksum of a record continues the four bytes before it, so records behind a fault can
// be checked as well.
func parseSnapshot(b []byte) (records []Record, offset int64, err error) {
	fault := func(at int, e error) {
		if err == nil {
			offset, err = int64(at), e
		}
	}
	// Each byte behind a fault may look like the beginning of a long record. The budget bounds how
	// many bytes are summed in vain.
	budget := 16*int64(len(b)) + 64*MaxPayload
	for at, searching := headerSize, false; at < len(b) && budget > 0; {
		r, next, e := recordAt(b, at)
		switch {
		case e != nil:
			fault(at, e)
			// Trust the length if a record follows it, so that nothing inside the payload is taken for one.
			if !searching && next > at && isRecordAt(b, next) {
				at = next
			} else {
				at, searching, budget = at+1, true, budget-int64(next-at)
			}
		case r.Type != endType:
			records, at, searching = append(records, r), next, false
		default:
			if count := binary.BigEndian.Uint32(r.Payload); int64(count) != int64(len(records)) {
				fault(at, fmt.Errorf("end record counts %d of %d: %w", count, len(records), ErrLength))
			}
			if next < len(b) {
				fault(next, ErrTrailing)
			}
			return records, offset, err
		}
	}
	fault(len(b), ErrShort)
	return records, offset, err
}

func isRecordAt(b []byte, at int) bool {
	_, _, err := recordAt(b, at)
	return err == nil
}

// recordAt reads the record of a snapshot at an offset. next is where it ends, or at if its length
// cannot be true.
func recordAt(b []byte, at int) (r Record, next int, err error) {
	if at+5 > len(b) {
		return r, at, ErrShort
	}
	length, kind := binary.BigEndian.Uint32(b[at:]), b[at+4]
	if length > MaxPayload || kind == endType && length != endLength {
		return r, at, ErrLength
	}
	end := at + 5 + int(length)
	if end+crc32.Size > len(b) {
		return r, at, ErrShort
	}
	if binary.BigEndian.Uint32(b[end:]) != crc32.Update(binary.BigEndian.Uint32(b[at-crc32.Size:]), castagnoli, b[at:end]) {
		return r, end + crc32.Size, ErrChecksum
	}
	return Record{kind, b[at+5 : end : end]}, end + crc32.Size, nil
}
