// Package store keeps a member's copies of a map on its disk. The data stays in memory, and the files are read only at the start.
//
// The member hands each change to a queue, and gets a ticket. One goroutine writes all that has gathered with one sync, and then
// announces the last ticket. Nothing here makes a caller wait for the disk. If the disk fails or falls far behind, the queue is given
// up, and the shards that it concerned are later written whole. When the files have twice the size of the data, a second goroutine writes
// all shards anew, one at a time, and the older files go.
//
// # Format 1
//
// The directory is a [snapshot.Journal]. Numbers are varints, IDs have eight bytes, and texts follow their length.
//
//	type  payload
//	1     header: a [Header] as JSON. It is written twice, and the last one counts.
//	2     change: shard, seq, writer ID, client session ID, number, the deduplication record's seq, time, item, result
//	3     note:   shard, seq, flags (1 complete, 2 damaged), count, and that many IDs of holders
//	4     items:  shard, seq, part, 1 if the state is whole and 0 if it amends the one before, items
//	5     head:   shard, seq, part, whole, note, and a text. One more byte says that the text goes on in the next part.
//
// An item is a key and a record, as two texts. The text of a head has the vector and the deduplication records, as package replica exports them.
// The entries of each shard are numbered by seq, so a reader skips those that it has, and notices a gap. A state consists of
// parts of type 4 and 5 with one seq.
package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

const (
	// queueMax is how many bytes of changes wait for a disk at most, unless one in queueShare of the member's bytes is more. Giving
	// the queue up costs a write of all data, which a disk that is merely slow can least afford.
	queueMax, queueShare = 64 << 20, 4
	// A disk is slow if one write takes slowAfter, and has failed if that takes hungAfter.
	slowAfter = time.Second
	hungAfter = 20 * time.Second
	// retryPause is the time between attempts at a disk that has failed, and between the writes that test a slow one.
	retryPause = time.Second
)

// Config says where a store is, and what it needs of its member.
type Config struct {
	FS      snapshot.AppendFS
	Dir     string
	Owner   snapshot.Identity
	Lineage uint64 // see [Header]
	// AnyLineage accepts the files of another lineage. It is for a map that release 0.11 cannot have held meanwhile.
	AnyLineage bool
	Shards     int
	// Space returns the room in a directory. If it is nil, the store takes what it gets.
	Space func(dir string) diskspace.Space
}

// Member is what a running store needs of the member whose copies it saves.
type Member interface {
	// Visit calls f with a shard's copy, while no change of that shard can be handed to the store.
	Visit(shard int, f func(*replica.Replica, holders.Note))
	// Bytes returns the size of all copies.
	Bytes() int64
	// Saved announces that all up to a ticket is on the disk.
	Saved(ticket uint64)
	// Warn reports a failure that costs only space.
	Warn(error)
}

// Store is the files of one map. It is safe for concurrent use. The entries of one shard must be handed over in their order.
type Store struct {
	cfg     Config
	member  Member
	journal *snapshot.Journal
	wake    chan struct{}
	closing chan struct{}
	closed  chan struct{} // closed when no file is open any more
	changed pace.Signal
	ticket  atomic.Uint64 // the last one
	saved   atomic.Uint64

	mu          sync.Mutex
	header      Header
	savedHeader Header // the last that the disk has
	queue       []entry
	queueBytes  int64
	seqs        []uint64 // the last of each shard
	outdated    []bool   // the shard's entries have been dropped, so it must be written whole
	anyOutdated int
	writing     time.Time // when the present write began; zero if there is none
	wasSlow     bool      // of the last write
	err         error     // likewise

	compaction
	room
}

// Open reads the files of a map. It fails if they cannot be opened or are of a later release, but not for damage, or for a
// disk that takes no writes.
func Open(cfg Config) (*Store, *Loaded, error) {
	journal, loaded, err := read(cfg)
	if errors.Is(err, errLineage) || errors.Is(err, errNoHeader) || errors.Is(err, snapshot.ErrIdentity) || errors.Is(err, field.ErrMalformed) {
		why := err
		var aside string
		if aside, err = SetAside(cfg.FS, cfg.Dir); err == nil {
			journal, loaded, err = read(cfg)
		}
		if err == nil {
			loaded.Aside, loaded.Why = aside, why
		}
	}
	if err != nil {
		return nil, nil, err
	}
	s := &Store{
		cfg: cfg, journal: journal, wake: make(chan struct{}, 1), closing: make(chan struct{}), closed: make(chan struct{}),
		seqs: make([]uint64, cfg.Shards), outdated: make([]bool, cfg.Shards),
	}
	for i, shard := range loaded.Shards {
		s.seqs[i] = shard.seq
	}
	s.savedHeader = loaded.Header
	s.isDue.Store(loaded.Damage != nil) // so that the next run does not find it again
	return s, loaded, nil
}

func read(cfg Config) (*snapshot.Journal, *Loaded, error) {
	l, hasRecords := newLoaded(cfg.Shards), false
	journal, damaged, err := snapshot.OpenJournal(cfg.FS, cfg.Dir, cfg.Owner, func(r snapshot.Record) error {
		hasRecords = true
		return l.replay(r, cfg)
	})
	if err != nil {
		return nil, nil, err
	}
	l.finish(damaged)
	if l.Header.Format == 0 && (hasRecords || l.Damage != nil) {
		return nil, nil, errors.Join(errNoHeader, journal.Close())
	}
	return journal, l, nil
}

// Abandon closes a store that has not been started.
func (s *Store) Abandon() { _ = s.journal.Close() } // nothing was written

// Start begins to write. [Store.SetHeader] must have been called, and [Store.Close] must follow.
func (s *Store) Start(m Member) {
	s.member = m
	go s.run()
}

// SetHeader saves a header, whose lists must not change afterwards.
func (s *Store) SetHeader(h Header) {
	h.Format, h.Lineage, h.Node = Format, s.cfg.Lineage, s.cfg.Owner.Node
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header = h
	s.push(entry{header: &h})
}

// SavedHeader returns the last header that is on the disk, which is zero if there is none.
func (s *Store) SavedHeader() Header {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.savedHeader
}

// Change saves a change of a shard, and returns its ticket.
func (s *Store) Change(shard int, c replica.Change) (ticket uint64) {
	return s.add(entry{shard: shard, change: c})
}

// Note saves the note of a shard.
func (s *Store) Note(shard int, n holders.Note) (ticket uint64) {
	return s.add(entry{shard: shard, copy: &state{note: n}})
}

// Replace saves another copy of a shard, and its note. If from is the copy that was saved so far, only the differences are
// written; otherwise it must be nil. The store takes both copies over, and frees them.
func (s *Store) Replace(shard int, from, to *replica.Replica, n holders.Note) (ticket uint64) {
	return s.add(entry{shard: shard, copy: &state{from, to, n}})
}

func (s *Store) add(e entry) (ticket uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seqs[e.shard]++
	e.seq = s.seqs[e.shard]
	if s.outdated[e.shard] {
		free(e)
		return s.ticket.Add(1)
	}
	if e.copy == nil {
		s.queueBytes += e.change.Size()
	}
	ticket = s.push(e)
	switch {
	case s.queueBytes > queueMax && s.queueBytes > s.member.Bytes()/queueShare:
		s.drop(func(e entry) bool { return e.copy == nil })
	case e.isState() && s.health() == place.Failed: // it would keep the copy that it replaces in memory until the disk is mended
		s.drop(entry.isState)
	}
	return ticket
}

func (e entry) isState() bool { return e.copy != nil && e.copy.to != nil }

// free frees the copies of entries that have been written or given up.
func free(entries ...entry) {
	for _, e := range entries {
		if e.isState() {
			e.copy.from.Free()
			e.copy.to.Free()
		}
	}
}

// push adds an entry to the queue. The caller holds mu.
func (s *Store) push(e entry) (ticket uint64) {
	s.queue = append(s.queue, e)
	pace.Wake(s.wake)
	return s.ticket.Add(1)
}

// drop gives up all entries of the shards for which an entry of some kind waits. The caller holds mu.
func (s *Store) drop(is func(entry) bool) {
	for _, e := range s.queue {
		if e.header == nil && is(e) && !s.outdated[e.shard] {
			s.outdated[e.shard] = true
			s.anyOutdated++
		}
	}
	kept := []entry{{header: new(s.header)}}
	s.queueBytes = 0
	for _, e := range s.queue {
		if e.header != nil || s.outdated[e.shard] {
			free(e)
			continue
		}
		if kept = append(kept, e); e.copy == nil {
			s.queueBytes += e.change.Size()
		}
	}
	s.queue = kept
}

// Ticket returns the last ticket.
func (s *Store) Ticket() uint64 { return s.ticket.Load() }

// Saved returns the ticket up to which all is on the disk.
func (s *Store) Saved() uint64 { return s.saved.Load() }

// Size returns the bytes of the files.
func (s *Store) Size() int64 {
	bytes, _ := s.journal.Size()
	return bytes
}

// Health returns the state of the disk, and unless that works the reason.
func (s *Store) Health() (place.Health, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch health := s.health(); {
	case health == place.Working:
		return health, nil
	case s.err != nil:
		return health, s.err
	default:
		return health, fmt.Errorf("%w: writes to %s are slow or hang", snapshot.ErrDegraded, s.cfg.Dir)
	}
}

func (s *Store) health() place.Health {
	waited := time.Duration(0)
	if !s.writing.IsZero() {
		waited = time.Since(s.writing)
	}
	switch {
	case s.err != nil, waited >= hungAfter:
		return place.Failed
	case s.wasSlow, waited >= slowAfter, s.anyOutdated > 0:
		return place.Slow
	}
	return place.Working
}

// Flush waits until all that the store has got is on the disk. It gives up after a second, when ctx ends, or when the
// disk's health is as bad as some limit.
func (s *Store) Flush(ctx context.Context, limit place.Health) {
	ticket := s.Ticket()
	ctx, cancel := context.WithTimeout(ctx, slowAfter)
	defer cancel()
	s.changed.Await(ctx, s.closed, func() bool {
		health, _ := s.Health()
		return s.Saved() >= ticket || health >= limit
	})
}

// Close writes what waits, and closes the files. It returns an error if the disk lacks anything. If ctx ends first, the
// files are closed when the disk lets that happen. Close may be called more than once.
func (s *Store) Close(ctx context.Context) error {
	s.mu.Lock()
	select {
	case <-s.closing:
	default:
		close(s.closing)
	}
	ticket := s.Ticket()
	s.mu.Unlock()
	select {
	case <-s.closed:
	case <-ctx.Done():
	}
	if s.Saved() >= ticket {
		return nil
	}
	if _, err := s.Health(); err != nil {
		return err
	}
	return fmt.Errorf("%w: %w", snapshot.ErrDegraded, fs.ErrClosed)
}

// IsClosed reports whether the files are closed. Until then, the store may still visit the member's copies.
func (s *Store) IsClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

func (s *Store) isClosing() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}

// run writes the queue until the store is closed.
func (s *Store) run() {
	defer close(s.closed)
	defer s.shareDisk()()
	defer s.journal.Close()
	defer s.compacting.Wait()
	var spare []entry
	for {
		isLast := s.isClosing()
		s.renewOutdated()
		var err error
		spare, err = s.writeQueue(spare)
		if err == nil || errors.Is(err, errNoRoom) {
			s.compactIfDue()
		}
		s.mu.Lock()
		isBehind, wasSlow := s.anyOutdated > 0, s.wasSlow
		s.mu.Unlock()
		switch {
		case err == nil && isBehind:
		case isLast:
			return
		case err != nil:
			s.pause(nil)
		case wasSlow:
			s.pause(s.wake)
			s.probe()
		default:
			select {
			case <-s.wake:
			case <-s.closing:
			}
		}
	}
}

func (s *Store) pause(wake <-chan struct{}) {
	select {
	case <-time.After(retryPause):
	case <-wake:
	case <-s.closing:
	}
}

// probe makes sure that there is something to write, so that an idle disk can show that it is quick again.
func (s *Store) probe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		s.push(entry{header: new(s.header)})
	}
}

// renewOutdated queues a whole copy of one shard whose entries were dropped, unless the disk has just failed.
func (s *Store) renewOutdated() {
	s.mu.Lock()
	shard := -1
	if s.anyOutdated > 0 && s.err == nil {
		shard = slices.Index(s.outdated, true)
	}
	s.mu.Unlock()
	if shard < 0 {
		return
	}
	s.member.Visit(shard, func(present *replica.Replica, n holders.Note) {
		e := entry{shard: shard, copy: &state{to: present.Clone(), note: n}}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seqs[shard]++
		e.seq, s.outdated[shard] = s.seqs[shard], false
		s.anyOutdated--
		s.push(e)
	})
}

// writeQueue writes all entries that wait. It takes and returns an empty slice, so that two of them take turns.
func (s *Store) writeQueue(spare []entry) ([]entry, error) {
	s.mu.Lock()
	batch, bytes, ticket, isAll, header := s.queue, s.queueBytes, s.Ticket(), s.anyOutdated == 0, s.header
	if len(batch) == 0 {
		s.mu.Unlock()
		return spare, nil
	}
	s.queue, s.queueBytes, s.writing = spare, 0, time.Now()
	s.mu.Unlock()

	err := s.append(batch)
	if err == nil {
		free(batch...)
	}

	s.mu.Lock()
	s.err, s.wasSlow, s.writing = err, time.Since(s.writing) >= slowAfter, time.Time{}
	if err != nil {
		s.queue, s.queueBytes = slices.Concat(batch, s.queue), s.queueBytes+bytes
	} else {
		s.savedHeader = header
	}
	isBusy := len(s.queue) > 0
	if !isBusy && cap(s.queue) > spareMax {
		s.queue = nil
	}
	s.mu.Unlock()
	if err == nil && isAll {
		s.saved.Store(ticket)
		s.member.Saved(ticket)
	}
	s.changed.Notify()
	if cap(batch) > spareMax && !isBusy {
		return nil, err
	}
	clear(batch)
	return batch[:0], err
}

// spareMax bounds the entries for which an idle store keeps memory.
const spareMax = 1024
