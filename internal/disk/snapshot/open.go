package snapshot

import (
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

// Report says what [OpenLog] found besides the records.
type Report struct {
	// Generation is the generation of the records; 0 if there are none.
	Generation uint64
	// Cut is set if damage or a missing file has cost some records.
	Cut bool
	// Damaged lists the files with a fault, the newest first.
	Damaged []Damage
	// Leftovers counts temporary files that a crash during a Save has left.
	Leftovers int
	// Former is the node that wrote the records, if it is not this one.
	Former member.NodeID
}

// Lost reports whether some state that was saved is missing from the records.
func (r Report) Lost() bool {
	return r.Cut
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
