package store

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

const (
	// compactSlack is by how much the files may exceed twice the data. Reading that much adds little to a start.
	compactSlack = 16 << 20
	// pressingSlack is the least that a compaction must free if the disk is nearly full. Otherwise one would follow the other.
	pressingSlack = 256 << 10
	// filesMax bounds the small files that restarts and failed writes leave.
	filesMax = 256
	// compactBytes is how much a compaction writes with one batch.
	compactBytes = 4 << 20
	// compactPause is how long a store waits after a compaction that has failed, since each attempt may fill the disk.
	compactPause = time.Minute
	// dedupBytes is about the size of a deduplication record in the files, without the result of an operation.
	dedupBytes = 32
	// countInterval is how long a count of the deduplication records is used, since it takes the lock of each shard.
	countInterval = time.Second
)

// compaction is the part of a store that frees space.
type compaction struct {
	compacting sync.WaitGroup
	isRunning  atomic.Bool
	isDue      atomic.Bool // whatever the size of the files
	// The writer may use the following fields while no compaction runs.
	failed time.Time

	dedups  int       // of all shards
	counted time.Time // when that was so
}

// CompactSoon makes a compaction due, whatever the size of the files. It is for tests.
func (s *Store) CompactSoon() {
	s.isDue.Store(true)
	pace.Wake(s.wake)
}

// compactIfDue starts a compaction if the files have grown too large. Only the writer calls it.
func (s *Store) compactIfDue() {
	o := s.look()
	if s.isRunning.Load() || s.isClosing() || s.Saved() == 0 {
		return
	}
	data := s.member.Bytes()
	// A compaction also writes the deduplication records, which are no part of the member's bytes. If they did not count here, the
	// new files could be too large as well, and one compaction would follow the other.
	if s.hasOutgrown(o, data) {
		data += int64(s.countDedups()) * dedupBytes
	}
	isNeeded := s.isDue.Load() || s.hasOutgrown(o, data)
	fits := o.total == 0 || o.free-data >= o.reserve()/4
	if !isNeeded || !fits || time.Since(s.failed) < compactPause {
		return
	}
	s.isRunning.Store(true)
	rewrite := s.journal.Rewrite()
	s.compacting.Go(func() {
		defer s.isRunning.Store(false)
		defer s.rewritten.Store(0)
		err := s.rewrite(rewrite)
		if err != nil {
			err = errors.Join(err, rewrite.Abort())
		} else {
			err = rewrite.Finish()
		}
		if err == nil {
			s.isDue.Store(false)
		}
		if err != nil && !errors.Is(err, snapshot.ErrClosed) {
			s.failed = time.Now()
			s.member.Warn(fmt.Errorf("free space in %s: %w", s.cfg.Dir, err))
		}
	})
}

// hasOutgrown reports whether the files are too large or too many for some bytes of data.
func (s *Store) hasOutgrown(o outlook, data int64) bool {
	bytes, files := s.journal.Size()
	isLarge := bytes > 2*data+compactSlack || files > filesMax+int(data>>20)
	isPressing := !o.leaves(o.reserve()) && bytes > data+data/4+pressingSlack
	return isLarge || isPressing
}

// countDedups returns a recent number of the deduplication records of all shards.
func (s *Store) countDedups() int {
	if time.Since(s.counted) >= countInterval {
		s.dedups, s.counted = 0, time.Now()
		for shard := range s.cfg.Shards {
			s.member.Visit(shard, func(present *replica.Replica, _ holders.Note) { s.dedups += present.Dedups() })
		}
	}
	return s.dedups
}

// rewrite writes the header and all copies. Each copy is that of another moment, and has the seq of its last entry until then.
func (s *Store) rewrite(to *snapshot.Rewrite) error {
	s.mu.Lock()
	batch, bytes := []entry{{header: new(s.header)}}, int64(0)
	s.mu.Unlock()
	for shard := range s.cfg.Shards {
		if s.isClosing() {
			return snapshot.ErrClosed
		}
		s.member.Visit(shard, func(present *replica.Replica, n holders.Note) {
			e := entry{shard: shard, copy: &state{to: present.Clone(), note: n}}
			s.mu.Lock()
			e.seq = s.seqs[shard]
			s.mu.Unlock()
			batch, bytes = append(batch, e), bytes+present.Bytes()
		})
		if bytes < compactBytes && shard < s.cfg.Shards-1 {
			continue
		}
		err := to.Append(records(batch))
		free(batch...)
		if err != nil {
			return err
		}
		s.rewritten.Add(bytes)
		batch, bytes = nil, 0
	}
	return nil
}
