package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	prefix     = "snapshot-"
	tempSuffix = ".tmp"
	corrupt    = ".corrupt-"
	lockName   = "LOCK"
)

// Report says what [Open] found besides the records.
type Report struct {
	// Generation is the generation of the records; 0 if there are none.
	Generation uint64
	// Cut: the file was damaged, and the records are those before the damage.
	Cut bool
	// Older: a newer generation could not be used. What was saved after the older one is lost.
	// So the caller must assume that it has used numbers which the records do not show.
	Older bool
	// Damaged lists the files with a fault, the newest first.
	Damaged []Damage
	// Leftovers counts temporary files that a crash during a Save has left.
	Leftovers int
	// Former is the node that wrote the records, if it is not this one; see [Inherit].
	Former member.NodeID
}

// Lost reports whether some state that was saved is missing from the records.
func (r Report) Lost() bool {
	return r.Cut || r.Older || r.Generation == 0 && len(r.Damaged) > 0
}

// Damage is a fault in one file.
type Damage struct {
	File   string // base name
	Offset int64  // everything before it is undamaged; 0 if the header is damaged
	Err    error  // wraps ErrHeader, ErrChecksum, ErrLength, ErrShort, ErrTrailing, or an error of the disk
}

// Error returns "file at offset: fault".
func (d Damage) Error() string { return fmt.Sprintf("%s at %d: %v", d.File, d.Offset, d.Err) }

// Unwrap returns the fault.
func (d Damage) Unwrap() error { return d.Err }

// Open locks dir, which it creates if need be, and returns its store. It also returns the
// records of the newest usable generation, in the order in which they were saved; a new
// directory has none. The records belong to the caller. Damaged files are no error, but listed
// in the report.
//
// The errors are ErrLocked, ErrIdentity, ErrFormat, and ErrDegraded. ErrDegraded wraps an error
// of the file system, if the directory cannot be created, locked or listed, or a file not be
// opened. The reason may be a lack of file descriptors, for example, and then Open must not
// return an older state. If a file can be opened but not read to its end, it counts as damaged
// from there.
func Open(fs FS, dir string, id Identity) (*Store, []Record, Report, error) {
	return open(fs, dir, id, false)
}

// Inherit is [Open] for a node that takes over the directory of another node of its cluster.
// From the next Save on the directory belongs to this node.
func Inherit(fs FS, dir string, id Identity) (*Store, []Record, Report, error) {
	return open(fs, dir, id, true)
}

// ClusterOf returns the cluster that the state in a directory belongs to, without opening it.
// The error is [io/fs.ErrNotExist] if there is no state that can be read.
func ClusterOf(fs FS, dir string) (cluster [16]byte, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return cluster, degraded("list", dir, err)
	}
	slices.Sort(names)
	for _, n := range slices.Backward(names) { // the newest first
		if _, suffix, ok := parseName(n); !ok || suffix != "" {
			continue
		}
		if f, err := fs.Open(filepath.Join(dir, n)); err == nil {
			header, _ := io.ReadAll(io.LimitReader(f, headerSize)) // too short after an error
			_ = f.Close()                                          // read only
			if cluster, err = clusterIn(header); err == nil {
				return cluster, nil
			}
		}
	}
	return cluster, fmt.Errorf("%s: no saved state: %w", dir, iofs.ErrNotExist)
}

func open(fs FS, dir string, id Identity, heir bool) (*Store, []Record, Report, error) {
	d, err := lockDirectory(fs, dir, id)
	if err != nil {
		return nil, nil, Report{}, err
	}
	s := &Store{directory: d, heir: heir}
	records, report, err := s.recover()
	if err != nil {
		return nil, nil, Report{}, errors.Join(fmt.Errorf("open %s: %w", dir, err), d.unlock())
	}
	return s, records, report, nil
}

// lockDirectory locks a directory, which it creates if need be.
func lockDirectory(fs FS, dir string, id Identity) (directory, error) {
	if err := fs.MkdirAll(dir); err != nil {
		return directory{}, degraded("create", dir, err)
	}
	lock, err := fs.Lock(filepath.Join(dir, lockName))
	if errors.Is(err, ErrLocked) {
		return directory{}, fmt.Errorf("open %s: %w", dir, err)
	} else if err != nil {
		return directory{}, degraded("lock", dir, err)
	}
	return directory{fs: fs, dir: dir, id: id, lock: lock}, nil
}

// recover reads the directory and fills the store. It removes temporary files and changes
// nothing else.
func (s *Store) recover() ([]Record, Report, error) {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return nil, Report{}, degraded("list", s.dir, err)
	}
	var report Report
	generations := s.sort(names, &report)
	var records []Record
	for _, generation := range generations {
		found, by, damage, err := s.read(generation)
		if err != nil {
			return nil, Report{}, err
		}
		usable := damage == nil || len(found) > 0
		if usable && report.Generation == 0 {
			records = found
			report.Generation = generation
			if by != s.id.Node {
				report.Former = by
			}
			report.Cut = damage != nil && !errors.Is(damage, ErrTrailing)
			report.Older = generation != generations[0]
		}
		if damage == nil {
			s.kept = append(s.kept, generation)
			break // this one is undamaged, so none older is needed
		}
		report.Damaged = append(report.Damaged, *damage)
		s.damaged = append(s.damaged, generation)
	}
	// The other generations are older than an undamaged one. One of them may stay.
	rest := generations[len(s.kept)+len(s.damaged):]
	if len(s.kept) > 0 && len(s.damaged) == 0 && len(rest) > 0 {
		s.kept, rest = append(s.kept, rest[0]), rest[1:]
	}
	for _, generation := range rest {
		s.stale = append(s.stale, name(generation))
	}
	return records, report, nil
}

// sort returns the generations among some file names, the newest first. It notes the highest
// number, which also counts if its file was set aside, so that no number is used twice. It
// removes temporary files.
func (s *Store) sort(names []string, report *Report) []uint64 {
	var generations []uint64
	for _, n := range names {
		generation, suffix, ok := parseName(n)
		if !ok {
			continue
		}
		s.generation = max(s.generation, generation)
		switch {
		case suffix == "":
			generations = append(generations, generation)
		case suffix == tempSuffix:
			report.Leftovers++
			s.discard(n)
		default:
			s.aside = append(s.aside, n)
		}
	}
	slices.Sort(generations)
	slices.Reverse(generations)
	slices.Sort(s.aside) // by generation, so the oldest come first
	return generations
}

// read reads one generation, and returns the node that wrote it. If the file is damaged, it
// returns the damage. An error means that Open has to fail.
func (s *Store) read(generation uint64) ([]Record, member.NodeID, *Damage, error) {
	f, err := s.fs.Open(s.path(name(generation)))
	if err != nil {
		return nil, member.NodeID{}, nil, degraded("open", name(generation), err)
	}
	defer f.Close()
	b, readErr := readAll(f)
	kind, by, err := parseHeader(b, s.id, generation)
	switch {
	case kind == formatChanges:
		err = fmt.Errorf("format %d: %w", kind, ErrFormat)
	case err == nil && by != s.id.Node && !s.heir:
		err = fmt.Errorf("cluster %x, node %v: %w", s.id.Cluster, by, ErrIdentity)
	}
	if errors.Is(err, ErrIdentity) || errors.Is(err, ErrFormat) {
		return nil, by, nil, fmt.Errorf("%s: %w", name(generation), err)
	} else if err != nil {
		return nil, by, &Damage{name(generation), 0, cmp.Or(readErr, err)}, nil
	}
	records, offset, err := parseSnapshot(b)
	if err == nil && readErr == nil {
		return records, by, nil, nil
	} else if err == nil {
		offset, readErr = int64(len(b)), errors.Join(ErrTrailing, readErr)
	}
	return recordsBefore(records, offset), by, &Damage{name(generation), offset, cmp.Or(readErr, err)}, nil
}

// recordsBefore returns the records of a snapshot that end before an offset.
func recordsBefore(records []Record, offset int64) []Record {
	const frame = 5 + 4 // length and type, and checksum
	end := int64(headerSize)
	for i, r := range records {
		if end += frame + int64(len(r.Payload)); end > offset {
			return records[:i]
		}
	}
	return records
}

// name returns the file name of a generation. All have the same length, so that names sort like
// numbers.
func name(generation uint64) string { return fmt.Sprintf("%s%016x", prefix, generation) }

// parseName reads a file name. suffix is what follows the number: nothing, ".tmp" or
// ".corrupt-N".
func parseName(base string) (generation uint64, suffix string, ok bool) {
	digits, ok := strings.CutPrefix(base, prefix)
	if !ok || len(digits) < 16 {
		return 0, "", false
	}
	digits, suffix = digits[:16], digits[16:]
	generation, err := strconv.ParseUint(digits, 16, 64)
	if err != nil || name(generation) != prefix+digits {
		return 0, "", false
	}
	if number, is := strings.CutPrefix(suffix, corrupt); is {
		_, err := strconv.ParseUint(number, 10, 32)
		return generation, suffix, err == nil
	}
	return generation, suffix, suffix == "" || suffix == tempSuffix
}
