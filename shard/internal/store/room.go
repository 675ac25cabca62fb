package store

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// The maps of a node share its disk with its other files, and leave it a reserve. They also keep room for a compaction, without which
// a full disk would never recover. Three rules see to that, in the order in which a disk that fills up meets them:
//
//  1. If three times the data would not fit beside the reserve, the store is short, and its map refuses writes that add data.
//  2. If a compaction would take some of the reserve, it begins early.
//  3. If a compaction would take half of the reserve, the store appends nothing. That takes a hand-over, a burst of overwrites, or
//     other programs' files. The disk has then failed like a full one, so others count in its place, and calls go on.

const (
	// reserveMax is about what the files of a full KV store take. A small disk leaves a quarter of its size. The Helm chart has these figures too.
	reserveMax = 1 << 30
	// nearlyShort, in percent, is the use of the disk from which an operator is warned.
	nearlyShort = 80
	// measureInterval is how long a store goes without a look at the disk. It counts its own writes meanwhile.
	measureInterval = 100 * time.Millisecond
)

var errNoRoom = fmt.Errorf("%w: too little free space", snapshot.ErrDegraded)

// running has the stores of this process, so that those of one node do not count on the same free space.
var running struct {
	sync.Mutex
	stores []*Store
}

// room is the part of a store that watches the free space.
type room struct {
	scarce    atomic.Pointer[outlook] // the last one if the disk is nearly short or worse, and otherwise nil
	rewritten atomic.Int64            // the data that the present compaction has written

	// Only the writer uses the following fields.
	measured time.Time
	total    int64 // the size of the disk; 0 if it is unknown
	capacity int64 // its free space, and the files of the node's maps
}

// outlook is the use of a disk at one moment.
type outlook struct {
	total, free int64
	files, data int64 // of all maps of the node
	maps        int64
	pending     int64 // what their next or present compactions have yet to write
}

func (o outlook) reserve() int64 { return min(o.total/4, reserveMax) }

// leaves reports whether some bytes would stay free during compactions.
func (o outlook) leaves(bytes int64) bool { return o.total == 0 || o.free-o.pending >= bytes }

// filesMax is how large the files may become before a compaction has ended.
func (o outlook) filesMax() int64 { return 3*o.data + o.maps*min(compactSlack, o.total/16) }

// needs reports whether the maps and the reserve need more than a percentage of the space that is free or theirs.
func (o outlook) needs(percent int64) bool {
	return o.total > 0 && o.filesMax()+o.reserve() > (o.free+o.files)/100*percent
}

// isShort leaves out a disk that has failed for lack of room, since that holds up no writes.
func (o outlook) isShort() bool { return o.needs(100) && o.leaves(o.reserve()/2) }

// String tells an operator how much space to free.
func (o outlook) String() string {
	free, growth := max(0, o.free), max(0, o.filesMax()-o.files)
	return fmt.Sprintf("%s are free, and the maps need %s for compactions beside %s for the node",
		plaintext.Size(free), plaintext.Size(growth), plaintext.Size(o.reserve()))
}

// shareDisk makes the other stores of the node count this one, until stop is called.
func (s *Store) shareDisk() (stop func()) {
	running.Lock()
	defer running.Unlock()
	running.stores = append(running.stores, s)
	return func() {
		running.Lock()
		defer running.Unlock()
		running.stores = slices.DeleteFunc(running.stores, func(other *Store) bool { return other == s })
	}
}

// look returns the use of the disk, and notes whether the store is short. Only the writer calls it.
func (s *Store) look() (o outlook) {
	if s.cfg.Space == nil {
		return o
	}
	running.Lock()
	for _, other := range running.stores {
		if other == s || filepath.Dir(other.cfg.Dir) == filepath.Dir(s.cfg.Dir) {
			data := other.member.Bytes()
			o.maps++
			o.files += other.Size()
			o.data += data
			o.pending += max(0, data-other.rewritten.Load())
		}
	}
	running.Unlock()
	if time.Since(s.measured) >= measureInterval {
		space := s.cfg.Space(s.cfg.Dir)
		if space.Total == 0 { // the first write creates the directory
			space = s.cfg.Space(filepath.Dir(filepath.Dir(s.cfg.Dir)))
		}
		s.measured = time.Now()
		s.total = space.Total
		s.capacity = space.Free + o.files
	}
	o.total, o.free = s.total, s.capacity-o.files
	var scarce *outlook
	if o.needs(nearlyShort) {
		scarce = new(o)
	}
	s.scarce.Store(scarce)
	return o
}

// append writes a batch, unless the disk has too little room.
func (s *Store) append(batch []entry) error {
	if o := s.look(); !o.leaves(o.reserve() / 2) {
		return fmt.Errorf("%w in %s: %s", errNoRoom, s.cfg.Dir, o.String())
	}
	return s.journal.Append(records(batch))
}

// IsShort reports whether the disk works, but has no room for more data.
func (s *Store) IsShort() bool {
	o := s.scarce.Load()
	return o != nil && o.isShort()
}

// Shortage returns an error if the store is short. It then also has the store look again, since a map that refuses writes may be idle.
func (s *Store) Shortage() error {
	o := s.scarce.Load()
	if o == nil || !o.isShort() {
		return nil
	}
	pace.Wake(s.wake)
	return fmt.Errorf("%s has no room for more data: %s", s.cfg.Dir, o)
}

// Scarcity describes the disk if the store will soon be short, and is otherwise empty. Like Shortage, it has the store look again.
func (s *Store) Scarcity() string {
	o := s.scarce.Load()
	if o == nil || o.needs(100) {
		return ""
	}
	pace.Wake(s.wake)
	return fmt.Sprintf("%s has little room for more data: %s", s.cfg.Dir, o)
}
